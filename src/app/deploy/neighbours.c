/* Reads the other applications' versions, since a head has only the networks that its application defines. */
#include "app/deploy/neighbours.h"

#include <errno.h>

#include "app/deploy/engine.h"
#include "app/placement.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "fleetclient/names.h"

static int note(json_t *networks, const char *network, const char *kind, const char *name) {
        if (json_object_get(networks, network))
                return 0;
        return json_object_set_new(networks, network, json_sprintf("%s %s", kind, name)) < 0 ? -ENOMEM : 0;
}

/* A service that has joined a bridge only for the sake of another is reached either way. */
static int note_service(App *app, const json_t *record, const char *kind, const char *name) {
        const json_t *bridges = json_object_get(record, "networks"), *value;
        const char *network;

        for (size_t i = 0; !app_is_spread(record) && i < json_array_size(bridges); i++)
                if (note(app->on_bridge, json_item(bridges, i), kind, name) < 0)
                        return -ENOMEM;
        json_object_foreach (json_object_get(record, "cluster"), network, value)
                if (!json_has_text(bridges, network) && note(app->off_bridge, network, kind, name) < 0)
                        return -ENOMEM;
        return 0;
}

static int note_version(App *app, const char *name, json_int_t number) {
        App other = {.fleet = app->fleet, .ui = app->ui, .name = name};
        json_auto_t *version = NULL;
        const json_t *record;
        const char *service;
        const int code = number > 0 ? app_find_version(&other, number, &version) : 0;

        json_object_foreach (json_object_get(version, "services"), service, record)
                if (note_service(app, record, "the application", name) < 0)
                        return app_out_of_memory(app);
        return code;
}

int neighbours_read(App *app, const json_t *heads) {
        const json_t *head;
        const char *name;

        app->on_bridge = json_object();
        app->off_bridge = json_object();
        json_object_foreach ((json_t *)heads, name, head) {
                const int code = str_equals(name, app->name) ? 0
                                 : note_version(app, name, json_int(head, "current")) ?: note_version(app, name, json_int(head, "pending"));

                if (code != 0)
                        return code;
        }
        return 0;
}

/* "docker network create" or Compose has made such a bridge, for containers that the cluster does not know. */
static int note_foreign_bridges(App *app, const json_t *names) {
        _cleanup_string_list_ StringList machines = {0};
        const int code = json_array_size(names) > 0 ? app_list_machines(app, &machines) : 0;

        for (size_t i = 0; i < machines.length; i++) {
                _cleanup_docker_ DockerClient *engine = app_engine_try(app, machines.items[i]);

                for (size_t k = 0; engine && k < json_array_size(names); k++) {
                        _cleanup_json_answer_ JsonAnswer answer = {0};
                        const char *name = json_item(names, k);

                        if (docker_ask_about(engine, "GET", "networks", name, "", NULL, &answer) == 0 &&
                            str_equals(json_text(answer.json, "Name"), name) &&
                            str_equals(json_text(answer.json, "Driver"), "bridge") &&
                            !*docker_label(answer.json, APPLICATION_LABEL) &&
                            note(app->on_bridge, name, "the containers of",
                                 fleet_machine_label(machines.items[i]).text) < 0)
                                return app_out_of_memory(app);
                }
        }
        return code;
}

int neighbours_add_project(App *app, const ComposeProject *project) {
        json_auto_t *external = json_array();
        const json_t *declared;
        const char *key;

        for (size_t i = 0; i < project->disabled.length; i++)
                if (note_service(app, app_service(app->current, project->disabled.items[i]), "the unselected service",
                                 project->disabled.items[i]) < 0)
                        return app_out_of_memory(app);
        json_object_foreach (json_object_get(project->model, "networks"), key, declared)
                if (json_flag(declared, "external") && !json_object_get(app->on_bridge, json_text(declared, "name")) &&
                    app_list_add(external, json_text(declared, "name")) < 0)
                        return app_out_of_memory(app);
        return note_foreign_bridges(app, external);
}

static void describe_network(const App *app, const json_t *record, const char *network, json_t *told) {
        const bool has_bridge = json_has_text(json_object_get(record, "networks"), network);
        const bool has_cluster = json_object_get(json_object_get(record, "cluster"), network);
        const char *on = json_text(app->on_bridge, network), *off = json_text(app->off_bridge, network);

        if (json_has_text(told, network) || app_list_add(told, network) < 0)
                return;
        if ((!has_bridge && *on) || (!has_cluster && *off))
                ui_complain(app->ui,
                            "warning: this version does not reach %s in the network %s. Deploy either of them again",
                            has_bridge ? off : on, network);
        else if (app_is_spread(record) && *on)
                ui_say(app->ui, "The services in the network %s run on one machine, and share a bridge with %s.\n",
                       network, on);
        else if (*off)
                ui_say(app->ui,
                       "In the network %s, %s is reached by its names. It joins the bridge at its next deploy.\n",
                       network, off);
}

void neighbours_describe(const App *app, const json_t *version) {
        json_auto_t *told = json_array();
        const json_t *record, *value;
        const char *service, *network;

        if (*json_text(version, "bound"))
                ui_say(app->ui, "All services run on one machine, in bridge networks, because %s.\n",
                       json_text(version, "bound"));
        json_object_foreach (json_object_get(version, "services"), service, record) {
                for (size_t i = 0; i < json_array_size(json_object_get(record, "networks")); i++)
                        describe_network(app, record, json_item(json_object_get(record, "networks"), i), told);
                json_object_foreach (json_object_get(record, "cluster"), network, value)
                        describe_network(app, record, network, told);
        }
}
