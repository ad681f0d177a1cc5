/* The units and containers of "faering app run" outlast that command if it is killed. This finds and removes them. */
#include "app/deploy/engine.h"
#include "app/model/databases.h"
#include "app/model/writes.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "client/fleet/names.h"

enum { LEFT_SEC = 120 }; /* a one-off unit that is younger may belong to a command that has just begun */

static AppName container_name(const App *app, const Instance *instance) {
        return app_container_name(app->name, instance->service.text, instance->number);
}

/* False: the engine, which may be NULL, does not say whether it has the container. */
static bool inspect(const App *app, DockerClient *engine, const Instance *instance, JsonAnswer *ret) {
        if (!engine ||
            docker_ask_about(engine, "GET", "containers", container_name(app, instance).text, "/json", NULL, ret) != 0)
                return false;
        return ret->status == 200 || ret->status == 404;
}

static bool is_running(const JsonAnswer *found) {
        return json_flag(json_object_get(found->json, "State"), "Running");
}

/* The container goes with the unit. Its unnamed volumes go, too, as they do with "docker compose run --rm". */
int app_remove_one_off(App *app, DockerClient *engine, const char *unit) {
        unsigned number;
        const AppName service = instance_service_of(app->name, unit, &number);
        const Service *record =
                version_service(app->state.current, service.text) ?: version_service(app->state.pending, service.text);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (engine)
                (void)docker_ask_about(engine, "DELETE", "containers",
                                       app_container_name(app->name, service.text, number).text, "?force=1", NULL,
                                       &answer);
        for (size_t i = 0; engine && record && i < record->data.values.length; i++) {
                _cleanup_buffer_ Buffer name = BUFFER_INIT;

                app_put_instance(record->data.values.items[i], number, &name);
                if (strstr(record->data.values.items[i], APP_INSTANCE) && buffer_string(&name))
                        (void)docker_ask_about(engine, "DELETE", "volumes", buffer_string(&name), "", NULL, &answer);
        }
        return app_request(app, "DELETE", NULL, &answer, "/fleet/v1/units/%s", unit);
}

static bool may_have_just_begun(const Instance *instance) {
        return instance->desired == UNIT_LAUNCHED &&
               (uint64_t)clock_wall() / USEC_PER_SEC < instance->state.since + LEFT_SEC;
}

int app_sweep_one_offs(App *app) {
        instances_foreach (&app->state.instances, instance) {
                _cleanup_docker_ DockerClient *engine = NULL;
                _cleanup_json_answer_ JsonAnswer answer = {0};
                int code;

                if (!instance->is_one_off || instance_is_away(instance) || may_have_just_begun(instance))
                        continue;
                engine = app_engine_try(app, *instance->machine ? instance->machine : NULL);
                if (!inspect(app, engine, instance, &answer) || is_running(&answer))
                        continue;
                code = app_remove_one_off(app, engine, instance->unit);
                if (code != 0)
                        return code;
        }
        return 0;
}

/* "app run" gives up its lock just before it starts the container. */
static bool is_server(const JsonAnswer *found) {
        const bool is_new = str_equals(json_text(json_object_get(found->json, "State"), "Status"), "created");

        return (is_new || is_running(found)) && *docker_label(found->json, APPLICATION_SERVER_LABEL);
}

typedef enum ServerSearch {
        SERVER_ABSENT,
        SERVER_FOUND,
        SERVER_UNKNOWN,
} ServerSearch;

/* A script, or a person in a shell, may have started one. The last column has the command of a process. */
static ServerSearch find_server_process(DockerClient *engine, const char *container) {
        _cleanup_free_ char *target = docker_target("containers", container, "/top");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        const json_t *rows, *row;
        size_t i;

        if (!target || docker_ask(engine, "GET", target, NULL, &answer, &error) < 0)
                return SERVER_UNKNOWN;
        rows = json_object_get(answer.json, "Processes");
        if (answer.status != 200 || !json_is_array(rows))
                return SERVER_UNKNOWN;
        json_array_foreach (rows, i, row) {
                json_auto_t *words = json_pack("[O]", json_array_get(row, json_array_size(row) - 1));

                if (!words)
                        return SERVER_UNKNOWN;
                if (database_starts_server(words))
                        return SERVER_FOUND;
        }
        return SERVER_ABSENT;
}

/* `found` gets what the engine says of the container. */
static ServerSearch find_server(const App *app, const Instance *one_off, const Service *service, JsonAnswer *found) {
        _cleanup_docker_ DockerClient *engine = app_engine_try(app, one_off->machine);
        ServerSearch search;

        if (!inspect(app, engine, one_off, found))
                return SERVER_UNKNOWN;
        if (is_server(found))
                return SERVER_FOUND;
        if (!is_running(found) || !service_has_common_database(service))
                return SERVER_ABSENT;
        search = find_server_process(engine, container_name(app, one_off).text);
        /* That request also fails for a container that has just ended. */
        if (search == SERVER_UNKNOWN && inspect(app, engine, one_off, found) && !is_running(found))
                return SERVER_ABSENT;
        return search;
}

static int check_no_server(App *app, const Instance *one_off, const Service *service) {
        const MachineLabel machine = fleet_machine_label(one_off->machine);
        const AppName container = container_name(app, one_off);
        _cleanup_json_answer_ JsonAnswer found = {0};
        const ServerSearch search = find_server(app, one_off, service, &found);

        if (search == SERVER_ABSENT)
                return 0;
        if (search == SERVER_UNKNOWN)
                return ui_fail(
                        app->ui,
                        "the container engine of %s cannot be asked whether %s of an earlier \"faering app run\" still "
                        "has the files of %s open. Nothing was changed: try again when %s",
                        machine.text, container.text, service->name,
                        is_running(&found) ? "that container has ended" : "that engine runs");
        return ui_fail(
                app->ui,
                "an earlier \"faering app run\" still runs the database of %s, and a second server on its files would "
                "lose data. Nothing was changed: wait until it has ended, or run \"faering containers %s %s\" on %s",
                service->name, is_running(&found) ? "stop" : "rm", container.text, machine.text);
}

int app_check_left_servers(App *app, const Service *service) {
        if (service->n_writes == 0 || service->has_several_writers)
                return 0;
        instances_foreach (&app->state.instances, instance) {
                const Service *own = application_service(&app->state, instance->service.text);

                if (!instance->is_one_off || !instance->is_present || instance_has_stopped(instance))
                        continue;
                if (!str_equals(instance->service.text, service->name) &&
                    !(own && services_share_database(own, service)))
                        continue;
                if (check_no_server(app, instance, service) != 0)
                        return UI_FAILED;
        }
        return 0;
}
