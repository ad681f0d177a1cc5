/* What the commands check and say about an application's published names. */
#include "app/publish.h"
#include "base/json.h"
#include "cli/app/change.h"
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

int app_check_published(App *app, const Version *version) {
        _cleanup_pairs_ Pairs names = {0};
        const json_t *route;
        size_t i;
        const int code = app_publish_list(version, &names) < 0 ? app_out_of_memory(app) : read_routes(app, version);

        if (code != 0)
                return code;
        json_array_foreach (app->routes, i, route) {
                _cleanup_free_ char *name = name_of(route);

                if (!name)
                        return app_out_of_memory(app);
                if (!pairs_has(&names, name) || str_equals(json_text(route, "owner"), app->name))
                        continue;
                return ui_fail(
                        app->ui,
                        "%s is published by %s. Nothing was changed: choose another name or a path below it, or take "
                        "it back there",
                        name, json_text(route, "owner"));
        }
        return 0;
}

void app_describe_published(const App *app, const Version *version) {
        _cleanup_pairs_ Pairs names = {0}, before = {0};

        (void)app_publish_list(version, &names);
        (void)app_publish_list(app->state.current, &before);
        version_foreach (version, service) {
                const StringList *replaced = &service->replaced;

                for (size_t i = 0; i < service->publish.keys.length; i++)
                        printf("https://%s leads to the port %s of %s.\n", service->publish.keys.items[i],
                               service->publish.values.items[i], service->name);
                if (replaced->length == 1)
                        printf("The entrance replaces the port %s of %s.\n", replaced->items[0], service->name);
                else if (replaced->length > 1)
                        printf("The entrance replaces the ports %s and %s of %s.\n", replaced->items[0],
                               replaced->items[1], service->name);
                if (names.keys.length > 0 && app_port_of_entrance(service) && app_replicas(app, service) > 0)
                        ui_complain(app->ui,
                                    "warning: %s wants the port %s, so it cannot share a machine with the entrance. "
                                    "Publish it, too, or give it another port",
                                    service->name, app_port_of_entrance(service));
        }
        for (size_t i = 0; i < before.keys.length; i++)
                if (!pairs_has(&names, before.keys.items[i]))
                        printf("https://%s is no longer published.\n", before.keys.items[i]);
}

/* Labels may also name middlewares, such as a log-in, so nothing is published unasked. */
void app_suggest_published(const AppDraft *draft) {
        json_auto_t *arguments = json_array();
        const json_t *work;
        const char *service;

        json_object_foreach (draft->work, service, work)
                if (version_service(draft->version, service)->publish.keys.length == 0)
                        (void)app_publish_suggest(service, json_object_get(work, "model"), arguments);
        if (json_array_size(arguments) > 0)
                printf("The file has labels for Traefik. The entrance can serve these names instead, but applies no "
                       "middleware, such "
                       "as a log-in:\n");
        for (size_t i = 0; i < json_array_size(arguments); i++)
                printf("  --publish %s\n", json_item(arguments, i));
}

int app_ask_terms(App *app, const Version *version, bool yes) {
        _cleanup_string_list_ StringList hosts = {0};
        _cleanup_pairs_ Pairs names = {0}, before = {0};

        if (app_publish_list(version, &names) < 0 || app_publish_list(app->state.current, &before) < 0)
                return app_out_of_memory(app);
        for (size_t i = 0; i < names.keys.length; i++)
                if (!pairs_has(&before, names.keys.items[i]) && string_list_add(&hosts, names.keys.items[i]) < 0)
                        return app_out_of_memory(app);
        return hosts.length > 0 ? entrance_ask_terms(app_group(app), &hosts, yes) : 0;
}

json_t *app_list_published(const App *app, const Version *version) {
        _cleanup_pairs_ Pairs names = {0};
        json_auto_t *entrance = NULL;
        json_t *rows = json_array();

        (void)app_publish_list(version, &names);
        entrance = names.keys.length > 0 ? entrance_read(app->fleet) : NULL;
        for (size_t i = 0; i < names.keys.length; i++) {
                const char *name = names.keys.items[i], *service = names.values.items[i];
                _cleanup_free_ char *host = slice_dup((Slice){name, strcspn(name, "/")});
                const json_t *certificate = host ? entrance_certificate(entrance, host) : NULL;
                const json_int_t port = strtol(pairs_get(&version_service(version, service)->publish, name), NULL, 10);
                _cleanup_buffer_ Buffer state = BUFFER_INIT;

                entrance_describe_certificate(certificate, &state);
                (void)json_array_append_new(rows,
                                            json_pack("{s:s+, s:s, s:I, s:s, s:s}", "url", "https://", name, "service",
                                                      service, "port", port, "certificate", buffer_string(&state) ?: "",
                                                      "problem", json_text(certificate, "problem")));
        }
        return rows;
}
