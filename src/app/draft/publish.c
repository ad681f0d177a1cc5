/* Reads what is to be published from the file and from the options, and gives each service its names. */
#include "app/draft/publish.h"

#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "fleet/unit/network-keys.h"
#include "fleet/unit/port.h"

#define EXAMPLE "web:8000=shop.example.org"

/* Begins the target of a redirect, and no service's name. */
enum { REDIRECT_MARK = '>' };

/* ---- one entry ---- */

int app_publish_read_name(const char *text, char **ret, Error *error) {
        _cleanup_free_ char *word = strndup(text, strcspn(text, " ")), *host = NULL, *path = NULL;
        const int r = word ? unit_publish_parse(word, &host, &path, error) : -ENOMEM;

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

/* Appends the options in `words` in their fixed order. The unit's reader judges them, so that fleet will agree. */
static int read_options(const char *name, const char *words, Buffer *to, Error *error) {
        _cleanup_(unit_networking_deinit) UnitNetworking read = {0};
        _cleanup_free_ char *line = str_printf("%s 1 %s", name, words);
        const int r = line ? unit_networking_add_published(&read, line, error) : -ENOMEM;

        if (r < 0)
                return r;
        unit_publish_write_options(&read.published[0], to);
        return buffer_failed(to);
}

/* `own` is the service in which the entry stands, which it then need not name; or NULL. */
static int read_entry(const char *text, const char *own, json_t *targets, Error *error) {
        const char *equals = strchr(text, '='), *colon = equals ? memrchr(text, ':', (size_t)(equals - text)) : NULL;
        const Slice service = colon ? (Slice){text, (size_t)(colon - text)} : slice_from(own ?: "");
        const char *digits = colon ? colon + 1 : text;
        _cleanup_free_ char *name = NULL;
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        uint64_t port = 0;
        int r;

        if (!equals || service.length == 0 || strspn(service.data, APP_PLAIN_CHARACTERS) < service.length ||
            str_parse_u64((Slice){digits, (size_t)(equals - digits)}, UINT16_MAX, &port) < 0 || port == 0)
                return error_set(error, -EINVAL, "expected %s=HOST[/PATH] with the container's port, such as %s",
                                 own ? "PORT" : "SERVICE:PORT", own ? strchr(EXAMPLE, ':') + 1 : EXAMPLE);
        if (own && !slice_equals(service, slice_from(own)))
                return error_set(error, -EINVAL, "it names another service. Move it there, or to the top of the file");
        r = app_publish_read_name(equals + 1, &name, error);
        if (r < 0)
                return r;
        (void)buffer_printf(&target, "%.*s:%u", (int)service.length, service.data, (unsigned)port);
        r = read_options(name, equals + strcspn(equals, " "), &target, error);
        return r < 0 ? r : put_target(name, text_of(&target), targets, error);
}

static int read_redirect(const char *text, json_t *targets, Error *error) {
        _cleanup_(unit_networking_deinit) UnitNetworking read = {0};
        _cleanup_free_ char *line = strdup(text), *target = NULL;
        const size_t length = strcspn(text, "=");
        int r;

        if (!line)
                return -ENOMEM;
        if (length == 0 || !text[length] || !text[length + 1] || strchr(text, ' '))
                return error_set(error, -EINVAL, "expected HOST=TARGET, such as www.example.org=example.org");
        line[length] = ' ';
        r = unit_networking_add_redirect(&read, line, error);
        if (r < 0)
                return r;
        target = str_printf("%c%s", REDIRECT_MARK, read.published[0].redirect);
        return target ? put_target(read.published[0].host, target, targets, error) : -ENOMEM;
}

/* --unpublish also takes what --publish or --redirect was given. Only the first has a port before its "=". */
static int read_withdrawal(const char *text, json_t *targets, Error *error) {
        const size_t length = strcspn(text, "=/");
        const bool has_equals = text[length] == '=';
        const bool has_port = memchr(text, ':', length) || strspn(text, "0123456789") == length;
        _cleanup_free_ char *name = NULL, *first = strndup(text, has_equals ? length : strlen(text));
        int r;

        if (!first)
                return -ENOMEM;
        r = app_publish_read_name(has_equals && has_port ? text + length + 1 : first, &name, error);
        return r < 0 ? r : put_target(name, "", targets, error);
}

int app_publish_read_option(PublishWish wish, const char *text, json_t *given, Error *error) {
        static const char *const names[] = {
                [WISH_PUBLISH] = "publish", [WISH_REDIRECT] = "redirect", [WISH_UNPUBLISH] = "unpublish"};
        int r;

        if (wish == WISH_PUBLISH)
                r = read_entry(text, NULL, given, error);
        else if (wish == WISH_REDIRECT)
                r = read_redirect(text, given, error);
        else
                r = read_withdrawal(text, given, error);
        return r == -EINVAL ? error_prefix(error, r, "--%s \"%.100s\"", names[wish], text) : r;
}

bool app_publish_passes_through(const char *words) {
        Slice rest = slice_from(words), word, before;

        while (slice_split(&rest, ' ', &word))
                if (slice_split(&word, '=', &before) && slice_equals(before, slice_from("passthrough")))
                        return true;
        return false;
}

static bool leads_to_service(const char *target) {
        return *target && *target != REDIRECT_MARK;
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

/* The target of the name under which visitors of that host arrive, or "". With only paths, it is that of the first. */
static const char *find_served(const json_t *targets, const char *host) {
        const char *name, *first = NULL, *wildcard = "";
        const json_t *target;

        json_object_foreach ((json_t *)targets, name, target) {
                const Slice own = {name, strcspn(name, "/")};

                if (!*json_as_text(target))
                        continue;
                if (slice_equals(own, slice_from(host)) && (!first || strcmp(name, first) < 0))
                        first = name;
                if (name[0] == '*' && str_equals(name + 1, host + strcspn(host, ".")))
                        wildcard = json_as_text(target);
        }
        return first ? json_text(targets, first) : wildcard;
}

/* ---- the file ---- */

static int read_redirect_key(const ComposeProject *project, const json_t *own, json_t *targets, Error *error) {
        const json_t *value = json_object_get(own, "redirect");

        for (size_t i = 0; value && i < (json_is_array(value) ? json_array_size(value) : 1); i++) {
                Error why = ERROR_NONE;
                const int r = read_redirect(json_as_text(json_is_array(value) ? json_array_get(value, i) : value),
                                            targets, &why);

                if (r < 0)
                        return r == -EINVAL ? compose_refuse(project, own, "redirect", error, "redirect: %s", why.text)
                                            : r;
        }
        return 0;
}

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
        return read_redirect_key(project, own, targets, error);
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
                const bool is_gone = leads_to_service(target) && !has_service(project, target);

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
        if (leads_to_service(target) && !has_service(project, target))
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

static int overlay(const Pairs *options, json_t *targets) {
        for (size_t i = 0; options && i < options->keys.length; i++)
                if (json_object_set_new(targets, options->keys.items[i], json_string(options->values.items[i])) < 0)
                        return -ENOMEM;
        return 0;
}

/* A redirect stands in the unit of the service that it leads to. That may be one whose profile is not selected. */
static int check_redirects(ComposeProject *project, const json_t *targets, Error *error) {
        const json_t *value;
        const char *name;

        json_object_foreach ((json_t *)targets, name, value) {
                const char *target = json_as_text(value);

                if (*target != REDIRECT_MARK || leads_to_service(find_served(targets, target + 1)))
                        continue;
                if (project->disabled.length == 0)
                        return error_set(error, -EINVAL,
                                         "%s redirects to %s, which leads to no service of %s. Publish that name, or "
                                         "add --unpublish %s. \"faering entrance redirect\" can lead to any name",
                                         name, target + 1, project->name, shell_word(name).text);
                if (string_list_take(&project->warnings,
                                     str_printf("the redirect of %s is not deployed, since no selected service has "
                                                "the name %s",
                                                name, target + 1)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The entrance sees no path of a name with passthrough. A unit's reader refuses that only within one service. */
static int check_paths(const json_t *targets, Error *error) {
        const json_t *target;
        const char *name;

        json_object_foreach ((json_t *)targets, name, target) {
                const size_t length = strcspn(name, "/");

                if (name[length] && *json_as_text(target) &&
                    app_publish_passes_through(json_as_text(json_object_getn(targets, name, length))))
                        return error_set(error, -EINVAL,
                                         "%s cannot be published, since %.*s has passthrough, where the entrance sees "
                                         "no path. Add --unpublish %s, and let the service of that name pass it on",
                                         name, (int)length, name, shell_word(name).text);
        }
        return 0;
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
        if (forget_outdated(project, written, given, options) < 0 || overlay(&options->publish, written) < 0)
                return -ENOMEM;
        if (check_paths(written, error) < 0)
                return -EINVAL;
        return check_redirects(project, written, error);
}

/* ---- the draft ---- */

int app_read_published(const AppInput *input, json_t *targets, Error *error) {
        const int r = read_file(input->project, targets, error);

        return r < 0 ? r : overlay(input->known.publish, targets);
}

static bool has_passthrough(const Service *record) {
        for (size_t i = 0; i < record->publish_options.values.length; i++)
                if (app_publish_passes_through(record->publish_options.values.items[i]))
                        return true;
        return false;
}

/* A proxy has 443/udp for HTTP/3. It would get that on one machine only, and no second proxy could run there. */
bool app_is_port_replaced(const Service *record, const char *published, const char *protocol) {
        const bool is_for_names = str_equals(published, "80") || str_equals(published, "443");

        if (str_equals(protocol, "udp"))
                return str_equals(published, "443") && has_passthrough(record);
        if (*protocol && !str_equals(protocol, "tcp"))
                return false;
        for (size_t i = 0; i < record->publish.keys.length; i++) {
                const char *name = record->publish.keys.items[i];

                if (app_publish_is_tcp(name) ? str_equals(name + 1, published) : is_for_names)
                        return true;
        }
        return false;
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
                        if (list_add_once(&service->record->replaced,
                                          str_ends_with(port, "/udp") ? APP_HTTP3_PORT : published) < 0)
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
        if (service->record->publish.keys.length + service->record->redirects.keys.length > UNIT_PUBLISHED_MAX)
                return compose_refuse(service->project, service->model, NULL, error, "a service can publish %d names",
                                      UNIT_PUBLISHED_MAX);
        return 0;
}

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

/* The container's port to which the file leads the machine's port 80. */
static json_int_t find_http_port(const json_t *model) {
        const json_t *entry;
        size_t i;

        json_array_foreach (json_object_get(model, "ports"), i, entry)
                if (str_equals(json_text(entry, "published"), "80") && !str_equals(json_text(entry, "protocol"), "udp"))
                        return json_int(entry, "target");
        return PUBLISH_HTTP_PORT;
}

/* "passthrough" is the last word. Without a port of its own, plain HTTP goes where it went under Compose. */
static int add_options(Drafting *service, const char *name, const char *words) {
        const json_int_t port = find_http_port(service->model);
        _cleanup_free_ char *longer = NULL;

        if (!str_ends_with(words, "passthrough") || port == PUBLISH_HTTP_PORT)
                return pairs_set(&service->record->publish_options, name, words);
        longer = str_printf("%s=%lld", words, (long long)port);
        return longer ? pairs_set(&service->record->publish_options, name, longer) : -ENOMEM;
}

static int add_name(Drafting *service, const char *name) {
        const char *target = json_text(service->published, name), *port, *options;
        _cleanup_free_ char *number = NULL;

        if (*target == REDIRECT_MARK)
                return pairs_set(&service->record->redirects, name, target + 1);
        port = target + strlen(service->name) + 1;
        options = strchr(port, ' ');
        number = strndup(port, strcspn(port, " "));
        if (!number || pairs_set(&service->record->publish, name, number) < 0 ||
            (options && add_options(service, name, options + 1) < 0))
                return -ENOMEM;
        return warn_of_machine_port(service, number);
}

/* The names are sorted, so that their order in the file and in the head does not change the unit. */
int app_draft_published(Drafting *service, json_t *body, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        const json_t *value;
        const char *name;

        json_object_foreach ((json_t *)service->published, name, value) {
                const char *target = json_as_text(value);

                if (*target == REDIRECT_MARK)
                        target = find_served(service->published, target + 1);
                if (slice_equals(service_of(target), slice_from(service->name)) && string_list_add(&names, name) < 0)
                        return -ENOMEM;
        }
        if (names.length == 0)
                return 0;
        string_list_sort(&names);
        for (size_t i = 0; i < names.length; i++)
                if (add_name(service, names.items[i]) < 0)
                        return -ENOMEM;
        return check_reachable(service, body, error)
                       ?: drop_replaced_ports(service,
                                              json_object_get(json_object_get(body, "HostConfig"), "PortBindings"));
}

/* ---- a version ---- */

static int list_names(const Pairs *from, const char *service, Pairs *names) {
        for (size_t i = 0; i < from->keys.length; i++)
                if (pairs_set(names, from->keys.items[i], service) < 0)
                        return -ENOMEM;
        return 0;
}

int app_publish_list(const Version *version, Pairs *names) {
        version_foreach (version, service)
                if (list_names(&service->publish, service->name, names) < 0 ||
                    list_names(&service->redirects, service->name, names) < 0)
                        return -ENOMEM;
        return 0;
}

/* `name` is ":2222", or a host name, which stands for no port. */
static bool takes_port(const char *name, const UnitPort *port) {
        UnitPort taken;

        return app_publish_is_tcp(name) && unit_port_parse(name + 1, &taken, NULL) == 0 &&
               unit_ports_collide(port, &taken);
}

const char *app_port_of_entrance(const Service *service, const Pairs *names) {
        for (size_t i = 0; i < service->ports.length; i++) {
                UnitPort port;

                if (unit_port_parse(service->ports.items[i], &port, NULL) < 0)
                        continue;
                if (takes_port(":80", &port) || takes_port(":443", &port))
                        return service->ports.items[i];
                for (size_t k = 0; names && k < names->keys.length; k++)
                        if (takes_port(names->keys.items[k], &port))
                                return service->ports.items[i];
        }
        return NULL;
}
