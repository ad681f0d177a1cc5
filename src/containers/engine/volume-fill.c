#include "containers/engine/volume-fill.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>

#include "containers/engine/engine.h"
#include "containers/engine/volume-mount.h"
#include "containers/runtime/copy-tree.h"
#include "containers/runtime/rootfs.h"

typedef struct Filling {
        uv_work_t work;
        Engine *engine;
        Container *container; /* only for the loop's thread; gone when the engine stops meanwhile */
        char *directory;
        char *lower; /* NULL: the container's files are mounted */
        StringList names, places, volumes; /* the thread's own copies; place "": only to be mounted */
        void (*filled)(Container *container, int r, const Error *error);
        int r;
        Error error;
} Filling;

static void filling_free(Filling *filling) {
        string_list_deinit(&filling->places);
        string_list_deinit(&filling->volumes);
        string_list_deinit(&filling->names);
        free(filling->directory);
        free(filling->lower);
        free(filling);
}

CLEANUP_DEFINE(Filling, filling_free)

static bool takes_copy(const Container *container, const ContainerVolume *volume) {
        return container->started == 0 && volume->name && !volume->no_copy;
}

/* A volume on a device is mounted, and so filled, only at the start. */
static bool wants_filling(const Container *container, const ContainerVolume *volume) {
        if (volume_needs_mount(volume))
                return container->mounted;
        return takes_copy(container, volume) && folder_is_empty(volume->source);
}

bool volumes_want_filling(const Container *container) {
        for (size_t i = 0; i < container->n_volumes; i++)
                if (wants_filling(container, &container->volumes[i]))
                        return true;
        return false;
}

static int fill_one(Filling *filling, size_t at) {
        const char *volume = filling->volumes.items[at], *place = filling->places.items[at];
        _cleanup_free_ char *root = str_printf("%s/merged", filling->directory);
        _cleanup_free_ char *folder = str_printf("%s/volumes/%s", filling->engine->settings->state_dir, filling->names.items[at]);
        _cleanup_close_ int lock = -1;
        int r = root && folder ? volume_mount(filling->engine->settings, filling->names.items[at], volume, &filling->error) : -ENOMEM;

        if (r < 0 || !place[0])
                return r;
        lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* Compose creates the users of a volume at once */
        if (lock < 0 || flock(lock, LOCK_EX) < 0)
                return error_set_errno(&filling->error, -errno, "cannot lock %s", folder);
        return folder_is_empty(volume) ? copy_tree(root, place, volume, &filling->error) : 0;
}

static void *fill_all(void *userdata) {
        Filling *filling = userdata;

        if (filling->lower && !strchr(filling->lower, ':'))
                return NULL; /* the image has no layers */
        if (filling->lower)
                filling->r = rootfs_mount_image(filling->directory, filling->lower, &filling->error);
        for (size_t i = 0; i < filling->places.length && filling->r >= 0; i++)
                filling->r = fill_one(filling, i);
        return NULL;
}

static void fill(uv_work_t *work) {
        Filling *filling = container_of(work, Filling, work);
        pthread_t thread;
        int r;

        if (!filling->lower) {
                (void)fill_all(filling);
                return;
        }
        r = pthread_create(&thread, NULL, fill_all, filling); /* the pool's threads must keep their namespace */
        if (r == 0)
                (void)pthread_join(thread, NULL);
        else
                filling->r = error_set_errno(&filling->error, -r, "cannot start a thread");
}

static void on_filled(uv_work_t *work, int status) {
        Filling *filling = container_of(work, Filling, work);

        if (!filling->engine->stopping)
                filling->filled(filling->container, status < 0 ? status : filling->r, &filling->error);
        filling_free(filling);
}

int volumes_fill(Container *container, void (*filled)(Container *container, int r, const Error *error), Error *error) {
        _cleanup_(filling_freep) Filling *filling = calloc(1, sizeof(*filling));
        int r;

        if (!filling)
                return -ENOMEM;
        filling->engine = container->engine;
        filling->container = container;
        filling->filled = filled;
        filling->directory = strdup(container->directory);
        r = container->mounted ? 0 : container_find_layers(container, &filling->lower, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < container->n_volumes; i++) {
                const ContainerVolume *volume = &container->volumes[i];

                if (wants_filling(container, volume) &&
                    (string_list_add(&filling->places, takes_copy(container, volume) ? volume->target : "") < 0 ||
                     string_list_add(&filling->names, volume->name) < 0 || string_list_add(&filling->volumes, volume->source) < 0))
                        return -ENOMEM;
        }
        r = filling->directory ? uv_queue_work(container->engine->loop, &filling->work, fill, on_filled) : -ENOMEM;
        if (r >= 0)
                (void)take_ptr(filling);
        return r;
}
