/* Directories may be in the kernel's cache long after their disk has failed, so attributes and contents are read, too. */
#include "data/copier/unreadable.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/cleanup.h"

enum { READ_SIZE = 256 << 10 };

/* ext4 and XFS have EUCLEAN for a damaged structure, and EBADMSG for a wrong checksum. */
bool unreadable_may_explain(int r) {
        return r == -EIO || r == -EUCLEAN || r == -EBADMSG || r == -ENXIO || r == -ENODEV || r == -ENOMEDIUM;
}

/* The units may still run, and put something else in its place. So only the file that the walk has seen is opened. */
static int read_contents(const FTSENT *entry) {
        static char bytes[READ_SIZE];
        _cleanup_close_ int place = open(entry->fts_path, O_PATH | O_CLOEXEC), file = -1;
        struct stat status;
        char path[64];

        if (place < 0 || fstat(place, &status) < 0)
                return -errno;
        if (!S_ISREG(status.st_mode) || status.st_dev != entry->fts_statp->st_dev ||
            status.st_ino != entry->fts_statp->st_ino)
                return 0;
        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", place);
        file = open(path, O_RDONLY | O_NONBLOCK | O_NOATIME | O_CLOEXEC);
        if (file < 0)
                return -errno;
        for (off_t done = 0; done < status.st_size;) {
                const ssize_t n = read(file, bytes, sizeof(bytes));

                if (n <= 0)
                        return n < 0 ? -errno : 0;
                done += n;
        }
        return 0;
}

static int read_entry(const FTSENT *entry) {
        char byte;

        if (entry->fts_info == FTS_NS || entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR)
                return -entry->fts_errno;
        if (entry->fts_info == FTS_DP)
                return 0;
        /* To find that an attribute is missing, the kernel must read all that there are. */
        if (lgetxattr(entry->fts_path, "trusted.faering.none", NULL, 0) < 0 && unreadable_may_explain(-errno))
                return -errno;
        if (entry->fts_info == FTS_SL)
                return readlink(entry->fts_path, &byte, 1) < 0 ? -errno : 0;
        return entry->fts_info == FTS_F ? read_contents(entry) : 0;
}

int unreadable_find(const char *path, const char *name, Error *error) {
        _cleanup_free_ char *top = strdup(path);
        FTS *tree = top ? fts_open((char *const[]){top, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL) : NULL;
        const FTSENT *entry;
        int found = 0;

        if (!tree)
                return 0;
        while (found == 0 && (entry = fts_read(tree))) {
                const int r = read_entry(entry);

                if (unreadable_may_explain(r))
                        found = error_set_errno(error, r, "cannot read %s%.300s", name, entry->fts_path + strlen(top));
        }
        (void)fts_close(tree);
        return found;
}
