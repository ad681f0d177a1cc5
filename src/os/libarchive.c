/* Loads libarchive. */
#include "os/libarchive.h"

#define ROW(name) {"archive_" #name, &libarchive.name},

struct LibArchive libarchive;

int libarchive_load(Error *error) {
        static const LibraryFunction functions[] = {LIBARCHIVE_FUNCTIONS(ROW){0}};

        return library_load("libarchive.so.13", "libarchive13", functions, error);
}
