/* Reads the other applications' versions, since a head has only the networks that its application defines. */
#include "app/deploy/neighbours.h"

#include <errno.h>

#include "app/deploy/engine.h"
#include "app/deploy/namesakes.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "client/fleet/names.h"

static int note(json_t *networks, const char *network, const char *kind, const char *name) {
        if (json_object_get(networks, network))
                return 0;
        return json_object_set_new(networks, network, json_sprintf("%s %s", kind, name)) < 0 ? -ENOMEM : 0;
}

/* A service that has joined a bridge only for the sake of another is reached either way. */
static int note_service(App *app, const Service *service, const char *kind, const char *name) {
        for (size_t i = 0; !service->is_spread && i < service->bridges.length; i++)
                if (note(app->on_bridge, service->bridges.items[i], kind, name) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < service->n_cluster; i++)
                if (!string_list_contains(&service->bridges, service->cluster[i].network) &&
                    note(app->off_bridge, service->cluster[i].network, kind, name) < 0)
                        return -ENOMEM;
        return 0;
}

static int note_version(App *app, const char *name, unsigned number) {
        App other = {.fleet = app->fleet, .ui = app->ui, .name = name};
        _cleanup_version_ Version *version = NULL;
        const int code = number > 0 ? app_find_version(&other, number, &version) : 0;

        version_foreach (version, service)
                if (note_service(app, service, "the application", name) < 0 || namesakes_note(app, service, name) < 0)
                        return app_out_of_memory(app);
        return code;
}

int neighbours_read(App *app, const Heads *heads) {
        app->on_bridge = json_object();
        app->off_bridge = json_object();
        app->foreign_names = json_object();
        for (size_t i = 0; i < heads->names.length; i++) {
                const char *name = heads->names.items[i];

                if (!str_equals(name, app->name) && (note_version(app, name, heads->items[i].current) != 0 ||
                                                     note_version(app, name, heads->items[i].pending) != 0))
                        return UI_FAILED;
        }
        return 0;
}

static bool is_in_bridge(const App *app, const char *network) {
        version_foreach (app->state.current, service)
                if (string_list_contains(&service->bridges, network))
                        return true;
        return false;
}

/* An engine that is silent may have the bridge, and services that are in it must not be taken out for that. */
static int note_silence(App *app, const char *network, const char *machine) {
        if (json_object_get(app->on_bridge, network))
                return 0;
        if (is_in_bridge(app, network) && !*app->state.current->bound)
                return ui_fail(app->ui,
                               "the container engine of %s cannot be asked for the network %s. Nothing was changed: "
                               "try again when that engine runs",
                               fleet_machine_label(machine).text, network);
        ui_complain(app->ui,
                    "warning: the container engine of %s cannot be asked for the network %s. If it has a bridge of "
                    "that name, deploy again when it runs",
                    fleet_machine_label(machine).text, network);
        return 0;
}

/* "docker network create" or Compose has made such a bridge, for containers that the cluster does not know. */
static int note_foreign_bridges(App *app, const json_t *names) {
        _cleanup_string_list_ StringList machines = {0};
        _cleanup_pairs_ Pairs silent = {0}; /* network → a machine that has not answered */

        if (json_array_size(names) > 0 && app_list_machines(app, &machines) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < machines.length; i++) {
                _cleanup_docker_ DockerClient *engine = app_engine_try(app, machines.items[i]);

                for (size_t k = 0; k < json_array_size(names); k++) {
                        _cleanup_json_answer_ JsonAnswer answer = {0};
                        const char *name = json_item(names, k);

                        if (engine)
                                (void)docker_ask_about(engine, "GET", "networks", name, "", NULL, &answer);
                        if (answer.status != 200 && answer.status != 404 &&
                            pairs_set(&silent, name, machines.items[i]) < 0)
                                return app_out_of_memory(app);
                        if (str_equals(json_text(answer.json, "Name"), name) &&
                            str_equals(json_text(answer.json, "Driver"), "bridge") &&
                            !*docker_label(answer.json, APPLICATION_LABEL) &&
                            note(app->on_bridge, name, "the containers of",
                                 fleet_machine_label(machines.items[i]).text) < 0)
                                return app_out_of_memory(app);
                }
        }
        for (size_t i = 0; i < silent.keys.length; i++)
                if (note_silence(app, silent.keys.items[i], silent.values.items[i]) != 0)
                        return UI_FAILED;
        return 0;
}

int neighbours_add_project(App *app, const ComposeProject *project) {
        json_auto_t *external = json_array();
        const json_t *declared;
        const char *key;

        version_foreach (app->state.current, service)
                if (string_list_contains(&project->disabled, service->name) &&
                    note_service(app, service, "the unselected service", service->name) < 0)
                        return app_out_of_memory(app);
        json_object_foreach (json_object_get(project->model, "networks"), key, declared)
                if (json_flag(declared, "external") && !json_object_get(app->on_bridge, json_text(declared, "name")) &&
                    app_list_add(external, json_text(declared, "name")) < 0)
                        return app_out_of_memory(app);
        return note_foreign_bridges(app, external);
}

static bool is_in_network(const Version *version, const char *network) {
        version_foreach (version, service)
                if (service_membership(service, network) || string_list_contains(&service->bridges, network))
                        return true;
        return false;
}

void neighbours_warn_of_new(const App *app, const ComposeProject *project, const Version *version) {
        const json_t *declared;
        const char *key;

        json_object_foreach (json_object_get(project->model, "networks"), key, declared) {
                const char *name = json_text(declared, "name");

                if (!json_flag(declared, "external") || !is_in_network(version, name) ||
                    is_in_network(app->state.current, name))
                        continue;
                if (!json_object_get(app->on_bridge, name) && !json_object_get(app->off_bridge, name))
                        ui_complain(app->ui,
                                    "warning: no other application is in the external network %s yet. If you expect "
                                    "one there, check the network's name",
                                    name);
        }
}

static void describe_network(const App *app, const Service *service, const char *network, json_t *told) {
        const bool has_bridge = string_list_contains(&service->bridges, network);
        const bool has_cluster = service_membership(service, network);
        const Service *old = version_service(app->state.current, service->name);
        const char *on = json_text(app->on_bridge, network), *off = json_text(app->off_bridge, network);

        if (json_has_text(told, network) || app_list_add(told, network) < 0)
                return;
        if ((!has_bridge && *on) || (!has_cluster && *off))
                app_note(app, NOTE(.kind = NOTE_INTERRUPTION, .script = SCRIPT_WARNING),
                         "this version does not reach %s in the network %s. Deploy either of them again",
                         has_bridge ? off : on, network);
        else if (service->is_spread && *on)
                app_note(app,
                         NOTE(.kind = NOTE_ADVICE, .is_known = old && string_list_contains(&old->bridges, network)),
                         "The services in the network %s run on one machine, and share a bridge with %s.", network, on);
        else if (*off)
                app_advise(app,
                           "In the network %s, %s is reached by its names. It joins the bridge at its next deploy.",
                           network, off);
}

void neighbours_describe(const App *app, const Version *version) {
        const bool was_bound = app->state.current && str_equals(app->state.current->bound, version->bound);
        json_auto_t *told = json_array();

        if (*version->bound)
                app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = was_bound),
                         "All services run on one machine, in bridge networks, because %s.", version->bound);
        version_foreach (version, service) {
                for (size_t i = 0; i < service->bridges.length; i++)
                        describe_network(app, service, service->bridges.items[i], told);
                for (size_t i = 0; i < service->n_cluster; i++)
                        describe_network(app, service, service->cluster[i].network, told);
        }
        namesakes_warn(app, version);
}
