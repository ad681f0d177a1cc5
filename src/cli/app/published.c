/* What the commands check and say about an application's published names. */
#include "app/deploy/web-ports.h"
#include "app/draft/publish.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/app/tcp-ports.h"
#include "cli/entrance/entrance.h"

/* "shop.example.org" or "shop.example.org/api", as a version has it. The caller frees it. */
static char *name_of(const json_t *route) {
        return str_printf("%s%s", json_text(route, "host"),
                          str_equals(json_text(route, "path"), "/") ? "" : json_text(route, "path"));
}

static bool uses_network(const Version *version) {
        version_foreach (version, service)
                if (service->n_cluster + service->publish.keys.length > 0)
                        return true;
        return false;
}

static int read_routes(App *app, const Version *version) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int code = app->routes ? 0 : app_request(app, "GET", NULL, &answer, "/faering/v1/routes");

        if (code != 0 || app->routes)
                return code;
        app->routes = json_incref(json_object_get(answer.json, "routes"));
        if (app->routes || !uses_network(version))
                return 0;
        return ui_fail(
                app->ui,
                "this cluster runs a release without the cluster network. Nothing was changed: upgrade its machines");
}

/* Whether the name and the route have one host, which either of them passes through. */
static bool excludes(const Service *service, const char *name, const json_t *route) {
        return slice_equals((Slice){name, strcspn(name, "/")}, slice_from(json_text(route, "host"))) &&
               (json_flag(route, "passthrough") ||
                app_publish_passes_through(pairs_get(&service->publish_options, name)));
}

static int check_passthrough(App *app, const Service *service, const char *name) {
        const json_t *route;
        size_t i;

        json_array_foreach (app->routes, i, route)
                if (!str_equals(json_text(route, "owner"), app->name) && excludes(service, name, route))
                        return ui_fail(app->ui,
                                       "%s also publishes under %s, and a name with passthrough cannot be shared. "
                                       "Nothing was changed: choose another name, or take it back there",
                                       json_text(route, "owner"), json_text(route, "host"));
        if (!app_publish_passes_through(pairs_get(&service->publish_options, name)) ||
            json_flag(json_find(app->routes, "host", name), "passthrough"))
                return 0;
        return entrance_check_unlimited(app_group(app), name);
}

/* A project that comes from another folder has another name, and then all of the usual advice leads to empty data. */
static int refuse_taken(App *app, const char *name, const char *owner) {
        _cleanup_buffer_ Buffer same = BUFFER_INIT;

        if (!app->state.current && !app->key && !app->is_named && !strchr(owner, '.')) /* a unit's name has a dot */
                (void)buffer_printf(&same,
                                    ". %s would be a new application: if it is %s in another folder, add \"--name %s\"",
                                    app->name, owner, shell_word(owner).text);
        return ui_fail(app->ui,
                       "%s is published by %s. Nothing was changed: choose another %s, or take it back there. "
                       "If your file has it, --unpublish leaves it out%s",
                       name, owner, app_publish_is_tcp(name) ? "port" : "name or a path below it", text_of(&same));
}

int app_check_published(App *app, const Version *version) {
        _cleanup_pairs_ Pairs names = {0};
        const json_t *route;
        size_t i;
        const int code = app_publish_list(version, &names) < 0 ? app_out_of_memory(app) : read_routes(app, version);

        if (code != 0)
                return code;
        for (i = 0; i < names.keys.length; i++)
                if (check_passthrough(app, version_service(version, names.values.items[i]), names.keys.items[i]) != 0)
                        return UI_FAILED;
        json_array_foreach (app->routes, i, route) {
                _cleanup_free_ char *name = name_of(route);

                if (!name)
                        return app_out_of_memory(app);
                if (!pairs_has(&names, name) || str_equals(json_text(route, "owner"), app->name))
                        continue;
                return refuse_taken(app, name, json_text(route, "owner"));
        }
        return 0;
}

/* What the user should know before a name gets that target. */
static void remark_on_name(const App *app, const Service *service, const char *name) {
        const Service *old = version_service(app->state.current, service->name);
        const char *options = pairs_get(&service->publish_options, name);

        if (old && (pairs_has(&old->publish, name) || pairs_has(&old->redirects, name)) &&
            str_equals(pairs_get(&old->publish_options, name), options))
                return;
        if (app_publish_passes_through(options))
                app_advise(app, "%s has the certificate of %s, and also gets its plain HTTP.%s", service->name, name,
                           strstr(options, "proxy-protocol") ? ""
                                                             : " It sees the entrance's address and not the "
                                                               "visitor's, unless you set it up for the PROXY protocol "
                                                               "and add the word proxy-protocol.");
        else if (name[0] == '*')
                app_advise(app, "A wildcard gets a trusted certificate only by DNS: see \"faering entrance dns\".");
        if (app_publish_is_tcp(name) && !*options)
                app_warn(app,
                         "on the TCP port %s, %s sees the entrance's address and not the visitor's. If it "
                         "can read the PROXY protocol, add the word proxy-protocol",
                         name + 1, service->name);
        if (str_equals(name, ":22"))
                app_warn(app, "the port 22 usually belongs to the machines' sshd, and the entrance "
                              "cannot open it there. Publish another, such as :2222, or move sshd first");
}

static void warn_of_tls_port(const App *app, const Service *service, const char *name) {
        const char *port = pairs_get(&service->publish, name), *options = pairs_get(&service->publish_options, name);

        if ((!str_equals(port, "443") && !str_equals(port, "8443")) || app_publish_is_tcp(name) ||
            app_publish_passes_through(options) || slice_find_word(slice_from(options), ' ', slice_from("https")) >= 0)
                return;
        app_warn(app,
                 "the entrance sends plain HTTP for %s to the port %s of %s. If that port expects TLS, add the word "
                 "passthrough or https",
                 name, port, service->name);
}

static Note rate_name(const App *app, const Service *service, const char *name) {
        const Service *old = version_service(app->state.current, service->name);
        const bool is_same =
                old && str_equals(pairs_get(&old->publish, name), pairs_get(&service->publish, name)) &&
                str_equals(pairs_get(&old->redirects, name), pairs_get(&service->redirects, name)) &&
                str_equals(pairs_get(&old->publish_options, name), pairs_get(&service->publish_options, name));

        return NOTE(.kind = NOTE_ADVICE, .is_known = is_same);
}

static void describe_names(const App *app, const Service *service) {
        for (size_t i = 0; i < service->publish.keys.length; i++) {
                const char *name = service->publish.keys.items[i],
                           *options = pairs_get(&service->publish_options, name);

                app_note(app, rate_name(app, service, name), "%s%s leads to the port %s of %s%s%s.",
                         app_publish_prefix(name), app_publish_shown(name), service->publish.values.items[i],
                         service->name, *options ? ", with " : "", options);
                remark_on_name(app, service, name);
                if (!rate_name(app, service, name).is_known)
                        warn_of_tls_port(app, service, name);
        }
        for (size_t i = 0; i < service->redirects.keys.length; i++) {
                app_note(app, rate_name(app, service, service->redirects.keys.items[i]),
                         "https://%s redirects to https://%s.", service->redirects.keys.items[i],
                         service->redirects.values.items[i]);
                remark_on_name(app, service, service->redirects.keys.items[i]);
        }
}

/* Whether the entrance ends the name's TLS. */
static bool gets_certificate(const Service *service, const char *name) {
        return !app_publish_is_tcp(name) && !app_publish_passes_through(pairs_get(&service->publish_options, name));
}

static bool has_host_name(const Service *service) {
        for (size_t i = 0; service && i < service->publish.keys.length; i++)
                if (gets_certificate(service, service->publish.keys.items[i]))
                        return true;
        return false;
}

/* Only a service in the host's network is published without the cluster network. */
static void describe_proxies(const App *app, const Service *service) {
        if (has_host_name(service) && !has_host_name(version_service(app->state.current, service->name)))
                app_advise(app, "If %s has a setting for trusted proxies, give it %s.", service->name,
                           service->n_cluster > 0 ? "${FAERING_PROXIES} in the file" : "the machines' addresses");
}

static void describe_replaced(const App *app, const Service *service) {
        const Service *old = version_service(app->state.current, service->name);
        const StringList *ports = &service->replaced;
        Note note = {.kind = NOTE_ADVICE, .is_known = true};
        _cleanup_buffer_ Buffer list = BUFFER_INIT;

        for (size_t i = 0; i < ports->length; i++) {
                if (i > 0)
                        (void)buffer_append_string(&list, i + 1 < ports->length ? ", " : " and ");
                (void)buffer_append_string(&list, ports->items[i]);
                note.is_known &= old && string_list_contains(&old->replaced, ports->items[i]);
        }
        if (ports->length > 0)
                app_note(app, note, "The entrance replaces the port%s %s of %s.", ports->length > 1 ? "s" : "",
                         text_of(&list), service->name);
        if (string_list_contains(ports, APP_HTTP3_PORT))
                app_note(app, note,
                         "The entrance passes no UDP on, so the visitors of %s use HTTP/2 in place of HTTP/3.",
                         service->name);
        if (old && old->ports.length > 0 && !note.is_known)
                app_advise(app,
                           "The ports of %s have bypassed a firewall such as ufw. Those of the entrance must be open "
                           "in it.",
                           service->name);
}

static bool has_same_target(const Service *one, const Service *other, const char *name) {
        return str_equals(one->name, other->name) &&
               str_equals(pairs_get(&one->publish, name), pairs_get(&other->publish, name)) &&
               str_equals(pairs_get(&one->publish_options, name), pairs_get(&other->publish_options, name));
}

/* Whether going back to the version undoes a change of where the name leads, or of its options. */
static bool undoes_target(const App *app, const Version *version, const Pairs *names, const char *name) {
        const Service *earlier = version_service(version, pairs_get(names, name));

        version_foreach (app->state.current, service)
                if (earlier && pairs_has(&service->publish, name))
                        return version->number < app->state.current->number && !has_same_target(service, earlier, name);
        return false;
}

/* A rollback leaves the remembered options as they are, as it does the Compose file. `names` are those of its version. */
static void warn_of_remembered(const App *app, const Version *version, const Pairs *names) {
        const Pairs *options = &app->state.head.options.publish;

        for (size_t i = 0; i < options->keys.length; i++) {
                const char *name = options->keys.items[i];

                if (*options->values.items[i] && !pairs_has(names, name))
                        app_warn(app,
                                 "the cluster remembers the option that publishes %s%s. The next deploy publishes it "
                                 "again, unless it has --unpublish %s, and until then a deploy key cannot push",
                                 app_publish_prefix(name), app_publish_shown(name), shell_word(name).text);
                else if (*options->values.items[i] && undoes_target(app, version, names, name))
                        app_warn(
                                app,
                                "the cluster remembers that %s%s leads to \"%s\". The next deploy or push applies that "
                                "again, so first deploy with another --publish for that name",
                                app_publish_prefix(name), app_publish_shown(name), options->values.items[i]);
        }
}

void app_describe_published(const App *app, const Version *version) {
        _cleanup_pairs_ Pairs names = {0}, before = {0}, taken = {0};
        const json_t *route;
        size_t at;

        (void)app_publish_list(version, &names);
        (void)app_publish_list(version, &taken);
        json_array_foreach (app->routes, at, route)
                if (!str_equals(json_text(route, "owner"), app->name))
                        (void)pairs_set(&taken, json_text(route, "host"), "");
        (void)app_publish_list(app->state.current, &before);
        version_foreach (version, service) {
                const char *port = taken.keys.length > 0 ? app_port_of_entrance(service, &taken) : NULL;

                describe_names(app, service);
                describe_proxies(app, service);
                describe_replaced(app, service);
                if (port && app_replicas(app, service) > 0)
                        app_warn(app,
                                 "%s wants the port %s, so it cannot share a machine with the entrance. "
                                 "Publish it, too, or give it another port",
                                 service->name, port);
        }
        for (size_t i = 0; i < before.keys.length; i++)
                if (!pairs_has(&names, before.keys.items[i]))
                        app_note(app, NOTE(.kind = NOTE_INTERRUPTION), "%s%s is no longer published.",
                                 app_publish_prefix(before.keys.items[i]), app_publish_shown(before.keys.items[i]));
        if (!app->draft)
                warn_of_remembered(app, version, &names);
}

/* A name of the labels may lead to the project's own Traefik already. */
static void drop_published(const Version *version, json_t *arguments) {
        for (size_t i = json_array_size(arguments); i-- > 0;) {
                const char *name = strchr(json_item(arguments, i), '=') + 1;
                _cleanup_free_ char *host = strndup(name, strcspn(name, "/ "));

                version_foreach (version, service)
                        if (host && pairs_has(&service->publish, host) && app_is_behind_entrance(service)) {
                                (void)json_array_remove(arguments, i);
                                break;
                        }
        }
}

/* Labels may also name middlewares, such as a log-in, so nothing is published unasked. */
void app_suggest_published(const App *app, const AppDraft *draft) {
        Note note = {.kind = NOTE_ADVICE, .is_known = true};
        _cleanup_buffer_ Buffer lines = BUFFER_INIT;
        json_auto_t *arguments = json_array();
        const json_t *work;
        const char *service;

        json_object_foreach (draft->work, service, work) {
                const size_t before = json_array_size(arguments);

                if (version_service(draft->version, service)->publish.keys.length == 0)
                        (void)app_publish_suggest(service, json_object_get(work, "model"), arguments);
                drop_published(draft->version, arguments);
                if (json_array_size(arguments) > before && !version_service(app->state.current, service))
                        note.is_known = false;
        }
        for (size_t i = 0; i < json_array_size(arguments); i++) {
                const char *argument = json_item(arguments, i); /* its other characters mean nothing to a shell */

                (void)buffer_printf(&lines, "\n  --publish %s",
                                    strpbrk(argument, " *") ? shell_word(argument).text : argument);
        }
        if (json_array_size(arguments) > 0)
                app_note(app, note,
                         "The file has labels for Traefik. The entrance can serve these names instead, but applies no "
                         "middleware, such as a log-in:%s",
                         text_of(&lines));
}

int app_ask_terms(App *app, const Version *version, bool yes) {
        _cleanup_string_list_ StringList hosts = {0};
        _cleanup_pairs_ Pairs names = {0}, before = {0};

        if (app_publish_list(version, &names) < 0 || app_publish_list(app->state.current, &before) < 0)
                return app_out_of_memory(app);
        for (size_t i = 0; i < names.keys.length; i++) {
                const char *name = names.keys.items[i];
                const Service *old = version_service(app->state.current, pairs_get(&before, name));

                if (!gets_certificate(version_service(version, names.values.items[i]), name) ||
                    (old && gets_certificate(old, name)))
                        continue;
                if (string_list_add(&hosts, name) < 0)
                        return app_out_of_memory(app);
        }
        return hosts.length > 0 ? entrance_ask_terms(app_group(app), &hosts, yes) : 0;
}

json_t *app_address_of(const char *name) {
        return json_sprintf("%s%s", app_publish_is_tcp(name) ? "" : "https://", name);
}

static json_t *describe_name(const json_t *entrance, const Service *service, const char *name) {
        _cleanup_free_ char *host = slice_dup((Slice){name, strcspn(name, "/")});
        const json_t *certificate = host ? entrance_certificate(entrance, host) : NULL;
        const char *options = pairs_get(&service->publish_options, name),
                   *target = pairs_get(&service->redirects, name);
        _cleanup_buffer_ Buffer state = BUFFER_INIT;

        if (gets_certificate(service, name))
                entrance_describe_certificate(certificate, &state);
        else if (!app_publish_is_tcp(name))
                (void)buffer_append_string(&state, "passthrough");
        return json_pack("{s:o, s:s, s:i, s:s, s:s, s:s*, s:s*}", "url", app_address_of(name), "service", service->name,
                         "port", (int)strtol(pairs_get(&service->publish, name), NULL, 10), "certificate",
                         buffer_string(&state) ?: "", "problem",
                         app_port_problem(entrance, name) ?: json_text(certificate, "problem"), "options",
                         *options ? options : NULL, "redirect", *target ? target : NULL);
}

json_t *app_list_published(const App *app, const Version *version) {
        _cleanup_pairs_ Pairs names = {0};
        json_auto_t *entrance = NULL;
        json_t *rows = json_array();

        (void)app_publish_list(version, &names);
        entrance = names.keys.length > 0 ? entrance_read(app->fleet) : NULL;
        for (size_t i = 0; i < names.keys.length; i++)
                (void)json_array_append_new(
                        rows,
                        describe_name(entrance, version_service(version, names.values.items[i]), names.keys.items[i]));
        return rows;
}
