/* Creates the entries of bundles, each by a walk from the top that follows no link; see unpack.h. */
#include "fleet/secrets/unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "fleet/secrets/bundle.h"
#include "os/file.h"

enum { MODE_TOP = 0711, MODE_PRIVATE = 0700, MODE_PARENT = 0755 };

int unpack_prepare(const char *top, Error *error) {
        struct statvfs system;
        const int r = file_make_folder(top, 0755, error);

        if (r < 0)
                return r;
        if (statvfs(top, &system) < 0 ||
            ((system.f_flag & ST_NOEXEC) && geteuid() == 0 &&
             mount("tmpfs", top, "tmpfs", MS_NOSUID | MS_NODEV, NULL) < 0) ||
            chmod(top, MODE_TOP) < 0)
                return error_set_errno(error, -errno, "cannot prepare %s", top);
        return 0;
}

/* Returns a descriptor of the directory, which is made if it is missing. */
static int enter(int parent, const char *name) {
        const bool is_new = mkdirat(parent, name, MODE_PRIVATE) >= 0;
        _cleanup_close_ int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        return fd < 0 || (is_new && fchmod(fd, MODE_PARENT) < 0) ? -errno : take_fd(fd);
}

/* A daemon that is not root cannot give files away, and runs all units as itself. */
static int set_attributes(int fd, const BundleEntry *entry, const UnpackOwner *owner) {
        if (geteuid() == 0 && fchown(fd, owner ? owner->uid : entry->uid, owner ? owner->gid : entry->gid) < 0)
                return -errno;
        return fchmod(fd, entry->mode) < 0 ? -errno : 0;
}

static int create(int parent, const char *name, const BundleEntry *entry, const UnpackOwner *owner) {
        _cleanup_free_ char *target = NULL;
        _cleanup_close_ int fd = -1;

        if (entry->kind == ENTRY_LINK) {
                target = slice_dup(entry->data);
                return !target ? -ENOMEM : symlinkat(target, parent, name) < 0 ? -errno : 0;
        }
        if (entry->kind == ENTRY_DIRECTORY) {
                fd = enter(parent, name);
                return fd < 0 ? fd : set_attributes(fd, entry, owner);
        }
        fd = openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        return fd < 0 ? -errno : file_write_all(fd, entry->data) ?: set_attributes(fd, entry, owner);
}

static int place(int top, const BundleEntry *entry, const UnpackOwner *owner) {
        _cleanup_free_ char *path = slice_dup(entry->path);
        _cleanup_close_ int parent = -1;
        char *name = path, *slash;

        if (!path)
                return -ENOMEM;
        for (; (slash = strchr(name, '/')); name = slash + 1) {
                _cleanup_close_ int above = take_fd(parent);

                *slash = '\0';
                parent = enter(above < 0 ? top : above, name);
                if (parent < 0)
                        return parent;
        }
        return create(parent < 0 ? top : parent, name, entry, owner);
}

static int unpack_one(int top, Slice packed, const UnpackOwner *owner, Error *error) {
        _cleanup_bundle_ Bundle bundle = {0};
        int r = bundle_read(packed, &bundle, error);

        if (r < 0)
                return r;
        for (const BundleEntry *entry = bundle.entries; entry < bundle.entries + bundle.count; entry++) {
                r = place(top, entry, owner);
                if (r == -EEXIST || r == -ENOTDIR || r == -ELOOP)
                        return error_set(error, -EEXIST, "%.*s collides with an entry of another bundle of this unit",
                                         (int)entry->path.length, entry->path.data);
                if (r < 0)
                        return error_set_errno(error, r, "cannot write %.*s", (int)entry->path.length,
                                               entry->path.data);
        }
        return 0;
}

/* The owner comes last, so that nobody else is in the directory while it is filled. */
static int fill(const char *directory, const Slice *bundles, size_t count, const UnpackOwner *owner, Error *error) {
        _cleanup_close_ int top =
                mkdir(directory, MODE_PRIVATE) < 0 ? -1 : open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (top < 0)
                return error_set_errno(error, -errno, "cannot create %s", directory);
        for (size_t i = 0; i < count; i++) {
                const int r = unpack_one(top, bundles[i], owner, error);

                if (r < 0)
                        return r;
        }
        if (owner && fchown(top, owner->uid, owner->gid) < 0)
                return error_set_errno(error, -errno, "cannot give %s to the unit's user", directory);
        return 0;
}

int unpack(const char *directory, const Slice *bundles, size_t count, const UnpackOwner *owner, Error *error) {
        const int r = file_remove_tree(directory, error) ?: fill(directory, bundles, count, owner, error);

        if (r < 0)
                (void)file_remove_tree(directory, NULL);
        return r;
}
