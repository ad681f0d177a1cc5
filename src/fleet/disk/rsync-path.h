#pragma once
/* Whether the copier will find rsync. It looks in the daemon's PATH, which has more folders than os/run-program.h. */
#include <stdlib.h>
#include <unistd.h>

#include "base/str.h"

static inline bool rsync_is_installed(void) {
        Slice folders = slice_from(getenv("PATH") ?: "/bin:/usr/bin"), folder;

        while (slice_split(&folders, ':', &folder)) {
                _cleanup_free_ char *path = str_printf("%.*s/rsync", (int)folder.length, folder.data);

                if (!path || access(path, X_OK) == 0) /* without memory, nothing is known against it */
                        return true;
        }
        return false;
}
