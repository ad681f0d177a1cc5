/* Needs Linux 5.14, for MOUNT_ATTR_NOSYMFOLLOW. */
#include "data/copier/view.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

int view_begin(bool read_only, Error *error) {
        struct mount_attr attributes = {.attr_set = MOUNT_ATTR_RDONLY};

        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | (read_only ? MS_PRIVATE : MS_SLAVE), NULL) < 0)
                return error_set_errno(error, -errno,
                                       "cannot make a mount namespace, which needs fleet to run as root");
        if (read_only && mount_setattr(AT_FDCWD, "/", AT_RECURSIVE, &attributes, sizeof(attributes)) < 0)
                return error_set_errno(error, -errno, "cannot protect this machine's files, which needs Linux 5.14");
        return 0;
}

int view_cover(const char *folder, Error *error) {
        if ((mkdir(folder, 0700) < 0 && errno != EEXIST) || mount("tmpfs", folder, "tmpfs", 0, "mode=700") < 0)
                return error_set_errno(error, -errno, "cannot mount on %s", folder);
        return 0;
}

int view_add(const char *path, const char *place, bool writable, Error *error) {
        struct mount_attr attributes = {
                .attr_set = MOUNT_ATTR_NOSYMFOLLOW | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID |
                            (writable ? 0 : MOUNT_ATTR_RDONLY),
                .attr_clr = writable ? MOUNT_ATTR_RDONLY : 0,
        };
        struct stat status;

        if (stat(path, &status) < 0)
                return error_set_errno(error, -errno, "cannot look at %s", path);
        if (!S_ISDIR(status.st_mode) && !S_ISREG(status.st_mode))
                return error_set(error, -EINVAL, "%s is neither a directory nor a file", path);
        if ((S_ISDIR(status.st_mode) ? mkdir(place, 0700) : mknod(place, S_IFREG | 0600, 0)) < 0 && errno != EEXIST)
                return error_set_errno(error, -errno, "cannot create %s", place);
        if (mount(path, place, NULL, MS_BIND | MS_REC, NULL) < 0 ||
            mount_setattr(AT_FDCWD, place, AT_RECURSIVE, &attributes, sizeof(attributes)) < 0)
                return error_set_errno(error, -errno, "cannot mount %s, which needs Linux 5.14", path);
        return 0;
}
