/* Short forms become long ones, and paths absolute. A value of an unexpected kind passes, for shape.c to refuse. */
#include <ctype.h>
#include <inttypes.h>

#include "app/compose/loader.h"
#include "base/json.h"
#include "containers/dockerfile/path.h"

static json_t *wrap(Loader *l, const char *key, json_t *value) {
        return json_is_string(value) ? model_put(l, model_new(l, value, json_object()), key, value) : value;
}

static json_t *list_of(Loader *l, json_t *item) {
        return model_append(l, model_new(l, item, json_array()), item);
}

/* An empty text is left out. */
static json_t *put_text(Loader *l, json_t *object, const char *key, Slice text) {
        return text.length > 0 ? model_put(l, object, key, model_text(l, object, text)) : object;
}

static bool is_drive(const char *text) {
        return isalpha((unsigned char)text[0]) && text[1] == ':';
}

json_t *form_path(Loader *l, json_t *value) {
        const char *path = json_as_text(value), *home = json_text(l->variables, "HOME");
        const bool in_home = path[0] == '~';
        _cleanup_free_ char *whole = NULL;

        if (!path[0] || path[0] == '/' || (is_drive(path) && path[2] && strchr("/\\", path[2])) ||
            str_starts_with(path, "\\\\"))
                return value;
        if (path[0] == '~' && home[0] != '/')
                return loader_fail(l, value, "this path begins with \"~\", but HOME is not set");
        whole = path[0] == '~' ? path_resolve(home, path + 1 + strspn(path + 1, "/"))
                               : path_resolve(l->directory, path);
        loader_check(l, whole ? 0 : -ENOMEM);
        value = model_text(l, value, slice_from(whole ?: ""));
        model_place(l, value)->relative = true;
        model_place(l, value)->in_home = in_home;
        return value;
}

json_t *form_context(Loader *l, json_t *value) {
        const char *text = json_as_text(value);

        if (strstr(text, "://") || text_after(text, "service:") || text_after(text, "github.com/") ||
            text_after(text, "git@"))
                return value;
        return form_path(l, value);
}

json_t *form_build(Loader *l, json_t *value) {
        return wrap(l, "context", value);
}

json_t *form_extends(Loader *l, json_t *value) {
        return wrap(l, "service", value);
}

json_t *form_file(Loader *l, json_t *value) {
        return wrap(l, "path", value);
}

json_t *form_source(Loader *l, json_t *value) {
        return wrap(l, "source", value);
}

json_t *form_test(Loader *l, json_t *value) {
        return json_is_string(value) ? model_append(l, list_of(l, model_printf(l, value, "CMD-SHELL")), value) : value;
}

json_t *form_gpus(Loader *l, json_t *value) {
        return str_equals(json_as_text(value), "all") ? list_of(l, wrap(l, "count", value)) : value;
}

json_t *form_count(Loader *l, json_t *value) {
        return strcasecmp(json_as_text(value), "all") == 0 ? model_printf(l, value, "-1") : value;
}

/* Empty entries are left out, so that a variable may be unset. */
json_t *form_dns(Loader *l, json_t *value) {
        return json_is_string(value) && !json_as_text(value)[0] ? model_new(l, value, json_array()) : value;
}

/* The model has a list of ID or ID=PATH. */
json_t *form_ssh(Loader *l, json_t *value) {
        json_t *list = json_is_object(value) ? model_new(l, value, json_array()) : value, *path;
        const char *id;

        json_object_foreach (value, id, path)
                model_append(l, list,
                             model_printf(l, path, "%s%s%s", id, json_as_text(path)[0] ? "=" : "", json_as_text(path)));
        return list;
}

json_t *form_names(Loader *l, json_t *value) {
        json_t *names = json_is_array(value) ? model_new(l, value, json_object()) : value, *item;
        size_t i;

        json_array_foreach (value, i, item) {
                if (!json_as_text(item)[0] || json_object_get(names, json_as_text(item)))
                        return loader_fail(l, item, "this list must have names, and each of them once");
                model_put(l, names, json_as_text(item), model_null(l, item));
        }
        return names;
}

json_t *form_depends_on(Loader *l, json_t *value) {
        json_t *names = form_names(l, value), *item;
        const char *name;

        if (names == value)
                return value;
        json_object_foreach (names, name, item) {
                json_t *need = wrap(l, "condition", model_printf(l, item, "service_started"));

                model_put(l, names, name, put_text(l, need, "required", slice_from("true")));
        }
        return names;
}

json_t *form_device(Loader *l, json_t *value) {
        Slice rest = slice_from(json_as_text(value)), source, target = {0}, permissions = slice_from("rwm");
        json_t *device;

        if (!json_is_string(value))
                return value;
        (void)slice_split(&rest, ':', &source);
        if (rest.data)
                (void)slice_split(&rest, ':', &target);
        if (rest.data)
                (void)slice_split(&rest, ':', &permissions);
        if (rest.data)
                return loader_fail(l, value, "a device must be SOURCE[:TARGET[:PERMISSIONS]]");
        device =
                put_text(l, wrap(l, "source", model_text(l, value, source)), "target", target.length ? target : source);
        return put_text(l, device, "permissions", permissions);
}

static void add_host(Loader *l, json_t *list, const json_t *from, Slice host, Slice address) {
        if (host.length == 0 || memchr(host.data, ':', host.length) || !json_is_string(from))
                loader_fail(l, from, "an extra host must be NAME=ADDRESS");
        if (address.length > 2 && address.data[0] == '[' && address.data[address.length - 1] == ']')
                address = (Slice){address.data + 1, address.length - 2};
        model_append(
                l, list,
                model_printf(l, from, "%.*s=%.*s", (int)host.length, host.data, (int)address.length, address.data));
}

json_t *form_hosts(Loader *l, json_t *value) {
        json_t *list = model_new(l, value, json_array()), *item, *one;
        const char *host;
        size_t i;

        json_object_foreach (value, host, item) {
                json_t *addresses = json_is_array(item) ? item : list_of(l, item);

                json_array_foreach (addresses, i, one)
                        add_host(l, list, one, slice_from(host), slice_from(json_as_text(one)));
        }
        json_array_foreach (value, i, item) {
                Slice rest = slice_from(json_as_text(item)), name, address;

                (void)slice_split(&rest, strchr(rest.data, '=') ? '=' : ':', &name);
                if (!rest.data)
                        return loader_fail(l, item, "an extra host must be NAME=ADDRESS");
                while (l->r == 0 && slice_split(&rest, ',', &address))
                        add_host(l, list, item, name, address);
        }
        return json_is_string(value) ? value : list;
}

/* The older form is "external: {name: NAME}". */
json_t *form_resource(Loader *l, json_t *value) {
        json_t *external = json_object_get(value, "external"), *name = json_object_get(external, "name");

        if (!json_is_object(external))
                return value;
        if (json_object_size(external) > (name != NULL))
                return loader_fail(l, external, "external must be true or false");
        if (name && json_object_get(value, "name") && !str_equals(json_text(value, "name"), json_as_text(name)))
                return loader_fail(l, name, "name and external.name differ: write only name, and \"external: true\"");
        if (name)
                model_put(l, value, "name", name);
        return model_put(l, value, "external", model_printf(l, external, "true"));
}

/* Cuts what follows the last colon off the end of `text`. */
static Slice cut_last(Slice *text) {
        const char *colon = memrchr(text->data, ':', text->length), *start = colon ? colon + 1 : text->data;
        const Slice last = {start, text->length - (size_t)(start - text->data)};

        text->length = colon ? (size_t)(colon - text->data) : 0;
        return last;
}

json_t *form_port(Loader *l, json_t *value) {
        Slice address = slice_from(json_as_text(value)), protocol = cut_last(&address), published = cut_last(&address),
              target;
        uint64_t first, last, host_first = 0, host_last = 0;
        json_t *ports, *targets, *item;
        char lower[sizeof("sctp")] = "tcp";
        size_t i;

        if (!json_is_string(value))
                return value;
        (void)slice_split(&protocol, '/', &target);
        for (i = 0; i < protocol.length && i + 1 < sizeof(lower); i++) {
                lower[i] = (char)tolower((unsigned char)protocol.data[i]);
                lower[i + 1] = '\0';
        }
        if (address.length > 2 && address.data[0] == '[' && address.data[address.length - 1] == ']')
                address = (Slice){address.data + 1, address.length - 2};
        if (value_parse_ports(target, &first, &last) < 0 || protocol.length >= sizeof(lower) ||
            !is_one_of(lower, "tcp udp sctp") ||
            (published.length > 0 && value_parse_ports(published, &host_first, &host_last) < 0))
                return loader_fail(l, value,
                                   "a port must be [[ADDRESS:]PUBLISHED:]TARGET[/tcp|udp|sctp], with numbers "
                                   "or ranges up to 65535");
        if (published.length > 0 && first != last && last - first != host_last - host_first)
                return loader_fail(l, value, "the two ranges of ports differ in length");

        /* Compose sorts a range as text. */
        targets = model_new(l, value, json_array());
        for (uint64_t port = first; port <= last && l->r == 0; port++)
                model_append(l, targets, model_printf(l, value, "%" PRIu64, port));
        loader_check(l, value_sort(targets));
        ports = model_new(l, value, json_array());
        json_array_foreach (targets, i, item) {
                const uint64_t host = host_first + strtoull(json_as_text(item), NULL, 10) - first;
                json_t *port = put_text(l, wrap(l, "target", item), "protocol", slice_from(lower));

                if (first == last && host_first != host_last)
                        model_put(l, port, "published",
                                  model_printf(l, value, "%" PRIu64 "-%" PRIu64, host, host_last));
                else if (published.length > 0)
                        model_put(l, port, "published", model_printf(l, value, "%" PRIu64, host));
                model_append(l, ports, put_text(l, port, "host_ip", address));
        }
        return ports;
}

static void take_volume_options(Loader *l, json_t *volume, Slice options) {
        Slice option;

        while (l->r == 0 && options.data && slice_split(&options, ',', &option)) {
                json_t *node = model_text(l, volume, option);
                const char *word = json_as_text(node);

                if (is_one_of(word, "ro rw"))
                        put_text(l, volume, "read_only", slice_from(word[1] == 'o' ? "true" : "false"));
                else if (str_equals(word, "nocopy"))
                        put_text(l, model_member(l, volume, "volume"), "nocopy", slice_from("true"));
                else if (is_one_of(word, "z Z"))
                        model_put(l, model_member(l, volume, "bind"), "selinux", node);
                else if (is_one_of(word, "private rprivate shared rshared slave rslave"))
                        model_put(l, model_member(l, volume, "bind"), "propagation", node);
                else if (!is_one_of(word, "cached delegated consistent")) /* hints for Docker Desktop */
                        loader_warn(l, node, "the mount option \"%s\" is unknown, and has no effect",
                                    model_shown(l->project, node));
        }
}

static json_t *split_volume(Loader *l, const json_t *value) {
        json_t *volume = model_new(l, value, json_object());
        const char *text = json_as_text(value), *at = text;
        Slice parts[3] = {0};
        size_t n = 0;
        bool bind;

        /* A colon behind a single letter belongs to a drive of Windows. */
        do {
                const char *end = strchrnul(at + (is_drive(at) ? 2 : 0), ':');

                if (end == at || n == ARRAY_SIZE(parts))
                        return loader_fail(l, value,
                                           "a volume must be [SOURCE:]TARGET[:OPTIONS], without empty parts%s",
                                           model_place(l, value)->substituted ? ": is a variable not set?" : "");
                parts[n++] = (Slice){at, (size_t)(end - at)};
                at = end;
        } while (*at++);
        bind = n > 1 && (strchr("./~", text[0]) || is_drive(text) || str_starts_with(text, "\\\\"));
        put_text(l, volume, "type", slice_from(bind ? "bind" : "volume"));
        if (n > 1)
                put_text(l, volume, "source", parts[0]);
        put_text(l, volume, "target", parts[n > 1]);
        take_volume_options(l, volume, parts[2]);
        if (strlen(text) > 2)
                (void)model_member(l, volume, bind ? "bind" : "volume");
        return volume;
}

json_t *form_volume(Loader *l, json_t *value) {
        json_t *volume = json_is_string(value) ? split_volume(l, value) : value;
        json_t *source = json_object_get(volume, "source"), *target = json_object_get(volume, "target");

        if (json_as_text(target)[0] == '/') {
                _cleanup_free_ char *clean = path_resolve("/", json_as_text(target));

                loader_check(l, clean ? 0 : -ENOMEM);
                model_put(l, volume, "target", model_text(l, target, slice_from(clean ?: "")));
        }
        if (!str_equals(json_text(volume, "type"), "bind"))
                return volume;
        if (!json_as_text(source)[0])
                return loader_fail(l, volume, "a volume of type bind needs a source");
        return model_put(l, volume, "source", form_path(l, source));
}

void identify_text(const json_t *item, Buffer *identity) {
        (void)buffer_append_string(identity, json_as_text(item));
}

void identify_name(const json_t *item, Buffer *identity) {
        (void)buffer_append(identity, json_as_text(item), strcspn(json_as_text(item), "="));
}

void identify_path(const json_t *item, Buffer *identity) {
        identify_text(json_object_get(item, "path"), identity);
}

void identify_port(const json_t *item, Buffer *identity) {
        (void)buffer_printf(identity, "%s %s %s %s", json_string_value(json_object_get(item, "host_ip")) ?: "0.0.0.0",
                            json_text(item, "published"), json_text(item, "target"),
                            json_string_value(json_object_get(item, "protocol")) ?: "tcp");
}

void identify_target(const json_t *item, Buffer *identity) {
        const json_t *target = json_object_get(item, "target");

        (void)buffer_printf(identity, "%s%s", target ? "" : "/",
                            json_as_text(target ?: json_object_get(item, "source")));
}

void identify_secret(const json_t *item, Buffer *identity) {
        if (!json_object_get(item, "target"))
                (void)buffer_append_string(identity, "/run/secrets");
        identify_target(item, identity);
}
