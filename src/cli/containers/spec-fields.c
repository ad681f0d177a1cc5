/* Flags whose value is a list of fields, "type=bind,src=/a,dst=/b": --mount, --network and --secret. */
#include <errno.h>

#include "cli/containers/spec.h"

typedef enum FieldKind { FIELD_TEXT, FIELD_SWITCH, FIELD_SIZE, FIELD_OCTAL, FIELD_PAIR, FIELD_LIST } FieldKind;

typedef struct Field {
        const char *name;
        FieldKind kind;
        const char *path[4]; /* of its member; NULL after the last */
} Field;

static const Field mount_fields[] = {
        {"type", FIELD_TEXT, {"Type"}},
        {"source", FIELD_TEXT, {"Source"}},
        {"src", FIELD_TEXT, {"Source"}},
        {"target", FIELD_TEXT, {"Target"}},
        {"destination", FIELD_TEXT, {"Target"}},
        {"dst", FIELD_TEXT, {"Target"}},
        {"readonly", FIELD_SWITCH, {"ReadOnly"}},
        {"ro", FIELD_SWITCH, {"ReadOnly"}},
        {"consistency", FIELD_TEXT, {"Consistency"}},
        {"bind-propagation", FIELD_TEXT, {"BindOptions", "Propagation"}},
        {"bind-recursive", FIELD_TEXT, {"BindOptions", "Recursive"}}, /* see translate_recursive() */
        {"bind-nonrecursive", FIELD_SWITCH, {"BindOptions", "NonRecursive"}},
        {"volume-nocopy", FIELD_SWITCH, {"VolumeOptions", "NoCopy"}},
        {"volume-subpath", FIELD_TEXT, {"VolumeOptions", "Subpath"}},
        {"volume-label", FIELD_PAIR, {"VolumeOptions", "Labels"}},
        {"volume-driver", FIELD_TEXT, {"VolumeOptions", "DriverConfig", "Name"}},
        {"volume-opt", FIELD_PAIR, {"VolumeOptions", "DriverConfig", "Options"}},
        {"tmpfs-size", FIELD_SIZE, {"TmpfsOptions", "SizeBytes"}},
        {"tmpfs-mode", FIELD_OCTAL, {"TmpfsOptions", "Mode"}},
        {0},
};

static const Field network_fields[] = {
        {"name", FIELD_TEXT, {"Name"}},
        {"alias", FIELD_LIST, {"Aliases"}},
        {"ip", FIELD_TEXT, {"IPAMConfig", "IPv4Address"}},
        {"ip6", FIELD_TEXT, {"IPAMConfig", "IPv6Address"}},
        {"link-local-ip", FIELD_LIST, {"IPAMConfig", "LinkLocalIPs"}},
        {"mac-address", FIELD_TEXT, {"MacAddress"}},
        {"driver-opt", FIELD_PAIR, {"DriverOpts"}},
        {0},
};

/* `value` NULL: the name stood alone. */
static int set_field(json_t *object, const Field *field, const char *name, const char *value) {
        const char *const *key;
        json_int_t number;
        bool on = true;

        while (field->name && strcasecmp(field->name, name) != 0)
                field++;
        if (!field->name || (!value && field->kind != FIELD_SWITCH))
                return -EINVAL;
        for (key = field->path; key[1]; key++)
                object = containers_member(object, *key, json_object);
        if (!value)
                return json_object_set_new(object, *key, json_true());
        switch (field->kind) {
        case FIELD_SWITCH:
                return str_parse_bool(slice_from(value), &on) < 0 ? -EINVAL
                                                                  : json_object_set_new(object, *key, json_boolean(on));
        case FIELD_SIZE:
                return containers_parse_number(slice_from(value), true, &number) < 0
                               ? -EINVAL
                               : json_object_set_new(object, *key, json_integer(number));
        case FIELD_OCTAL:
                return value[strspn(value, "01234567")]
                               ? -EINVAL
                               : json_object_set_new(object, *key, json_integer(strtol(value, NULL, 8)));
        case FIELD_PAIR:
                return containers_add_pair(containers_member(object, *key, json_object), value);
        case FIELD_LIST:
                return json_array_append_new(containers_member(object, *key, json_array), json_string(value));
        case FIELD_TEXT:
        default:
                return json_object_set_new(object, *key, json_string(value));
        }
}

/* A field with commas in it stands in double quotes. */
static int parse_fields(const char *flag, const char *text, const Field *fields, json_t *object, Error *error) {
        _cleanup_free_ char *copy = strdup(text);
        char *rest = copy;

        while (rest && *rest) {
                const bool quoted = *rest == '"';
                char *value, *name;

                rest += quoted;
                value = strsep(&rest, quoted ? "\"" : ",");
                if (quoted && rest && *rest == ',')
                        rest++;
                name = strsep(&value, "=");
                if (set_field(object, fields, name, value) < 0)
                        return error_set(error, -EINVAL,
                                         "--%s \"%s\": the field \"%s\" is unknown or has a wrong value", flag, text,
                                         name);
        }
        return copy ? 0 : -ENOMEM;
}

int containers_secret_parse(const char *text, json_t *secret, Error *error) {
        static const Field fields[] = {
                {"id", FIELD_TEXT, {"id"}},      {"type", FIELD_TEXT, {"type"}}, {"src", FIELD_TEXT, {"src"}},
                {"source", FIELD_TEXT, {"src"}}, {"env", FIELD_TEXT, {"env"}},   {0},
        };

        return parse_fields("secret", text, fields, secret, error);
}

/* The API has one switch for each word of bind-recursive. */
static int translate_recursive(json_t *options, const char *text, Error *error) {
        static const char *const switches[] = {NULL, "NonRecursive", "ReadOnlyNonRecursive", "ReadOnlyForceRecursive"};
        const char *word = json_string_value(json_object_get(options, "Recursive")) ?: "enabled";
        const int which = slice_find_word(slice_from("enabled,disabled,writable,readonly"), ',', slice_from(word));

        if (which < 0)
                return error_set(error, -EINVAL,
                                 "--mount \"%s\": bind-recursive must be enabled, disabled, writable or readonly",
                                 text);
        (void)json_object_del(options, "Recursive");
        return switches[which] ? json_object_set_new(options, switches[which], json_true()) : 0;
}

int containers_mounts_build(const ContainersSpec *spec, json_t *host, Error *error) {
        _cleanup_free_ char *here = realpath(".", NULL);

        for (size_t i = 0; i < spec->mounts.length; i++) {
                json_auto_t *mount = json_pack("{s:s}", "Type", "volume");
                int r = parse_fields("mount", spec->mounts.items[i], mount_fields, mount, error);
                const char *source = json_string_value(json_object_get(mount, "Source"));

                if (r < 0)
                        return r;
                r = translate_recursive(json_object_get(mount, "BindOptions"), spec->mounts.items[i], error);
                if (r < 0)
                        return r;
                if (here && source && source[0] == '.')
                        (void)json_object_set_new(mount, "Source", json_sprintf("%s/%s", here, source));
                if (json_array_append(containers_member(host, "Mounts", json_array), mount) < 0)
                        return -ENOMEM;
        }
        return 0;
}

json_t *containers_endpoint_build(const ContainersSpec *spec) {
        const char *const single[][2] = {{"ip", spec->address}, {"ip6", spec->address6}, {"mac-address", spec->mac}};
        json_t *endpoint = json_object();

        for (size_t i = 0; i < ARRAY_SIZE(single); i++)
                if (single[i][1])
                        (void)set_field(endpoint, network_fields, single[i][0], single[i][1]);
        for (size_t i = 0; i < spec->aliases.length; i++)
                (void)set_field(endpoint, network_fields, "alias", spec->aliases.items[i]);
        for (size_t i = 0; i < spec->link_local.length; i++)
                (void)set_field(endpoint, network_fields, "link-local-ip", spec->link_local.items[i]);
        return endpoint;
}

static bool is_exclusive(const char *name) {
        return str_equals(name, "host") || str_equals(name, "none") || str_starts_with(name, "container:");
}

static bool is_user_defined(const char *name) {
        return !is_exclusive(name) && !str_equals(name, "default") && !str_equals(name, "bridge");
}

int containers_networks_build(const ContainersSpec *spec, json_t *root, json_t *host, Error *error) {
        const size_t count = max_of(spec->networks.length, (size_t)1);
        size_t first = 0;

        for (size_t i = 0; i < spec->networks.length; i++)
                if (is_exclusive(spec->networks.items[i]))
                        first = count - 1; /* they cannot be combined: the last one counts */
        for (size_t i = first; i < count; i++) {
                const char *text = spec->networks.length > 0 ? spec->networks.items[i] : "default";
                json_auto_t *endpoint = i == first ? containers_endpoint_build(spec) : json_object(), *name = NULL;
                int r = strchr(text, '=') ? parse_fields("network", text, network_fields, endpoint, error)
                                          : set_field(endpoint, network_fields, "name", text);

                name = json_incref(json_object_get(endpoint, "Name"));
                if (r < 0 || !name)
                        return r < 0 ? r : error_set(error, -EINVAL, "--network \"%s\" needs the field name", text);
                (void)json_object_del(endpoint, "Name");
                if (i == first)
                        (void)json_object_set(host, "NetworkMode", name);
                if (i == first && spec->links.length > 0 && is_user_defined(json_string_value(name)))
                        (void)json_object_set(endpoint, "Links", json_object_get(host, "Links"));
                if (i > first || json_object_size(endpoint) > 0)
                        (void)json_object_set(
                                containers_member(containers_member(root, "NetworkingConfig", json_object),
                                                  "EndpointsConfig", json_object),
                                json_string_value(name), endpoint);
        }
        return 0;
}
