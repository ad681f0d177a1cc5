/* Loads and initializes libcurl once, whichever thread asks first. */
#include "os/libcurl.h"

#include <errno.h>
#include <pthread.h>

#include "os/library.h"

#define ROW(name) {"curl_" #name, &libcurl.name},

struct LibCurl libcurl;

static int load(Error *error) {
        static const LibraryFunction functions[] = {LIBCURL_FUNCTIONS(ROW){0}};
        const int r = library_load("libcurl.so.4", "libcurl4", functions, error);

        if (r < 0)
                return r;
        return libcurl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK
                       ? 0
                       : error_set(error, -ELIBACC, "cannot initialize libcurl");
}

int libcurl_load(Error *error) {
        static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
        static bool loaded;
        int r;

        (void)pthread_mutex_lock(&lock);
        r = loaded ? 0 : load(error);
        loaded = r >= 0;
        (void)pthread_mutex_unlock(&lock);
        return r;
}
