/* Wraps dlopen() and dlsym(). */
#include "os/library.h"

#include <dlfcn.h>
#include <errno.h>
#include <string.h>

int library_load(const char *file, const char *package, const LibraryFunction *functions, Error *error) {
        void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);

        if (!library)
                return error_set(error, -ELIBACC, "cannot load %s (Debian: %s): %s", file, package, dlerror());
        for (const LibraryFunction *function = functions; function->name; function++) {
                void *address = dlsym(library, function->name);

                if (!address)
                        return error_set(error, -ELIBACC, "%s has no %s: it is too old", file, function->name);
                memcpy(function->pointer, &address, sizeof(address));
        }
        return 0;
}
