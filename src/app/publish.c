/* Reads what is to be published from the file and from the options, and gives each service its names. */
#include "app/publish.h"

#include <errno.h>

#include "app/internal.h"
#include "base/json.h"
#include "fleet/unit/network-keys.h"
#include "fleet/unit/port.h"

#define EXAMPLE "web:8000=shop.example.org"

enum { HTTP_PORT = 80, HTTPS_PORT = 443 };

/* ---- one entry ---- */

static int read_name(const char *text, char **ret, Error *error) {
        _cleanup_free_ char *host = NULL, *path = NULL;
        const int r = unit_publish_parse(text, &host, &path, error);

        if (r < 0)
                return r;
        *ret = str_printf("%s%s", host, str_equals(path, "/") ? "" : path);
        return *ret ? 0 : -ENOMEM;
}

static int put_target(const char *name, const char *target, json_t *targets, Error *error) {
        const char *earlier = json_string_value(json_object_get(targets, name));

        if (earlier && !str_equals(earlier, target))
                return error_set(error, -EINVAL, "%s is given twice. A name leads to one port of one service", name);
        return json_object_set_new(targets, name, json_string(target)) < 0 ? -ENOMEM : 0;
}

/* `own` is the service in which the entry stands, which it then need not name; or NULL. */
static int read_entry(const char *text, const char *own, json_t *targets, Error *error) {
        const char *equals = strchr(text, '='), *colon = equals ? memrchr(text, ':', (size_t)(equals - text)) : NULL;
        const Slice service = colon ? (Slice){text, (size_t)(colon - text)} : slice_from(own ?: "");
        const char *digits = colon ? colon + 1 : text;
        _cleanup_free_ char *name = NULL, *target = NULL;
        uint64_t port = 0;
        int r;

        if (!equals || service.length == 0 || strspn(service.data, APP_PLAIN_CHARACTERS) < service.length ||
            str_parse_u64((Slice){digits, (size_t)(equals - digits)}, UINT16_MAX, &port) < 0 || port == 0)
                return error_set(error, -EINVAL, "expected %s=HOST[/PATH] with the container's port, such as %s",
                                 own ? "PORT" : "SERVICE:PORT", own ? strchr(EXAMPLE, ':') + 1 : EXAMPLE);
        if (own && !slice_equals(service, slice_from(own)))
                return error_set(error, -EINVAL, "it names another service. Move it there, or to the top of the file");
        r = read_name(equals + 1, &name, error);
        if (r < 0)
                return r;
        target = str_printf("%.*s:%u", (int)service.length, service.data, (unsigned)port);
        return target ? put_target(name, target, targets, error) : -ENOMEM;
}

int app_publish_read_option(const char *text, bool takes_back, json_t *given, Error *error) {
        _cleanup_free_ char *name = NULL;
        const char *equals = text + strcspn(text, "=/"); /* --unpublish also takes what --publish was given */
        const int r = takes_back ? read_name(*equals == '=' ? equals + 1 : text, &name, error)
                                           ?: put_target(name, "", given, error)
                                 : read_entry(text, NULL, given, error);

        return r == -EINVAL ? error_prefix(error, r, "--%spublish \"%.100s\"", takes_back ? "un" : "", text) : r;
}

static Slice service_of(const char *target) {
        return (Slice){target, strcspn(target, ":")};
}

/* One whose profile is not selected counts, too. */
static bool has_service(const ComposeProject *project, const char *target) {
        const Slice service = service_of(target);

        for (size_t i = 0; i < project->disabled.length; i++)
                if (slice_equals(service, slice_from(project->disabled.items[i])))
                        return true;
        return json_object_getn(json_object_get(project->model, "services"), service.data, service.length);
}

/* ---- the file ---- */

static int read_key(const ComposeProject *project, const json_t *node, const char *service, json_t *targets,
                    Error *error) {
        const json_t *own = json_object_get(node, "x-faering"), *value = json_object_get(own, "publish");

        for (size_t i = 0; value && i < (json_is_array(value) ? json_array_size(value) : 1); i++) {
                const char *text = json_as_text(json_is_array(value) ? json_array_get(value, i) : value);
                Error why = ERROR_NONE;
                const int r = read_entry(text, service, targets, &why);

                if (r == -EINVAL)
                        return compose_refuse(project, own, "publish", error, "publish: %s", why.text);
                if (r < 0)
                        return r;
                if (!service && !has_service(project, text))
                        return compose_refuse(project, own, "publish", error, "publish: there is no service \"%.*s\"",
                                              (int)service_of(text).length, text);
        }
        return 0;
}

static int read_file(const ComposeProject *project, json_t *targets, Error *error) {
        const json_t *service;
        const char *name;

        json_object_foreach (json_object_get(project->model, "services"), name, service) {
                const int r = read_key(project, service, name, targets, error);

                if (r < 0)
                        return r;
        }
        return read_key(project, project->model, NULL, targets, error);
}

/* ---- the options ---- */

static void forget_option(AppOptions *options, const char *name) {
        pairs_remove(&options->publish_instead, name);
        pairs_remove(&options->publish, name);
}

static int forget_outdated(ComposeProject *project, const json_t *written, const json_t *given, AppOptions *options) {
        for (size_t i = options->publish.keys.length; i-- > 0;) {
                const char *name = options->publish.keys.items[i], *target = options->publish.values.items[i];
                const bool is_gone = *target && !has_service(project, target);

                if (is_gone && !json_object_get(given, name) &&
                    string_list_take(&project->warnings,
                                     str_printf("%s is no longer published, since the service %.*s is gone", name,
                                                (int)service_of(target).length, target)) < 0)
                        return -ENOMEM;
                if (is_gone || !str_equals(pairs_get(&options->publish_instead, name), json_text(written, name)))
                        forget_option(options, name);
        }
        return 0;
}

static int note_option(const ComposeProject *project, const char *name, const char *target, const char *written,
                       AppOptions *options, Error *error) {
        if (*target && !has_service(project, target))
                return error_set(error, -EINVAL, "--publish: %s has no service \"%.*s\"", project->name,
                                 (int)service_of(target).length, target);
        if (!*target && !*written && !pairs_has(&options->publish, name))
                return error_set(error, -EINVAL, "--unpublish: %s does not publish %s", project->name, name);
        if (str_equals(target, written)) {
                forget_option(options, name);
                return 0;
        }
        return pairs_set(&options->publish_instead, name, written) < 0 ? -ENOMEM
                                                                       : pairs_set(&options->publish, name, target);
}

int app_publish_remember(ComposeProject *project, const json_t *given, AppOptions *options, Error *error) {
        json_auto_t *written = json_object();
        const json_t *target;
        const char *name;
        int r = read_file(project, written, error);

        if (r < 0)
                return r;
        json_object_foreach ((json_t *)given, name, target) {
                r = note_option(project, name, json_string_value(target), json_text(written, name), options, error);
                if (r < 0)
                        return r;
        }
        return forget_outdated(project, written, given, options);
}

/* ---- the draft ---- */

int app_read_published(const AppInput *input, json_t *targets, Error *error) {
        const Pairs *options = input->known.publish;
        const int r = read_file(input->project, targets, error);

        if (r < 0)
                return r;
        for (size_t i = 0; options && i < options->keys.length; i++)
                if (json_object_set_new(targets, options->keys.items[i], json_string(options->values.items[i])) < 0)
                        return -ENOMEM;
        return 0;
}

bool app_is_port_replaced(const Service *record, const char *published, const char *protocol) {
        return record->publish.keys.length > 0 && (str_equals(published, "80") || str_equals(published, "443")) &&
               (!*protocol || str_equals(protocol, "tcp"));
}

static int drop_replaced_ports(Drafting *service, json_t *bindings) {
        const char *port;
        json_t *list;
        void *next;

        json_object_foreach_safe(bindings, next, port, list) {
                for (size_t i = json_array_size(list); i-- > 0;) {
                        const char *published = json_text(json_array_get(list, i), "HostPort");

                        if (!app_is_port_replaced(service->record, published, strchr(port, '/') + 1))
                                continue;
                        if (list_add_once(&service->record->replaced, published) < 0)
                                return -ENOMEM;
                        (void)json_array_remove(list, i);
                }
                if (json_array_size(list) == 0)
                        (void)json_object_del(bindings, port);
        }
        return 0;
}

static int check_reachable(Drafting *service, const json_t *body, Error *error) {
        const char *mode = json_text(json_object_get(body, "HostConfig"), "NetworkMode");

        if (service->record->kind != SERVICE_LASTING)
                return compose_refuse(service->project, service->model, NULL, error,
                                      "%s cannot be published, since it is meant to end", service->name);
        if (str_starts_with(mode, "container:"))
                return compose_refuse(
                        service->project, service->model, "network_mode", error,
                        "%s has no address of its own. Publish the port at the service whose network it shares",
                        service->name);
        if (str_equals(mode, "none") || str_equals(mode, "disabled"))
                return compose_refuse(service->project, service->model, "network_mode", error,
                                      "%s cannot be published, since it has no network", service->name);
        if (service->record->publish.keys.length > UNIT_PUBLISHED_MAX)
                return compose_refuse(service->project, service->model, NULL, error, "a service can publish %d names",
                                      UNIT_PUBLISHED_MAX);
        return 0;
}

/* The names are sorted, so that their order in the file and in the head does not change the unit. */
/* "8080:80" gives the machine the port 8080, and the entrance connects to the container. */
static int warn_of_machine_port(Drafting *service, const char *port) {
        const json_t *entry, *mistaken = NULL;
        size_t i;

        json_array_foreach (json_object_get(service->model, "ports"), i, entry) {
                if (json_int(entry, "target") == strtol(port, NULL, 10))
                        return 0;
                if (str_equals(json_text(entry, "published"), port))
                        mistaken = entry;
        }
        if (!mistaken)
                return 0;
        return compose_warn(service->project, mistaken, NULL,
                            "the published port %s is that of the machine, but the entrance connects to the container. "
                            "Did you mean %s:%lld?",
                            port, service->name, (long long)json_int(mistaken, "target"));
}

int app_draft_published(Drafting *service, json_t *body, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        const json_t *target;
        const char *name;

        json_object_foreach ((json_t *)service->published, name, target)
                if (slice_equals(service_of(json_string_value(target)), slice_from(service->name)) &&
                    string_list_add(&names, name) < 0)
                        return -ENOMEM;
        if (names.length == 0)
                return 0;
        string_list_sort(&names);
        for (size_t i = 0; i < names.length; i++) {
                const char *port = json_text(service->published, names.items[i]) + strlen(service->name) + 1;

                if (pairs_set(&service->record->publish, names.items[i], port) < 0 ||
                    warn_of_machine_port(service, port) < 0)
                        return -ENOMEM;
        }
        return check_reachable(service, body, error)
                       ?: drop_replaced_ports(service,
                                              json_object_get(json_object_get(body, "HostConfig"), "PortBindings"));
}

/* ---- a version ---- */

int app_publish_list(const Version *version, Pairs *names) {
        version_foreach (version, service)
                for (size_t i = 0; i < service->publish.keys.length; i++)
                        if (pairs_set(names, service->publish.keys.items[i], service->name) < 0)
                                return -ENOMEM;
        return 0;
}

const char *app_port_of_entrance(const Service *service) {
        static const UnitPort taken[] = {{.first = HTTP_PORT, .last = HTTP_PORT, .protocol = PORT_TCP},
                                         {.first = HTTPS_PORT, .last = HTTPS_PORT, .protocol = PORT_TCP}};
        const StringList *ports = &service->ports;
        UnitPort port;

        for (size_t i = 0; i < ports->length; i++)
                if (unit_port_parse(ports->items[i], &port, NULL) == 0 &&
                    (unit_ports_collide(&port, &taken[0]) || unit_ports_collide(&port, &taken[1])))
                        return ports->items[i];
        return NULL;
}

/* ---- labels for Traefik ---- */

/* Traefik takes the port of its label, or else the container's only one. 0: only the image may know it. */
static unsigned guess_port(const json_t *service) {
        const json_t *value;
        const char *label;

        json_object_foreach (json_object_get(service, "labels"), label, value)
                if (str_starts_with(label, "traefik.http.services.") &&
                    str_ends_with(label, ".loadbalancer.server.port"))
                        return (uint16_t)strtoul(json_as_text(value), NULL, 10);
        return (uint16_t)(strtoul(json_item(json_object_get(service, "expose"), 0), NULL, 10)
                                  ?: (unsigned long)json_int(json_array_get(json_object_get(service, "ports"), 0),
                                                             "target"));
}

/* The first argument of the rule's next call of that matcher, as in Host(`a.example`). Advances *at; NULL at the end. */
static char *next_argument(const char **at, const char *matcher) {
        const char *call = strstr(*at, matcher), *quote = call ? call + strlen(matcher) : NULL;
        const char *end = quote && (*quote == '`' || *quote == '"') ? strchr(quote + 1, *quote) : NULL;

        if (!end)
                return NULL;
        *at = end;
        return slice_dup((Slice){quote + 1, (size_t)(end - quote - 1)});
}

static int suggest_rule(const char *service, unsigned port, const char *rule, json_t *arguments) {
        _cleanup_free_ char *path = next_argument(&(const char *){rule}, "PathPrefix(");

        for (;;) {
                _cleanup_free_ char *host = next_argument(&rule, "Host("), *text = NULL, *name = NULL, *argument = NULL;

                if (!host)
                        return 0;
                text = str_printf("%s%s", host, path ?: "");
                if (!text || read_name(text, &name, NULL) < 0)
                        continue;
                argument = str_printf("%s:%.0u%s=%s", service, port, port > 0 ? "" : "PORT", name);
                if (!argument || app_list_add(arguments, argument) < 0)
                        return -ENOMEM;
        }
}

int app_publish_suggest(const char *name, const json_t *service, json_t *arguments) {
        const json_t *labels = json_object_get(service, "labels"), *value;
        const char *label;

        if (str_equals(json_text(labels, "traefik.enable"), "false"))
                return 0;
        json_object_foreach ((json_t *)labels, label, value)
                if (str_starts_with(label, "traefik.http.routers.") && str_ends_with(label, ".rule") &&
                    suggest_rule(name, guess_port(service), json_as_text(value), arguments) < 0)
                        return -ENOMEM;
        return 0;
}
