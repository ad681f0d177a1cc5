/*
 * Finds data that both a container of Docker Compose and one of an application have mounted for writing.
 *
 * Data counts as an application's while two things hold: fleet has marked it as a volume whose home is this machine, and a
 * container of the application has it mounted. That container need not run. It stays until the application is removed.
 *
 * Paths are compared as texts, and only those that overlap are looked at on the disk. So a file server that hangs under
 * some other container's mount does not stop the engine.
 */
#include "containers/engine/second-writer.h"

#include <errno.h>
#include <sys/xattr.h>

#include "base/json.h"
#include "base/path.h"
#include "base/volume-files.h"
#include "containers/engine/engine.h"
#include "containers/engine/volume-store.h"

static const char *label_of(const Container *container, const char *label) {
        return json_text(json_object_get(container->config, "Labels"), label);
}

/* The labels for project and service prove nothing: an image that Compose has built passes them on to any container. */
bool container_is_of_compose(const Container *container) {
        return !container_is_of_application(container) && (*label_of(container, "com.docker.compose.config-hash") ||
                                                           *label_of(container, "com.docker.compose.oneoff"));
}

/* Where the files of a mount lie, without a slash at the end. Returns NULL without memory. */
static char *find_files(const Engine *engine, const ContainerVolume *mount) {
        const char *state_dir = engine->settings->state_dir;
        json_auto_t *options = mount->name ? volume_options(state_dir, mount->name) : NULL;
        const bool binds_device = json_text(options, "device")[0] == '/' && strstr(json_text(options, "o"), "bind");
        const char *path = binds_device ? json_text(options, "device") : mount->source;
        size_t length = strlen(path);

        if (mount->name && !binds_device)
                return volume_files(state_dir, mount->name);
        while (length > 0 && path[length - 1] == '/')
                length--;
        return slice_dup((Slice){path, length});
}

/* Whether fleet has marked the path, or a directory above it. Overwrites `path`. */
static bool lies_in_volume(const Engine *engine, char *path) {
        static const char *const attributes[] = {VOLUME_GENERATION_ATTRIBUTES};

        for (char *slash = strrchr(path, '/'); slash; slash = strrchr(path, '/')) {
                const bool is_named = str_equals(slash, "/_data");

                for (size_t i = 0; i < ARRAY_SIZE(attributes); i++)
                        if (getxattr(path, attributes[i], NULL, 0) >= 0)
                                return true;
                *slash = '\0';
                /* The file system of a named volume need not have attributes. */
                if (is_named && *path && volume_is_home(engine->settings->state_dir, strrchr(path, '/') + 1))
                        return true;
        }
        return false;
}

/* A mount of a directory above the volume, as tools for backups have, does not count. Returns 1, 0 or -ENOMEM. */
static int mounts_collide(const Engine *engine, const ContainerVolume *a, const ContainerVolume *b) {
        _cleanup_free_ char *files_a = NULL, *files_b = NULL;

        if (a->read_only || b->read_only)
                return 0;
        files_a = find_files(engine, a);
        files_b = find_files(engine, b);
        if (!files_a || !files_b)
                return -ENOMEM;
        if (path_is_within(files_b, files_a))
                return lies_in_volume(engine, files_a);
        return path_is_within(files_a, files_b) && lies_in_volume(engine, files_b);
}

/* Returns 1 with the volume's name or path as `own` has it, 0, or -ENOMEM. */
static int find_common_volume(const Container *own, const Container *other, const char **ret_volume) {
        for (size_t i = 0; i < own->n_volumes; i++)
                for (size_t k = 0; k < other->n_volumes; k++) {
                        const ContainerVolume *mount = &own->volumes[i];
                        const int r = mounts_collide(own->engine, mount, &other->volumes[k]);

                        if (r > 0)
                                *ret_volume = mount->name ?: mount->source;
                        if (r != 0)
                                return r;
                }
        return 0;
}

static int refuse_compose(const char *volume, const Container *owner, Error *error) {
        return error_set(error, -EBUSY,
                         "volume %.100s belongs to the container %.80s of a Faering application, and a second writer "
                         "could destroy its data. Use \"faering deploy\" instead of Compose, or mount the volume "
                         "read-only. To go back to Compose, run \"faering app remove %.63s\" first",
                         volume, owner->name, container_application(owner));
}

static int refuse_service(const char *volume, const Container *service, const Container *writer, Error *error) {
        return error_set(error, -EBUSY,
                         "a container of Docker Compose writes to volume %.100s, and a second writer could destroy "
                         "its data. Run \"docker stop %.80s\" on this machine, and then \"faering app start %.63s\"",
                         volume, writer->name, container_application(service));
}

int container_refuse_second_writer(const Container *container, Error *error) {
        const bool is_compose = container_is_of_compose(container);

        if (!is_compose && !container_is_of_application(container))
                return 0;
        map_foreach (&container->engine->by_id, entry) {
                const Container *other = entry->value;
                const bool is_rival = is_compose ? container_is_of_application(other)
                                                 : container_is_of_compose(other) && container_is_alive(other);
                const char *volume = NULL;
                const int r = is_rival ? find_common_volume(container, other, &volume) : 0;

                if (r < 0)
                        return error_set_errno(error, r, "cannot compare the mounts of the containers");
                if (r > 0)
                        return is_compose ? refuse_compose(volume, other, error)
                                          : refuse_service(volume, container, other, error);
        }
        return 0;
}
