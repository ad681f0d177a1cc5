#include "containers/runtime/files-view.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "containers/image/layer.h"
#include "containers/runtime/place.h"
#include "os/file.h"

typedef struct Visit {
        const FilesView *view;
        int (*run)(void *userdata, Error *error);
        void *userdata;
        Error *error;
        int r;
} Visit;

/* The place of a mount, which is made when it is missing, as the runtime does at a start. */
static int open_place(int root, const char *target, bool is_folder) {
        int r = place_make(root, target, is_folder ? PLACE_FOLDER : PLACE_FILE);

        return r < 0 ? r : open_beneath(root, target, O_PATH);
}

static int mount_one(int root, const BundleMount *mount_, Error *error) {
        _cleanup_close_ int place = -1;
        struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
        struct stat info;
        char target[64];

        if (stat(mount_->source, &info) < 0)
                return 0; /* what the runtime could not mount either keeps nobody from the other files */
        place = open_place(root, mount_->target, S_ISDIR(info.st_mode));
        if (place < 0)
                return 0;
        (void)snprintf(target, sizeof(target), "/proc/self/fd/%d", place);
        if (mount(mount_->source, target, NULL, MS_BIND | (mount_->submounts == SUBMOUNTS_LEFT_OUT ? 0 : MS_REC),
                  NULL) < 0)
                return error_set_errno(error, -errno, "cannot access the volume at %s", mount_->target);
        if (!mount_->read_only)
                return 0;
        (void)close(place);
        place = open_place(root, mount_->target, S_ISDIR(info.st_mode)); /* what is mounted there now */
        (void)snprintf(target, sizeof(target), "/proc/self/fd/%d", place);
        if (mount_->submounts != SUBMOUNTS_WRITABLE &&
            mount_setattr(place, "", AT_EMPTY_PATH | AT_RECURSIVE, &read_only, sizeof(read_only)) >= 0)
                return 0;
        return place < 0 || mount(NULL, target, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY, NULL) < 0
                       ? error_set_errno(error, -errno, "cannot access the volume at %s", mount_->target)
                       : 0;
}

static size_t depth_of(const char *path) {
        size_t depth = 0;

        for (; *path; path++)
                depth += *path == '/' && path[1] != '/' && path[1] != '\0';
        return depth;
}

/* Outer ones first. */
static int mount_all(int root, const FilesView *view, Error *error) {
        size_t left = view->n_mounts;
        int r = 0;

        for (size_t depth = 0; r >= 0 && left > 0; depth++)
                for (size_t i = 0; r >= 0 && i < view->n_mounts; i++)
                        if (depth_of(view->mounts[i].target) == depth) {
                                r = mount_one(root, &view->mounts[i], error);
                                left--;
                        }
        return r;
}

static int enter(const FilesView *view, Error *error) {
        _cleanup_close_ int root = -1;
        int r;

        if (unshare(CLONE_FS | CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            mount(view->root, view->root, NULL, MS_BIND, NULL) < 0)
                return error_set_errno(error, -errno, "cannot access the container's files");
        root = open(view->root, O_PATH | O_DIRECTORY | O_CLOEXEC);
        r = root < 0 ? error_set_errno(error, -errno, "cannot open %s", view->root) : mount_all(root, view, error);
        if (r < 0)
                return r;
        if (view->read_only && mount(NULL, view->root, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY, NULL) < 0)
                return error_set_errno(error, -errno, "cannot access the container's files");
        if (fchdir(root) < 0 || chroot(".") < 0)
                return error_set_errno(error, -errno, "cannot enter %s", view->root);
        (void)umask(022);
        return 0;
}

static void *visit_thread(void *userdata) {
        Visit *visit = userdata;

        visit->r = enter(visit->view, visit->error);
        if (visit->r >= 0)
                visit->r = visit->run(visit->userdata, visit->error);
        return NULL;
}

int files_view_run(const FilesView *view, int (*run)(void *userdata, Error *error), void *userdata, Error *error) {
        Visit visit = {.view = view, .run = run, .userdata = userdata, .error = error};
        pthread_t thread;
        int r;

        layer_load_tables();
        r = pthread_create(&thread, NULL, visit_thread, &visit);
        if (r != 0)
                return error_set_errno(error, -r, "cannot start a thread");
        (void)pthread_join(thread, NULL);
        return visit.r;
}
