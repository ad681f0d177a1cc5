/* What the commands check and say about an application's published names. */
#include "app/publish.h"
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/entrance/entrance.h"

/* "shop.example.org" or "shop.example.org/api", as a version has it. The caller frees it. */
static char *name_of(const json_t *route) {
        return str_printf("%s%s", json_text(route, "host"),
                          str_equals(json_text(route, "path"), "/") ? "" : json_text(route, "path"));
}

static bool uses_network(const json_t *version) {
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(version, "services"), service, record)
                if (json_object_get(record, "cluster") || json_object_get(record, "publish"))
                        return true;
        return false;
}

static int read_routes(App *app, const json_t *version) {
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

int app_check_published(App *app, const json_t *version) {
        json_auto_t *names = json_object();
        const json_t *route;
        size_t i;
        const int code = app_publish_list(version, names) < 0 ? app_out_of_memory(app) : read_routes(app, version);

        if (code != 0)
                return code;
        json_array_foreach (app->routes, i, route) {
                _cleanup_free_ char *name = name_of(route);

                if (!name)
                        return app_out_of_memory(app);
                if (!json_object_get(names, name) || str_equals(json_text(route, "owner"), app->name))
                        continue;
                return ui_fail(
                        app->ui,
                        "%s is published by %s. Nothing was changed: choose another name or a path below it, or take "
                        "it back there",
                        name, json_text(route, "owner"));
        }
        return 0;
}

void app_describe_published(const App *app, const json_t *version) {
        json_auto_t *names = json_object(), *before = json_object();
        const json_t *record, *value;
        const char *service, *name;

        (void)app_publish_list(version, names);
        (void)app_publish_list(app->current, before);
        json_object_foreach (json_object_get(version, "services"), service, record) {
                const json_t *replaced = json_object_get(record, "replaced");
                _cleanup_buffer_ Buffer ports = BUFFER_INIT;

                json_object_foreach (json_object_get(record, "publish"), name, value)
                        printf("https://%s leads to the port %lld of %s.\n", name, (long long)json_integer_value(value),
                               service);
                app_list_join(replaced, " and ", &ports);
                if (replaced)
                        printf("The entrance replaces the port%s %s of %s.\n", json_array_size(replaced) > 1 ? "s" : "",
                               buffer_string(&ports) ?: "", service);
                if (json_object_size(names) > 0 && app_port_of_entrance(record) &&
                    app_replicas(app, version, service) > 0)
                        ui_complain(app->ui,
                                    "warning: %s wants the port %s, so it cannot share a machine with the entrance. "
                                    "Publish "
                                    "it, too, or give it another port",
                                    service, app_port_of_entrance(record));
        }
        json_object_foreach (before, name, value)
                if (!json_object_get(names, name))
                        printf("https://%s is no longer published.\n", name);
}

/* Labels may also name middlewares, such as a log-in, so nothing is published unasked. */
void app_suggest_published(const AppDraft *draft) {
        json_auto_t *arguments = json_array();
        const json_t *work;
        const char *service;

        json_object_foreach (draft->work, service, work)
                if (!json_object_get(app_service(draft->version, service), "publish"))
                        (void)app_publish_suggest(service, json_object_get(work, "model"), arguments);
        if (json_array_size(arguments) > 0)
                printf("The file has labels for Traefik. The entrance can serve these names instead, but applies no "
                       "middleware, such "
                       "as a log-in:\n");
        for (size_t i = 0; i < json_array_size(arguments); i++)
                printf("  --publish %s\n", json_item(arguments, i));
}

int app_ask_terms(App *app, const json_t *version, bool yes) {
        _cleanup_string_list_ StringList hosts = {0};
        json_auto_t *names = json_object(), *before = json_object();
        const json_t *service;
        const char *name;

        if (app_publish_list(version, names) < 0 || app_publish_list(app->current, before) < 0)
                return app_out_of_memory(app);
        json_object_foreach (names, name, service)
                if (!json_object_get(before, name) && string_list_add(&hosts, name) < 0)
                        return app_out_of_memory(app);
        return hosts.length > 0 ? entrance_ask_terms(app_group(app), &hosts, yes) : 0;
}

json_t *app_list_published(const App *app, const json_t *version) {
        json_auto_t *names = json_object(), *entrance = NULL;
        json_t *rows = json_array(), *service;
        const char *name;

        (void)app_publish_list(version, names);
        entrance = json_object_size(names) > 0 ? entrance_read(app->fleet) : NULL;
        json_object_foreach (names, name, service) {
                _cleanup_free_ char *host = slice_dup((Slice){name, strcspn(name, "/")});
                const json_t *certificate = host ? entrance_certificate(entrance, host) : NULL;
                const json_t *ports = json_object_get(app_service(version, json_string_value(service)), "publish");
                _cleanup_buffer_ Buffer state = BUFFER_INIT;

                entrance_describe_certificate(certificate, &state);
                (void)json_array_append_new(rows, json_pack("{s:s+, s:O, s:I, s:s, s:s}", "url", "https://", name,
                                                            "service", service, "port", json_int(ports, name),
                                                            "certificate", buffer_string(&state) ?: "", "problem",
                                                            json_text(certificate, "problem")));
        }
        return rows;
}
