#include <errno.h>
#include <limits.h>

#include "base/buffer.h"
#include "base/json.h"
#include "containers/dockerfile/path.h"
#include "containers/runtime/json-fields.h"
#include "containers/runtime/spec.h"

static int add_mount(ContainerSpec *spec, SpecMount **ret, Error *error) {
        SpecMount *more;

        if (spec->n_mounts >= SPEC_MOUNTS_MAX)
                return error_set(error, -EINVAL, "more than %d mounts", SPEC_MOUNTS_MAX);
        more = reallocarray(spec->mounts, spec->n_mounts + 1, sizeof(*more));
        if (!more)
                return -ENOMEM;
        spec->mounts = more;
        *ret = &spec->mounts[spec->n_mounts++];
        **ret = (SpecMount){0};
        return 0;
}

static Slice without_final_slashes(const char *path) {
        Slice slice = slice_from(path);

        while (slice.length > 1 && path[slice.length - 1] == '/')
                slice.length--;
        return slice;
}

/* "/data/" takes the place of an image's volume "/data". */
static bool has_target(const ContainerSpec *spec, const char *target) {
        for (size_t i = 0; i < spec->n_mounts; i++)
                if (spec->mounts[i].target &&
                    slice_equals(without_final_slashes(spec->mounts[i].target), without_final_slashes(target)))
                        return true;
        return false;
}

bool spec_volume_name_is_valid(Slice name) {
        for (size_t i = 0; i < name.length; i++) {
                char c = name.data[i];
                bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');

                if (!plain && (i == 0 || !strchr("_.-", c)))
                        return false;
        }
        return name.length >= 2 && name.length <= NAME_MAX;
}

/* A path that is absolute and has no ".." stays as it was written, which is how records have it. */
static char *clean_target(const char *path) {
        return path[0] == '/' && slice_find_word(slice_from(path), '/', slice_from("..")) < 0 ? strdup(path)
                                                                                              : path_resolve("/", path);
}

static int bind_mode(Slice mode, SpecMount *mount, Error *error) {
        static const char *const ignored[] = {"rw", "z", "Z", "cached", "delegated", "consistent"};
        static const char *const propagations[] = {"private", "rprivate", "shared", "rshared", "slave", "rslave"};
        Slice part;

        while (mode.data && slice_split(&mode, ',', &part)) {
                bool known = part.length == 0;

                if (slice_equals(part, slice_from("ro")))
                        known = mount->read_only = true;
                if (slice_equals(part, slice_from("nocopy")))
                        known = mount->no_copy = true;
                for (size_t i = 0; i < ARRAY_SIZE(ignored); i++)
                        known |= slice_equals(part, slice_from(ignored[i]));
                for (size_t i = 0; i < ARRAY_SIZE(propagations); i++)
                        if (slice_equals(part, slice_from(propagations[i]))) {
                                free(mount->propagation);
                                mount->propagation = strdup(propagations[i]);
                                known = true;
                        }
                if (!known)
                        return error_set(error, -EINVAL, "invalid mode: %.*s", (int)part.length, part.data);
        }
        return 0;
}

/* `bind`: the whole value of -v, for the error; else NULL. */
static int fill_target(SpecMount *mount, Slice target, const char *bind, Error *error) {
        static const char *const kinds[] = {[MOUNT_BIND] = "bind", [MOUNT_VOLUME] = "volume", [MOUNT_TMPFS] = "tmpfs"};
        _cleanup_free_ char *given = slice_dup(target);

        mount->target = given ? clean_target(given) : NULL;
        if (!mount->target)
                return -ENOMEM;
        if (given[0] != '/')
                (void)error_set(error, -EINVAL, "invalid mount path: '%s' mount path must be absolute", given);
        else if (str_equals(mount->target, "/"))
                (void)error_set(error, -EINVAL, "invalid specification: destination can't be '/'");
        else
                return 0;
        (void)error_prefix(error, -EINVAL, "invalid mount config for type \"%s\"", kinds[mount->kind]);
        return bind ? error_prefix(error, -EINVAL, "invalid volume specification: '%.256s'", bind) : -EINVAL;
}

/* "/host/path:/path", "name:/path:ro", "/path" */
static int parse_bind(const char *text, ContainerSpec *spec, Error *error) {
        Slice rest = slice_from(text), source, target = {0};
        SpecMount *mount = NULL;
        int r = add_mount(spec, &mount, error);

        if (r < 0)
                return r;
        (void)slice_split(&rest, ':', &source);
        if (rest.data)
                (void)slice_split(&rest, ':', &target);
        if (!target.data) {
                mount->kind = MOUNT_VOLUME;
                return fill_target(mount, source, text, error);
        }
        mount->kind = source.length > 0 && source.data[0] == '/' ? MOUNT_BIND : MOUNT_VOLUME;
        if (mount->kind == MOUNT_VOLUME && !spec_volume_name_is_valid(source))
                return error_set(error, -EINVAL,
                                 "create %.*s: \"%.*s\" includes invalid characters for a local volume name, only "
                                 "\"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass a host directory, "
                                 "use absolute path",
                                 (int)source.length, source.data, (int)source.length, source.data);
        mount->source = slice_dup(source);
        mount->mode = rest.data ? slice_dup(rest) : NULL;
        if (!mount->source || (rest.data && !mount->mode))
                return -ENOMEM;
        r = bind_mode(rest, mount, error);
        return r < 0 ? r : fill_target(mount, target, text, error);
}

static int parse_tmpfs(const char *target, const char *options, ContainerSpec *spec, Error *error) {
        SpecMount *mount = NULL;
        int r = add_mount(spec, &mount, error);

        if (r < 0)
                return r;
        mount->kind = MOUNT_TMPFS;
        mount->options = strdup(options);
        return mount->options ? fill_target(mount, slice_from(target), NULL, error) : -ENOMEM;
}

static int take_propagation(const json_t *options, SpecMount *mount, Error *error) {
        const char *wanted = json_text(options, "Propagation");

        return wanted[0] ? bind_mode(slice_from(wanted), mount, error) : 0;
}

static int take_submounts(const json_t *options, SpecMount *mount, Error *error) {
        const bool writable = json_is_true(json_object_get(options, "ReadOnlyNonRecursive")),
                   forced = json_is_true(json_object_get(options, "ReadOnlyForceRecursive"));

        if (writable && forced)
                return error_set(error, -EINVAL, "mount options conflict: ReadOnlyNonRecursive && ReadOnlyForceRecursive");
        if (forced && !mount->read_only)
                return error_set(error, -EINVAL, "mount options conflict: !ReadOnly && BindOptions.ReadOnlyForceRecursive");
        mount->submounts = json_is_true(json_object_get(options, "NonRecursive")) ? SUBMOUNTS_LEFT_OUT
                           : writable                                             ? SUBMOUNTS_WRITABLE
                           : forced                                               ? SUBMOUNTS_READ_ONLY
                                                                                  : SUBMOUNTS_ALIKE;
        return 0;
}

/* size and mode; *ret is the text of the options */
static int tmpfs_options(const json_t *options, char **ret) {
        json_int_t size = json_integer_value(json_object_get(options, "SizeBytes")),
                   mode = json_integer_value(json_object_get(options, "Mode"));
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (size > 0)
                (void)buffer_printf(&text, "size=%lld", (long long)size);
        if (mode > 0)
                (void)buffer_printf(&text, "%smode=%llo", size > 0 ? "," : "", (unsigned long long)mode);
        *ret = buffer_steal_string(&text, NULL) ?: strdup("");
        return *ret ? 0 : -ENOMEM;
}

static int take_volume_options(const json_t *options, SpecMount *mount, Error *error) {
        int r = json_field_get_bool(options, "NoCopy", &mount->no_copy, error);

        mount->labels = json_deep_copy(json_object_get(options, "Labels"));
        mount->driver_options = json_deep_copy(json_object_get(json_object_get(options, "DriverConfig"), "Options"));
        return r < 0 ? r : json_field_get_string(options, "Subpath", &mount->subpath, error);
}

/* --mount: {"Type":"bind","Source":…,"Target":…,"ReadOnly":…} */
static int parse_mount(const json_t *object, ContainerSpec *spec, Error *error) {
        const char *type = json_text(object, "Type"), *target = json_text(object, "Target");
        SpecMount *mount = NULL;
        int r = add_mount(spec, &mount, error);

        if (r >= 0)
                r = json_field_get_bool(object, "ReadOnly", &mount->read_only, error);
        if (r >= 0)
                r = json_field_get_string(object, "Source", &mount->source, error);
        if (r < 0)
                return r;
        if (str_equals(type, "tmpfs")) {
                mount->kind = MOUNT_TMPFS;
                r = tmpfs_options(json_object_get(object, "TmpfsOptions"), &mount->options);
        } else if (str_equals(type, "bind")) {
                mount->must_exist =
                        !json_is_true(json_object_get(json_object_get(object, "BindOptions"), "CreateMountpoint"));
                if (!mount->source)
                        return error_set(error, -EINVAL,
                                         "invalid mount config for type \"bind\": field Source must not be empty");
                if (mount->source[0] != '/')
                        return error_set(error, -EINVAL,
                                         "invalid mount config for type \"bind\": invalid mount path: '%.256s' mount "
                                         "path must be absolute",
                                         mount->source);
                r = take_propagation(json_object_get(object, "BindOptions"), mount, error);
                if (r >= 0)
                        r = take_submounts(json_object_get(object, "BindOptions"), mount, error);
        } else if (str_equals(type, "volume") || type[0] == '\0') {
                mount->kind = MOUNT_VOLUME;
                r = take_volume_options(json_object_get(object, "VolumeOptions"), mount, error);
                if (mount->source && !spec_volume_name_is_valid(slice_from(mount->source)))
                        return error_set(error, -EINVAL, "\"%.128s\" is not a valid volume name", mount->source);
        } else {
                return error_set(error, -EINVAL, "invalid mount config for type \"%.64s\": mount type unknown", type);
        }
        return r < 0 ? r : fill_target(mount, slice_from(target), NULL, error);
}

/* A relative VOLUME starts at the root, whatever the working directory is. */
static int add_volume(const char *given, ContainerSpec *spec, Error *error) {
        _cleanup_free_ char *target = clean_target(given);
        SpecMount *mount = NULL;
        int r;

        if (!target)
                return -ENOMEM;
        if (has_target(spec, target))
                return 0;
        r = add_mount(spec, &mount, error);
        if (r < 0)
                return r;
        mount->kind = MOUNT_VOLUME;
        return fill_target(mount, slice_from(target), NULL, error);
}

int spec_mounts_parse(const json_t *config, const json_t *host_config, const ImageConfig *image, ContainerSpec *spec,
                      Error *error) {
        _cleanup_string_list_ StringList binds = {0};
        json_t *tmpfs, *mounts, *volumes, *value;
        const char *key;
        int r;

        r = json_field_get_list(host_config, "Binds", &binds, NULL, error);
        if (r >= 0)
                r = json_field_get_object(host_config, "Tmpfs", &tmpfs, error);
        if (r >= 0)
                r = json_field_get_array(host_config, "Mounts", &mounts, error);
        if (r >= 0)
                r = json_field_get_object(config, "Volumes", &volumes, error);
        for (size_t i = 0; r >= 0 && i < binds.length; i++)
                r = parse_bind(binds.items[i], spec, error);
        for (size_t i = 0; r >= 0 && i < json_array_size(mounts); i++)
                r = parse_mount(json_array_get(mounts, i), spec, error);
        if (r < 0)
                return r;
        json_object_foreach (tmpfs, key, value) {
                r = parse_tmpfs(key, json_string_value(value) ?: "", spec, error);
                if (r < 0)
                        return r;
        }
        json_object_foreach (volumes, key, value) {
                r = add_volume(key, spec, error);
                if (r < 0)
                        return r;
        }
        for (size_t i = 0; image && i < image->volumes.length && r >= 0; i++)
                r = add_volume(image->volumes.items[i], spec, error);
        for (size_t i = 0; r >= 0 && i < spec->n_mounts; i++)
                for (size_t k = 0; k < i; k++)
                        if (str_equals(spec->mounts[i].target, spec->mounts[k].target))
                                return error_set(error, -EINVAL, "Duplicate mount point: %.256s",
                                                 spec->mounts[i].target);
        return r;
}
