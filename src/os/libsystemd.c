#include "os/libsystemd.h"

#include "os/library.h"

#define ROW(name) {#name, &libsystemd.name},

struct LibSystemd libsystemd;

int libsystemd_load(Error *error) {
        static const LibraryFunction functions[] = {LIBSYSTEMD_FUNCTIONS(ROW){0}};

        return library_load("libsystemd.so.0", "libsystemd0", functions, error);
}
