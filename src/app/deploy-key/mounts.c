/* Reads the mounts from the requests that create the containers, and passes them on as the engine does for volumes_from. */
#include "app/deploy-key/mounts.h"

#include <errno.h>

#include "app/deploy-key/harmless.h"
#include "app/deploy-key/listing.h"
#include "app/draft/engine-socket.h"
#include "base/array.h"
#include "base/json.h"
#include "containers/dockerfile/path.h"
#include "fleet/unit/run-mounts.h"
#include "fleet/unit/volume-name.h"

/* One container on the way through volumes_from. */
typedef struct MountWalk {
        UseListing listing;
        MountAccess most;
        KeyMounts *mounts;
        json_t *visited; /* the services, as keys */
} MountWalk;

static void mount_deinit(KeyMount *mount) {
        free(mount->source);
        free(mount->part);
        free(mount->target);
}

void key_mounts_deinit(KeyMounts *mounts) {
        for (size_t i = 0; i < mounts->length; i++)
                mount_deinit(&mounts->items[i]);
        free(mounts->items);
}

const KeyMount *key_mounts_find(const KeyMounts *mounts, const char *path) {
        const KeyMount *found = NULL;

        key_mounts_foreach (mounts, mount)
                if (volume_contains(mount->target, path) && (!found || strlen(mount->target) >= strlen(found->target)))
                        found = mount;
        return found;
}

const json_t *key_volume_options(const json_t *container, const char *volume) {
        const json_t *body;
        size_t i;

        json_array_foreach (json_object_get(container, "volumes"), i, body)
                if (str_equals(json_text(body, "Name"), volume) &&
                    json_object_size(json_object_get(body, "DriverOpts")) > 0)
                        return json_object_get(body, "DriverOpts");
        return NULL;
}

/* The root becomes "", so that paths can be joined. */
static char *clean_path(const char *path) {
        char *clean = path_resolve("/", path);

        if (clean && str_equals(clean, "/"))
                *clean = '\0';
        return clean;
}

/* The kernel resolves a subpath, so a ".." behind a link does not cancel that link. */
static char *clean_part(const char *subpath) {
        return strstr(subpath, "..") ? str_printf("/%s", subpath) : clean_path(subpath);
}

static void classify(const UseListing *listing, KeyMount *mount) {
        const char *source = mount->source;

        if (!*source)
                return;
        if (!volume_is_path(source)) {
                mount->options = key_volume_options(listing->container, source);
                mount->is_lasting = !str_equals(json_text(mount->options, "type"), "tmpfs");
                mount->needs_grant = !uses_is_own_volume(listing, source) || (mount->options && mount->is_lasting);
        } else if (uses_is_of_project(listing, source)) {
                mount->is_lasting = str_starts_with(source, APP_IN_FOLDER);
        } else {
                mount->is_lasting = !volume_is_system_path(source) && !str_ends_with(source, ".sock");
                mount->needs_grant = !harmless_path(source) || max_of(mount->access, mount->below) == MOUNT_WRITES;
        }
}

/* Returns whether the target is free. A tmpfs there is dropped, since the engine mounts all other kinds over it. */
static bool make_way(KeyMounts *mounts, const char *target) {
        for (size_t i = mounts->length; i-- > 0;) {
                if (!str_equals(mounts->items[i].target, target))
                        continue;
                if (*mounts->items[i].source)
                        return false;
                mount_deinit(&mounts->items[i]);
                mounts->items[i] = mounts->items[--mounts->length];
        }
        return true;
}

/* `request` is an entry of Mounts. */
static int add_mount(const MountWalk *walk, const json_t *request) {
        const json_t *bind = json_object_get(request, "BindOptions");
        const bool is_tmpfs = str_equals(json_text(request, "Type"), "tmpfs");
        const bool is_inherited = json_object_size(walk->visited) > 1;
        _cleanup_(mount_deinit)
                KeyMount mount = {.source = strdup(is_tmpfs ? "" : app_unify_socket(json_text(request, "Source"))),
                                  .part = clean_part(json_text(json_object_get(request, "VolumeOptions"), "Subpath")),
                                  .target = clean_path(json_text(request, "Target")),
                                  .access = json_flag(request, "ReadOnly") ? MOUNT_READS : walk->most};
        KeyMounts *mounts = walk->mounts;
        const KeyMount *same;

        if (!request || !mount.source || !mount.part || !mount.target ||
            array_reserve(&mounts->items, &mounts->capacity, mounts->length + 1) < 0)
                return -ENOMEM;
        same = key_mounts_find(mounts, mount.target);
        if (is_tmpfs && (is_inherited || (same && str_equals(same->target, mount.target))))
                return 0;
        if (!is_tmpfs && !make_way(mounts, mount.target) && is_inherited)
                return 0;
        mount.below = json_flag(bind, "ReadOnlyNonRecursive") ? MOUNT_WRITES : mount.access;
        if (json_flag(bind, "NonRecursive"))
                mount.below = MOUNT_HIDDEN;
        classify(&walk->listing, &mount);
        mounts->items[mounts->length++] = mount;
        mount = (KeyMount){0};
        return 0;
}

/* SOURCE:TARGET:MODE, where the mode begins with ro or rw. */
static int add_bind(const MountWalk *walk, Slice rest) {
        Slice source = slice_from(""), target = source;
        json_auto_t *request = NULL;

        (void)slice_split(&rest, ':', &source);
        (void)slice_split(&rest, ':', &target);
        request = json_pack("{s:s%, s:s%, s:b}", "Source", source.data, source.length, "Target", target.data,
                            target.length, "ReadOnly", rest.data && str_starts_with(rest.data, "ro"));
        return add_mount(walk, request);
}

static int add_own(const MountWalk *walk) {
        const json_t *host = walk->listing.host, *value;
        const char *target;
        size_t i;

        json_object_foreach (json_object_get(host, "Tmpfs"), target, value) {
                json_auto_t *request = json_pack("{s:s, s:s}", "Type", "tmpfs", "Target", target);

                if (add_mount(walk, request) < 0)
                        return -ENOMEM;
        }
        json_array_foreach (json_object_get(host, "Binds"), i, value)
                if (add_bind(walk, json_as_slice(value)) < 0)
                        return -ENOMEM;
        json_array_foreach (json_object_get(host, "Mounts"), i, value)
                if (add_mount(walk, value) < 0)
                        return -ENOMEM;
        return 0;
}

// NOLINTNEXTLINE(misc-no-recursion): it visits each service once
static int add_service(KeyVersion version, const Service *service, MountWalk walk) {
        const json_t *value;
        size_t i;

        if (!service || json_object_get(walk.visited, service->name))
                return 0;
        walk.listing = uses_listing_of(version, service);
        if (json_object_set(walk.visited, service->name, json_true()) < 0 || add_own(&walk) < 0)
                return -ENOMEM;
        json_array_foreach (json_object_get(walk.listing.host, "VolumesFrom"), i, value) {
                MountWalk next = walk;

                if (str_ends_with(json_as_text(value), ":ro"))
                        next.most = MOUNT_READS;
                if (add_service(version, uses_find_service(version.version, json_as_text(value)), next) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int key_mounts_list(KeyVersion version, const char *service, KeyMounts *mounts) {
        json_auto_t *visited = json_object();

        return add_service(version, version_service(version.version, service),
                           (MountWalk){.most = MOUNT_WRITES, .mounts = mounts, .visited = visited});
}
