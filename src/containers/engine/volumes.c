/* What is mounted into a container from the host: paths, and volumes below the state directory. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/volume-files.h"
#include "containers/engine/engine.h"
#include "containers/engine/volume-bind.h"
#include "containers/engine/volume-mount.h"
#include "containers/engine/volume-store.h"
#include "os/file.h"

/* Tells fleet where the volumes are. */
static int link_volumes(const Engine *engine, const char *path, Error *error) {
        _cleanup_free_ char *link = str_printf("%s/" VOLUMES_LINK, engine->settings->run_dir);
        _cleanup_free_ char *next = str_printf("%s/" VOLUMES_LINK ".new", engine->settings->run_dir);

        if (!link || !next)
                return -ENOMEM;
        (void)unlink(next); /* left by a crash */
        if (symlink(path, next) < 0 || rename(next, link) < 0)
                return error_set_errno(error, -errno, "cannot create %s", link);
        return 0;
}

int engine_close_volumes(const Engine *engine, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/volumes", engine->settings->state_dir);
        int r = path ? file_make_folder(path, 0700, error) : -ENOMEM;
        struct stat info;

        /* On a disk that has gone read-only, the containers that run still need their engine. */
        if (r >= 0 && (stat(path, &info) < 0 || (info.st_mode & ALLPERMS) != 0700) && chmod(path, 0700) < 0)
                r = error_set_errno(error, -errno, "cannot close %s to other users", path);
        if (r >= 0)
                volume_sweep(engine->settings->state_dir);
        return r < 0 ? r : link_volumes(engine, path, error);
}

/* A missing source of -v is made as a directory, as Docker does. */
static int settle_bind(const Container *container, const SpecMount *mount, ContainerVolume *volume, Error *error) {
        struct stat info;

        volume->source = strdup(mount->source);
        if (!volume->source)
                return -ENOMEM;
        if (volume_bind_applies(container, volume))
                return volume_bind_settle(container, volume, mount->must_exist, error);
        if (stat(mount->source, &info) >= 0)
                return 0;
        if (mount->must_exist)
                return error_set(error, -EINVAL,
                                 "invalid mount config for type \"bind\": bind source path does not exist: %s",
                                 mount->source);
        return file_make_folder(mount->source, 0755, error);
}

static int settle_volume(Engine *engine, const SpecMount *mount, ContainerVolume *volume, Error *error) {
        int r;

        if (mount->source) {
                volume->name = strdup(mount->source);
                r = volume->name ? volume_make(engine, volume->name, mount->labels, mount->driver_options, error)
                                 : -ENOMEM;
        } else {
                volume->anonymous = true;
                r = volume_make_anonymous(engine, mount->labels, mount->driver_options, &volume->name, error);
        }
        if (r < 0)
                return r;
        volume->source = volume_source(engine->settings, volume->name, mount->subpath);
        return volume->source ? 0 : -ENOMEM;
}

int container_make_volumes(Container *container, Error *error) {
        const ContainerSpec *spec = &container->spec;
        int r = 0;

        container->volumes = calloc(spec->n_mounts + 1, sizeof(*container->volumes));
        if (!container->volumes)
                return -ENOMEM;
        for (size_t i = 0; r >= 0 && i < spec->n_mounts; i++) {
                const SpecMount *mount = &spec->mounts[i];
                ContainerVolume *volume = &container->volumes[container->n_volumes];

                if (mount->kind == MOUNT_TMPFS)
                        continue;
                container->n_volumes++;
                volume->read_only = mount->read_only;
                volume->submounts = mount->submounts;
                volume->no_copy = mount->no_copy;
                volume->target = strdup(mount->target);
                volume->propagation = mount->propagation ? strdup(mount->propagation) : NULL;
                if (!volume->target || (mount->propagation && !volume->propagation))
                        return -ENOMEM;
                r = mount->kind == MOUNT_BIND ? settle_bind(container, mount, volume, error)
                                              : settle_volume(container->engine, mount, volume, error);
        }
        return r;
}

void container_leave_submounts_writable(Container *container) {
        for (size_t i = 0; i < container->n_volumes; i++)
                if (!container->volumes[i].name && container->volumes[i].read_only &&
                    container->volumes[i].submounts == SUBMOUNTS_ALIKE)
                        container->volumes[i].submounts = SUBMOUNTS_WRITABLE;
}

void container_emit_volumes(const Container *container, bool mounted) {
        for (size_t i = 0; i < container->n_volumes; i++) {
                const ContainerVolume *volume = &container->volumes[i];
                json_t *attributes;

                if (!volume->name)
                        continue;
                attributes = json_pack("{s:s, s:s}", "container", container->id, "driver", "local");
                if (mounted)
                        (void)json_object_update_new(
                                attributes, json_pack("{s:s, s:s, s:s}", "destination", volume->target, "propagation",
                                                      "", "read/write", volume->read_only ? "false" : "true"));
                engine_emit_event(container->engine, "volume", mounted ? "mount" : "unmount", volume->name, attributes);
        }
}

const Container *engine_find_volume_user(const Engine *engine, const char *name, const Container *except) {
        map_foreach (&engine->by_id, entry) {
                const Container *container = entry->value;

                for (size_t i = 0; container != except && i < container->n_volumes; i++)
                        if (str_equals(container->volumes[i].name ?: "", name))
                                return container;
        }
        return NULL;
}

/* One that another container has taken over by --volumes-from stays. */
void container_remove_volumes(Container *container) {
        _cleanup_string_list_ StringList names = {0};
        const Engine *engine = container->engine;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < container->n_volumes; i++) {
                const char *name = container->volumes[i].name;

                if (container->volumes[i].anonymous && volume_exists(engine->settings->state_dir, name) &&
                    !engine_find_volume_user(engine, name, container))
                        r = string_list_add(&names, name);
        }
        if (r >= 0 && names.length > 0)
                (void)volumes_remove(container->engine, &names, NULL, NULL, NULL);
}
