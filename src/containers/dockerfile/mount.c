#include "containers/dockerfile/mount.h"

#include <errno.h>
#include <strings.h>

#include "containers/dockerfile/path.h"

void run_mount_deinit(RunMount *mount) {
        free(mount->target);
        free(mount->source);
        free(mount->from);
        free(mount->variable);
        free(mount->id);
        *mount = (RunMount){0};
}

/* An empty value is none. */
static int take_text(Slice value, char **ret) {
        free(*ret);
        *ret = value.length > 0 ? slice_dup(value) : NULL;
        return *ret || value.length == 0 ? 0 : -ENOMEM;
}

/* A switch may stand alone. */
static int take_switch(Slice name, Slice value, bool *ret, Error *error) {
        *ret = true;
        if (value.data && str_parse_bool(value, ret) < 0)
                return error_set(error, -EINVAL, "invalid value for '%.*s': %.*s", (int)name.length, name.data,
                                 (int)value.length, value.data);
        return 0;
}

static bool is_word(Slice text, const char *word) {
        return text.length == strlen(word) && strncasecmp(text.data, word, text.length) == 0;
}

static int take_number(Slice name, Slice value, unsigned base, unsigned *ret, Error *error) {
        _cleanup_free_ char *text = slice_dup(value);
        char *end = NULL;
        unsigned long number;

        if (!text)
                return -ENOMEM;
        number = strtoul(text, &end, (int)base);
        if (text[0] < '0' || text[0] > '9' || *end || number > UINT32_MAX)
                return error_set(error, -EINVAL, "invalid value %.64s for %.*s", text, (int)name.length, name.data);
        *ret = (unsigned)number;
        return 0;
}

static int take_kind(Slice value, RunMountKind *ret, Error *error) {
        static const char *const names[] = {"bind", "cache", "tmpfs", "secret", "ssh"};

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (is_word(value, names[i])) {
                        *ret = (RunMountKind)i;
                        return 0;
                }
        return error_set(error, -EINVAL, "unsupported mount type \"%.*s\"", (int)value.length, value.data);
}

static int take_sharing(Slice value, RunMount *mount, Error *error) {
        static const char *const names[] = {"shared", "locked", "private"};

        if (mount->kind != RUN_MOUNT_CACHE)
                return error_set(error, -EINVAL, "only a mount of type cache has sharing=");
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (is_word(value, names[i])) {
                        mount->sharing = (RunMountSharing)i;
                        return 0;
                }
        return error_set(error, -EINVAL, "unsupported sharing value \"%.*s\"", (int)value.length, value.data);
}

static bool is_one_of(Slice name, const char *const *names) {
        for (; *names; names++)
                if (is_word(name, *names))
                        return true;
        return false;
}

static int take_option(Slice name, Slice value, RunMount *mount, Error *error) {
        static const char *const targets[] = {"target", "dst", "destination", NULL},
                                 *const sources[] = {"source", "src", NULL},
                                 *const writable[] = {"rw", "readwrite", NULL},
                                 *const read_only[] = {"ro", "readonly", NULL};
        Slice given = value.data ? value : (Slice){"", 0};
        bool is_read_only;
        int r;

        if (is_word(name, "type"))
                return 0; /* was first */
        if (is_one_of(name, targets))
                return take_text(given, &mount->target);
        if (is_one_of(name, sources))
                return take_text(given, &mount->source);
        if (is_word(name, "from"))
                return take_text(given, &mount->from);
        if (is_word(name, "id"))
                return take_text(given, &mount->id);
        if (is_word(name, "sharing"))
                return take_sharing(given, mount, error);
        if (is_word(name, "required"))
                return take_switch(name, value, &mount->required, error);
        if (is_one_of(name, writable))
                return take_switch(name, value, &mount->writable, error);
        if (is_one_of(name, read_only)) {
                r = take_switch(name, value, &is_read_only, error);
                mount->writable = r >= 0 && !is_read_only;
                return r;
        }
        if (is_word(name, "size"))
                return str_parse_size(given, &mount->size) < 0
                               ? error_set(error, -EINVAL, "invalid size %.*s", (int)given.length, given.data)
                               : 0;
        if (is_word(name, "mode")) {
                mount->has_mode = true;
                return take_number(name, given, 8, &mount->mode, error);
        }
        if (is_word(name, "uid"))
                return take_number(name, given, 10, &mount->uid, error);
        if (is_word(name, "gid"))
                return take_number(name, given, 10, &mount->gid, error);
        if (is_word(name, "env") && mount->kind == RUN_MOUNT_SECRET)
                return take_text(given, &mount->variable);
        return error_set(error, -EINVAL, "unexpected key '%.*s'", (int)name.length, name.data);
}

/* Without a word on it, all kinds but the bind can be written to. */
static int take_options(const char *text, RunMount *mount, Error *error) {
        int r = 0;

        for (int pass = 0; pass < 2; pass++) {
                Slice rest = slice_from(text), value, name;

                while (r >= 0 && slice_split(&rest, ',', &value)) {
                        (void)slice_split(&value, '=', &name);
                        if (pass > 0)
                                r = take_option(slice_trim(name), value, mount, error);
                        else if (is_word(slice_trim(name), "type"))
                                r = take_kind(value.data ? value : (Slice){"", 0}, &mount->kind, error);
                }
                if (pass == 0)
                        mount->writable = mount->kind == RUN_MOUNT_CACHE || mount->kind == RUN_MOUNT_TMPFS;
        }
        return r;
}

static const char *base_name(const char *path) {
        return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

static int complete_secret(RunMount *mount, Error *error) {
        if (mount->from)
                return error_set(error, -EINVAL, "a secret comes from the client, and has no from=");
        if (!mount->id && !mount->source && !mount->target)
                return error_set(error, -EINVAL, "a secret needs an id, or a target that ends with it");
        mount->id = mount->id ?: strdup(mount->source ?: base_name(mount->target));
        if (!mount->id)
                return -ENOMEM;
        if (mount->target || mount->variable)
                return 0;
        mount->target = str_printf("/run/secrets/%s", base_name(mount->id));
        return mount->target ? 0 : -ENOMEM;
}

/* Without a target, the others cover the working directory. */
static int complete(RunMount *mount, Error *error) {
        if (mount->kind == RUN_MOUNT_SECRET)
                return complete_secret(mount, error);
        if (mount->kind == RUN_MOUNT_SSH) {
                mount->id = mount->id ?: strdup("default");
                return mount->id ? 0 : -ENOMEM;
        }
        if (mount->kind != RUN_MOUNT_CACHE && (mount->has_mode || mount->uid || mount->gid))
                return error_set(error, -EINVAL, "a mount of type bind or tmpfs has no mode=, uid= or gid=");
        mount->target = mount->target ?: strdup(".");
        if (mount->target && mount->kind == RUN_MOUNT_CACHE && !mount->id)
                mount->id = mount->target[0] == '/' ? path_resolve("", mount->target) : strdup(mount->target);
        return mount->target && (mount->id || mount->kind != RUN_MOUNT_CACHE) ? 0 : -ENOMEM;
}

int run_mount_parse(const char *text, RunMount *ret, Error *error) {
        RunMount mount = {0};
        int r = take_options(text, &mount, error);

        if (r >= 0)
                r = complete(&mount, error);
        if (r < 0)
                run_mount_deinit(&mount);
        else
                *ret = mount;
        return r;
}
