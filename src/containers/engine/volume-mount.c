#include "containers/engine/volume-mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mount.h>

#include "base/volume-files.h"
#include "containers/engine/volume-store.h"
#include "containers/runtime/volume-options.h"
#include "net/url.h"
#include "os/file.h"

/* Mount points are RUN/volumes/NAME@ for the device, and NAME@SUBPATH with the subpath percent-encoded. */
static char *mount_point(const EngineSettings *settings, const char *name, const char *subpath) {
        _cleanup_buffer_ Buffer path = BUFFER_INIT;

        (void)buffer_printf(&path, "%s/volumes/%s@", settings->run_dir, name);
        return url_encode(&path, URL_SEGMENT, slice_from(subpath)) < 0 ? NULL : buffer_steal_string(&path, NULL);
}

/* NULL: it is no mount point. */
static const char *find_subpath(const char *source) {
        const char *mark = strchr(strrchr(source, '/') ?: source, '@');

        return mark ? mark + 1 : NULL;
}

char *volume_source(const EngineSettings *settings, const char *name, const char *subpath) {
        json_auto_t *options = volume_options(settings->state_dir, name);

        return options || subpath ? mount_point(settings, name, subpath ?: "")
                                  : volume_files(settings->state_dir, name);
}

bool volume_needs_mount(const ContainerVolume *volume) {
        return volume->name && find_subpath(volume->source);
}

static bool is_mounted(const char *path) {
        struct statx info;

        return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &info) >= 0 && info.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

int volume_check_mirror(const EngineSettings *settings, const ContainerVolume *volume, Error *error) {
        _cleanup_free_ char *files = NULL, *note = NULL;

        if (!volume->name)
                return 0;
        files = volume_files(settings->state_dir, volume->name);
        note = str_printf("%s/volumes/%s/" VOLUME_MIRROR_FILE, settings->state_dir, volume->name);
        if (!files || !note)
                return -ENOMEM;
        if (access(note, F_OK) < 0 || is_mounted(files))
                return 0;
        return error_set(error, -ENODEV, "volume %s is mirrored, and is not mounted on this machine now", volume->name);
}

int volume_attach(int fd, const char *target) {
        struct stat info;
        char source[64];

        (void)snprintf(source, sizeof(source), "/proc/self/fd/%d", fd);
        (void)remove(target);
        if (fstat(fd, &info) < 0 ||
            (S_ISDIR(info.st_mode) ? mkdir(target, 0700) : mknod(target, S_IFREG | 0600, 0)) < 0 ||
            mount(source, target, NULL, MS_BIND | MS_REC, NULL) < 0)
                return -errno;
        return 0;
}

void volume_detach(const char *target) {
        (void)mount(NULL, target, NULL, MS_REC | MS_SLAVE, NULL); /* mounts below a bound folder stay at their origin */
        (void)umount2(target, MNT_DETACH | UMOUNT_NOFOLLOW);
        (void)remove(target);
}

/* By a descriptor: other containers can swap any part of the path for a link at any time. */
static int mount_subpath(const char *files, const char *encoded, const char *target, Error *error) {
        _cleanup_close_ int root = open(files, O_PATH | O_DIRECTORY | O_CLOEXEC), part = -1;
        _cleanup_buffer_ Buffer subpath = BUFFER_INIT;
        int r;

        if (root < 0)
                return error_set_errno(error, -errno, "cannot open %s", files);
        if (url_decode(&subpath, slice_from(encoded), false, NULL) < 0 || !buffer_string(&subpath))
                return -ENOMEM;
        part = open_beneath(root, buffer_string(&subpath), O_PATH);
        if (part < 0)
                return error_set(error, -ENODEV, "cannot access path %s/%s: %s", files, buffer_string(&subpath),
                                 strerror(-part));
        r = volume_attach(part, target);
        if (r < 0)
                return error_set_errno(error, r, "cannot mount %s/%s", files, buffer_string(&subpath));
        return 0;
}

int volume_mount(const EngineSettings *settings, const char *name, const char *source, Error *error) {
        _cleanup_free_ char *files = volume_files(settings->state_dir, name), *device = mount_point(settings, name, ""),
                            *folder = str_printf("%s/volumes/%s", settings->state_dir, name);
        json_auto_t *options = volume_options(settings->state_dir, name);
        const char *subpath = find_subpath(source);
        _cleanup_close_ int lock = -1;
        int r;

        if (!subpath)
                return 0;
        if (!files || !device || !folder)
                return -ENOMEM;
        lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* two containers may start at once */
        if (lock < 0 || flock(lock, LOCK_EX) < 0)
                return error_set_errno(error, -errno, "cannot lock %s", folder);
        r = file_make_folder(device, 0700, error);
        if (r >= 0 && options && !is_mounted(device))
                r = volume_options_mount(options, device, error);
        if (r >= 0 && subpath[0] && !is_mounted(source))
                r = mount_subpath(options ? device : files, subpath, source, error);
        return r < 0 ? error_prefix(error, r, "error while mounting volume '%s'", name) : 0;
}

/* A device is also in use through its subpaths. */
static void unmount_unused(const Container *container, const char *path) {
        const bool is_device = !find_subpath(path)[0];

        map_foreach (&container->engine->by_id, entry) {
                const Container *other = entry->value;

                if (other == container || !(other->mounted || container_is_alive(other)))
                        continue;
                for (size_t i = 0; i < other->n_volumes; i++)
                        if (is_device ? str_starts_with(other->volumes[i].source, path)
                                      : str_equals(other->volumes[i].source, path))
                                return;
        }
        volume_detach(path);
}

void volumes_unmount(const Container *container) {
        for (size_t i = 0; i < container->n_volumes; i++) {
                const ContainerVolume *volume = &container->volumes[i];
                _cleanup_free_ char *device = NULL;

                if (!volume_needs_mount(volume))
                        continue;
                unmount_unused(container, volume->source);
                device = mount_point(container->engine->settings, volume->name, "");
                if (device)
                        unmount_unused(container, device);
        }
}
