#include "containers/image/libcurl.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <string.h>

#include "base/util.h"

#define LIBRARY "libcurl.so.4"
#define ROW(name) {"curl_" #name, &libcurl.name},

struct LibCurl libcurl;

static int load(Error *error) {
        static const struct {
                const char *name;
                void *member;
        } functions[] = {LIBCURL_FUNCTIONS(ROW)};
        void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);

        if (!library)
                return error_set(error, -ELIBACC, "cannot load " LIBRARY " (Debian: libcurl4): %s", dlerror());
        for (size_t i = 0; i < ARRAY_SIZE(functions); i++) {
                void *function = dlsym(library, functions[i].name);

                if (!function)
                        return error_set(error, -ELIBACC, LIBRARY " has no %s: it is too old", functions[i].name);
                memcpy(functions[i].member, &function, sizeof(function));
        }
        return libcurl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK
                       ? 0
                       : error_set(error, -ELIBACC, "cannot initialize " LIBRARY);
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
