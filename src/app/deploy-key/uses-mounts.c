/* Lists the paths and volumes that a service takes from outside of its application. */
#include "app/deploy-key/harmless.h"
#include "app/deploy-key/listing.h"
#include "app/draft/engine-socket.h"
#include "base/json.h"
#include "containers/dockerfile/path.h"
#include "fleet/unit/volume-name.h"

#define TMPFS_OPTIONS "exec gid mode noatime nodev noexec nosuid nr_inodes relatime ro rw size uid"

/* Links inside of a bundle's folder may lead anywhere. The runner keeps those of the folder volume within that. */
bool uses_is_of_project(const UseListing *listing, const char *source) {
        if (slice_find_word(slice_from(source), '/', slice_from("..")) >= 0)
                return false;
        if (str_starts_with(source, APP_IN_BUNDLE "files/"))
                return !strchr(source + strlen(APP_IN_BUNDLE "files/"), '/');
        return str_starts_with(source, APP_IN_FOLDER) && *json_text(listing->container, "folder");
}

/* A grant to write is also a grant to read. */
static void add_access(const UseListing *listing, UseFinding finding, const char *kind, bool is_read_only) {
        if (!is_read_only)
                uses_add(listing, finding, "%s %s to write to", kind, finding.entry);
        if (is_read_only || listing->is_granted)
                uses_add(listing, finding, "%s %s", kind, finding.entry);
}

/* Each engine's socket makes a service root on its machine, and a first draft cannot know which of them it will get. */
static void add_path(const UseListing *listing, const char *source, bool is_read_only) {
        const char *path = app_unify_socket(source);
        const bool is_clock = is_read_only && str_equals(path, "/etc/timezone");
        const UseFinding finding = {is_clock ? USE_GRANTED | USE_COPIABLE : USE_ROOT, .key = "volumes", .entry = path};

        if (!uses_is_of_project(listing, path) && !(is_read_only && harmless_path(path)))
                add_access(listing, finding, "the machine's path", is_read_only);
}

/*
 * A name that the file has chosen is never the application's own, whatever it looks like. Only Compose's default is, and that
 * of an unnamed volume, whose body has no label of Compose. An external volume has no body.
 */
bool uses_is_own_volume(const UseListing *listing, const char *name) {
        const json_t *body;
        bool is_own = false;
        size_t i;

        json_array_foreach (json_object_get(listing->container, "volumes"), i, body) {
                if (!str_equals(json_text(body, "Name"), name))
                        continue;
                if (json_object_get(json_object_get(body, "Labels"), "com.docker.compose.volume"))
                        return string_list_contains(&listing->service->own_volumes, name);
                is_own = is_named_after(listing->version->name, name, '.');
        }
        return is_own;
}

static void add_volume(const UseListing *listing, const char *name, bool is_read_only) {
        const UseFinding finding = {USE_GRANTED, .key = "volumes", .entry = name};

        if (!uses_is_own_volume(listing, name))
                add_access(listing, finding, "the foreign volume", is_read_only);
}

/* The runner creates each body, also two of one name. It refuses a volume that exists with other options. */
static void add_body(const UseListing *listing, const json_t *body) {
        const json_t *options = json_object_get(body, "DriverOpts");
        const bool is_share = is_listed("cifs nfs nfs4 tmpfs", slice_from(json_text(options, "type"))) &&
                              !strstr(json_text(options, "o"), "bind");
        const char *name = json_text(body, "Name");

        if (json_object_size(options) > 0)
                uses_add(listing, (UseFinding){is_share ? USE_GRANTED : USE_ROOT, "volumes", name, .detail = options},
                         "the volume %s with these driver_opts", name);
        uses_add_labels(listing, json_object_get(body, "Labels"), "volumes");
        add_volume(listing, name, true);
}

/* fleet makes, copies and moves what Volume= names, whether a container mounts it or not. Only a finished unit has them all. */
static void add_tied(const UseListing *listing) {
        const Service *service = listing->service;

        for (size_t i = 0; *service->unit && i < service->volumes.length; i++) {
                const char *name = service->volumes.items[i];

                if (!uses_is_own_volume(listing, name) &&
                    !str_equals(name, app_folder_volume(listing->version->name).text))
                        uses_add(listing,
                                 (UseFinding){volume_is_path(name) ? USE_ROOT : USE_GRANTED, .key = "volumes",
                                              .entry = name},
                                 "%s as its data", name);
        }
}

/*
 * A mount there can hide what the engine has set up to guard the machine. One that `is_mask` brings nothing of the machine,
 * so its purpose is to hide a part of the kernel.
 */
static void add_target(const UseListing *listing, const char *target, const char *key, bool is_mask) {
        _cleanup_free_ char *path = path_resolve("/", target);
        const bool is_kernel = path && (volume_contains("/proc", path) || volume_contains("/sys", path));
        const UseFlags flags = is_kernel && is_mask ? USE_GRANTED | USE_KEPT : USE_GRANTED;

        listing->uses->lacks_memory |= !path;
        if (is_kernel || (path && volume_contains("/dev", path) && !volume_contains("/dev/shm", path)))
                uses_add(listing, (UseFinding){flags, .key = key, .entry = target}, "a mount at %s", path);
}

static void add_mount(const UseListing *listing, const char *source, const char *target, bool is_read_only) {
        if (source[0] == '/')
                add_path(listing, source, is_read_only);
        else
                add_volume(listing, source, is_read_only);
        add_target(listing, target, "volumes",
                   source[0] != '/' || uses_is_of_project(listing, source) || str_equals(source, "/dev/null"));
}

/* SOURCE:TARGET:MODE, where the mode begins with ro or rw. */
static void add_bind(const UseListing *listing, const char *text) {
        _cleanup_free_ char *source = strdup(text);
        char *target = source ? strchr(source, ':') : NULL, *mode = target ? strchr(target + 1, ':') : NULL;

        if (!mode) {
                uses_add(listing, (UseFinding){USE_ROOT, .key = "volumes"}, "the mount %s", text);
                return;
        }
        *target = *mode = '\0';
        add_mount(listing, source, target + 1, str_starts_with(mode + 1, "ro"));
}

static void add_long_mount(const UseListing *listing, const json_t *mount) {
        const json_t *bind = json_object_get(mount, "BindOptions"), *volume = json_object_get(mount, "VolumeOptions");
        const char *source = json_text(mount, "Source"), *target = json_text(mount, "Target");
        const bool is_read_only = json_flag(mount, "ReadOnly") && !json_flag(bind, "ReadOnlyNonRecursive");

        uses_add_fields(listing, mount, "BindOptions ReadOnly Source Target TmpfsOptions Type VolumeOptions");
        uses_add_fields(listing, bind,
                        "CreateMountpoint NonRecursive Propagation ReadOnlyForceRecursive ReadOnlyNonRecursive");
        uses_add_fields(listing, volume, "Labels NoCopy Subpath");
        uses_add_labels(listing, json_object_get(volume, "Labels"), "volumes");
        if (json_object_get(bind, "Propagation") && !str_ends_with(json_text(bind, "Propagation"), "private"))
                uses_add(listing, (UseFinding){USE_ROOT, .key = "volumes", .entry = target},
                         "the propagation %s for %s", json_text(bind, "Propagation"), source);
        if (str_equals(json_text(mount, "Type"), "tmpfs"))
                add_target(listing, target, "volumes", true);
        else
                add_mount(listing, source, target, is_read_only);
}

void uses_add_mounts(const UseListing *listing) {
        const json_t *value;
        const char *target;
        size_t i;

        json_array_foreach (json_object_get(listing->host, "Binds"), i, value)
                add_bind(listing, json_as_text(value));
        json_array_foreach (json_object_get(listing->host, "Mounts"), i, value)
                add_long_mount(listing, value);
        json_array_foreach (json_object_get(listing->container, "volumes"), i, value)
                add_body(listing, value);
        add_tied(listing);
        json_array_foreach (json_object_get(listing->host, "VolumesFrom"), i, value)
                uses_add_sharing(listing, "volumes_from", json_as_text(value));
        json_object_foreach (json_object_get(listing->host, "Tmpfs"), target, value) {
                Slice rest = json_as_slice(value), option, name;

                add_target(listing, target, "tmpfs", true);
                while (slice_split(&rest, ',', &option))
                        if (slice_split(&option, '=', &name) && name.length > 0 && !is_listed(TMPFS_OPTIONS, name))
                                uses_add(listing, (UseFinding){USE_ROOT, .key = "tmpfs"}, "the option %.*s of a tmpfs",
                                         (int)name.length, name.data);
        }
}
