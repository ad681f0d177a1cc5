/* Finds the volumes of applications that the cluster no longer knows. Nothing proves that one is a preview's, so a person deletes it. */
#include "app/deploy/forgotten.h"

#include "app/deploy/engine.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/names.h"

typedef struct Search {
        const App *app;
        json_t *all;
        Heads heads;
        json_t *found;
} Search;

static void search_deinit(Search *search) {
        heads_deinit(&search->heads);
        json_decref(search->found);
}

/* A user's own volume may begin with "APP.", too. */
static bool is_of_application(const json_t *volume, const char *application) {
        const char *name = json_text(volume, "Name");

        return str_starts_with(name + strlen(application), APP_ADDED_VOLUME) ||
               str_equals(name, app_folder_volume(application).text) ||
               str_equals(docker_label(volume, APPLICATION_LABEL), application);
}

static int judge(Search *search, const json_t *volume, const char *machine) {
        const App *app = search->app;
        const char *name = json_text(volume, "Name");
        _cleanup_free_ char *application = strndup(name, strcspn(name, "."));
        json_t *entry;

        if (!application)
                return app_out_of_memory(app);
        if (app_name_check(application, NULL) < 0 || !is_of_application(volume, application))
                return 0;
        if (app->name && !str_equals(application, app->name))
                return 0;
        if (string_list_contains(&search->heads.names, application) || fleet_find_volume(search->all, name))
                return 0;
        entry = json_pack("{s:s, s:s, s:s}", "name", name, "application", application, "machine", machine);
        return json_array_append_new(search->found, entry) < 0 ? app_out_of_memory(app) : 0;
}

static int ask_machine(Search *search, const char *machine) {
        _cleanup_docker_ DockerClient *engine = app_engine_try(search->app, machine);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *volume;
        size_t i;

        if (!engine || docker_request(engine, "GET", "/volumes", NULL, &answer) != 0) {
                if (!search->app->name) /* a machine need not have an engine, and no new volume depends on a listing */
                        return 0;
                ui_complain(search->app->ui,
                            "warning: the container engine of %s cannot be asked for volumes that the cluster has "
                            "forgotten",
                            fleet_machine_label(machine).text);
                return 0;
        }
        json_array_foreach (json_object_get(answer.json, "Volumes"), i, volume)
                if (judge(search, volume, machine) != 0)
                        return UI_FAILED;
        return 0;
}

int forgotten_find(const App *app, json_t *all, json_t **ret) {
        _cleanup_(search_deinit) Search search = {.app = app, .all = all, .found = json_array()};
        _cleanup_string_list_ StringList machines = {0};

        if (!search.found)
                return app_out_of_memory(app);
        if (app_read_heads(app, &search.heads) != 0 || app_list_machines(app, &machines) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < machines.length; i++)
                if (ask_machine(&search, machines.items[i]) != 0)
                        return UI_FAILED;
        *ret = take_ptr(search.found);
        return 0;
}

int forgotten_refuse(const App *app, const char *outcome) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        json_auto_t *all = NULL, *found = NULL;
        const json_t *volume;
        size_t i;

        if (app_get_volumes(app, &all) != 0 || forgotten_find(app, all, &found) != 0)
                return UI_FAILED;
        if (json_array_size(found) == 0)
                return 0;
        json_array_foreach (found, i, volume)
                if (json_find(found, "name", json_text(volume, "name")) == volume)
                        (void)buffer_printf(&names, " %s", json_text(volume, "name"));
        return ui_fail(app->ui,
                       "%s has data of an earlier %s that the cluster has forgotten, as after a restore. %s. An "
                       "administrator deletes that data with \"faering volume remove%s\"",
                       fleet_machine_label(json_text(json_array_get(found, 0), "machine")).text, app->name, outcome,
                       text_of(&names));
}
