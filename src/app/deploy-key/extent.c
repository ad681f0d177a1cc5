/*
 * Compares mounts by their extent. uses-mounts.c only asks whether a service may have a volume or a path at all. This
 * asks how much of it the container sees, and whether the container still finds its data where it has written it.
 */
#include <errno.h>

#include "app/deploy-key/mounts.h"
#include "base/json.h"
#include "fleet/unit/volume-name.h"

/* ---- what a container can reach ---- */

static bool lies_in(const KeyMount *inner, const KeyMount *outer) {
        return volume_contains(outer->target, inner->target) && !str_equals(outer->target, inner->target);
}

/* Whether another mount lies over this path, which starts at the target of `mount`. */
static bool is_covered(const KeyMounts *mounts, const KeyMount *mount, const char *path) {
        key_mounts_foreach (mounts, cover)
                if (lies_in(cover, mount) && volume_contains(cover->target + strlen(mount->target), path))
                        return true;
        return false;
}

/* A subpath can be a link to anywhere in its volume. So another subpath, even a deeper one, needs a grant for all of that. */
static bool is_within(const KeyMounts *wanted, const KeyMount *mount, const KeyMounts *granted, const KeyMount *grant) {
        const bool is_same_part = str_equals(mount->part, grant->part);

        if (!str_equals(mount->source, grant->source) || (!is_same_part && *grant->part) ||
            mount->access > grant->access || mount->below > grant->below)
                return false;
        key_mounts_foreach (granted, cover)
                if (lies_in(cover, grant) &&
                    (!is_same_part || !is_covered(wanted, mount, cover->target + strlen(grant->target))))
                        return false;
        return true;
}

static bool is_granted(const KeyMounts *wanted, const KeyMount *mount, const KeyMounts *granted) {
        key_mounts_foreach (granted, grant)
                if (is_within(wanted, mount, granted, grant))
                        return true;
        return false;
}

/* Without its driver_opts, a network share would pass for a volume of the application's own. */
static bool has_lost_options(const KeyCheck *check, const KeyMount *mount) {
        version_foreach (mount->options || mount->needs_grant ? NULL : check->granted.version, service)
                if (key_volume_options(json_object_get(check->granted.containers, service->name), mount->source))
                        return true;
        return false;
}

/* A service that is unchanged itself can gain something through another one. */
int key_check_reach(const KeyCheck *check, const Service *service) {
        _cleanup_key_mounts_ KeyMounts wanted = {0}, granted = {0}, running = {0};
        const bool is_unchanged = service_equals(service, version_service(check->running.version, service->name));
        const bool is_new = !version_service(check->granted.version, service->name);

        if (key_mounts_list(check->wanted, service->name, &wanted) < 0 ||
            key_mounts_list(check->granted, service->name, &granted) < 0 ||
            (is_unchanged && key_mounts_list(check->running, service->name, &running) < 0))
                return -ENOMEM;
        key_mounts_foreach (&wanted, mount) {
                const Refusal refusal = {GRAVITY_REACH, service->name, "volumes", mount->target,
                                         .subject = mount->source};

                if (is_granted(&wanted, mount, &running))
                        continue;
                if (has_lost_options(check, mount))
                        key_refuse(check, refusal, "give %s the volume %s without its driver_opts", service->name,
                                   mount->source);
                /* check.c has left a new service nothing from outside but the time zone. */
                if (mount->needs_grant && !is_new && !is_granted(&wanted, mount, &granted))
                        key_refuse(check, refusal,
                                   "give %s more of %s than the last deploy with full access has. The mount at %s "
                                   "must keep its subpath, its mode, and the mounts that cover parts of it",
                                   service->name, mount->source, mount->target);
        }
        return 0;
}

/* ---- where its data is ---- */

static bool is_data(const KeyMount *mount) {
        return mount && mount->is_lasting && mount->access == MOUNT_WRITES;
}

/* What the container's path is in the mount's source. NULL without memory. */
static char *place_of(const KeyMount *mount, const char *path) {
        return str_printf("%s%s%s", mount->source, mount->part, path + strlen(mount->target));
}

/* The mounts of one service in the three versions. */
typedef struct MountSides {
        KeyMounts granted, running, wanted;
} MountSides;

static void mount_sides_deinit(MountSides *sides) {
        key_mounts_deinit(&sides->granted);
        key_mounts_deinit(&sides->running);
        key_mounts_deinit(&sides->wanted);
}

/* Otherwise a key has put the data there, or there is none. */
static bool is_granted_data(const MountSides *sides, const char *path) {
        return is_data(key_mounts_find(&sides->granted, path)) && is_data(key_mounts_find(&sides->running, path));
}

static int check_path(const KeyCheck *check, const char *service, const MountSides *sides, const char *path) {
        const KeyMount *old = key_mounts_find(&sides->running, path), *mount = key_mounts_find(&sides->wanted, path);
        _cleanup_free_ char *before = NULL, *after = NULL;

        if (!is_granted_data(sides, path))
                return 0;
        if (!version_service(check->wanted.version, service)) {
                key_refuse(check, (Refusal){GRAVITY_DATA, .service = service}, "remove %s, which has data", service);
                return 0;
        }
        before = place_of(old, path);
        after = is_data(mount) && mount->below >= old->below ? place_of(mount, path) : strdup("");
        if (!before || !after)
                return -ENOMEM;
        if (!str_equals(before, after))
                key_refuse(check, (Refusal){GRAVITY_DATA, service, "volumes", .entry = path},
                           "take the data at %s away from %s. That path must stay writable, and lead to the same files",
                           path, service);
        return 0;
}

/* An unnamed volume belongs to one instance. A key may take back the instances that keys have added. */
static void check_instances(const KeyCheck *check, const Service *old, const KeyMount *mount) {
        const unsigned had = application_replicas(check->app, old);
        const unsigned has = application_replicas(check->app, version_service(check->wanted.version, old->name));
        const unsigned granted = application_replicas(check->app, version_service(check->granted.version, old->name));

        if (has >= min_of(had, granted) || (has > 0 && !strstr(mount->source, APP_INSTANCE)))
                return;
        if (version_service(check->wanted.version, old->name)) /* otherwise check_path() has refused it */
                key_refuse(check, (Refusal){GRAVITY_DATA, .service = old->name},
                           "remove instance %u of %s, which has data at %s", has + 1, old->name, mount->target);
}

/* What a path leads to changes only at a mount point, so those of the three sides stand for all paths. */
int key_check_data_paths(const KeyCheck *check, const Service *old) {
        _cleanup_(mount_sides_deinit) MountSides sides = {0};
        const KeyMounts *const all[] = {&sides.running, &sides.wanted, &sides.granted};

        if (key_mounts_list(check->granted, old->name, &sides.granted) < 0 ||
            key_mounts_list(check->running, old->name, &sides.running) < 0 ||
            key_mounts_list(check->wanted, old->name, &sides.wanted) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(all); i++)
                key_mounts_foreach (all[i], mount)
                        if (check_path(check, old->name, &sides, mount->target) < 0)
                                return -ENOMEM;
        key_mounts_foreach (&sides.running, mount)
                if (is_granted_data(&sides, mount->target))
                        check_instances(check, old, mount);
        return 0;
}
