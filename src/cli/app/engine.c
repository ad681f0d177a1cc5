/* Lists the machines whose engines can be used, and connects to them. */
#include "cli/app/engine.h"

int app_engine_open(const App *app, const char *machine, DockerClient **ret) {
        Error error;

        *ret = docker_open_machine(&app->group->client, &app->group->ui, machine, &error);
        return *ret ? 0 : ui_fail(&app->group->ui, "%s", error.text);
}

DockerClient *app_engine_try(const App *app, const char *machine) {
        Error error;
        DockerClient *engine = docker_open_machine(&app->group->client, &app->group->ui, machine, &error);

        if (engine)
                engine->asks_again = true;
        return engine;
}

int app_list_machines(const App *app, StringList *ids) {
        json_auto_t *machines = NULL;
        int code = fleet_list(app->group, "machines", "machines", &machines);

        for (size_t i = 0; code == 0 && i < json_array_size(machines); i++)
                code = string_list_add(ids, json_text(json_array_get(machines, i), "id")) < 0 ? CLI_FAILED : 0;
        return code;
}

int app_list_image_servers(const App *app, StringList *ids) {
        _cleanup_string_list_ StringList present = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *record;
        size_t i;
        int code = fleet_request_own(app->group, "GET", "/faering/v1/image-servers", NULL, "records", &answer)
                           ?: app_list_machines(app, &present);

        if (code != 0 || string_list_add(ids, json_text(answer.json, "self")) < 0)
                return CLI_FAILED;
        json_array_foreach (json_object_get(answer.json, "records"), i, record) {
                const char *id = json_text(record, "name");

                if (string_list_contains(&present, id) && !string_list_contains(ids, id) &&
                    string_list_add(ids, id) < 0)
                        return CLI_FAILED;
        }
        return 0;
}
