/* Asks the engines which containers of an application run at this moment, and which ports they have got. */
#include "app/deploy/app.h"
#include "app/deploy/engine.h"
#include "base/app-labels.h"
#include "base/json.h"

static json_t *ask_engine(const App *app, const char *machine) {
        _cleanup_free_ char *target = str_printf(
                "/containers/json?filters=%%7B%%22label%%22:%%5B%%22" APPLICATION_LABEL "=%s%%22%%5D%%7D", app->name);
        _cleanup_docker_ DockerClient *engine = target ? app_engine_try(app, machine) : NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_t *all, *container, *port;
        size_t i, k;

        if (engine)
                (void)docker_request(engine, "GET", target, NULL, &answer);
        if (!json_is_array(answer.json))
                return json_null();
        all = json_object();
        json_array_foreach (answer.json, i, container) {
                json_t *ports = json_array();

                json_array_foreach (json_object_get(container, "Ports"), k, port) {
                        const char *address = json_text(port, "IP");
                        const bool is_any = str_equals(address, "0.0.0.0") || str_equals(address, "::");
                        _cleanup_free_ char *text =
                                str_printf("%s%s%lld->%lld/%s", is_any ? "" : address, is_any ? "" : ":",
                                           (long long)json_int(port, "PublicPort"),
                                           (long long)json_int(port, "PrivatePort"), json_text(port, "Type"));

                        if (text && json_int(port, "PublicPort") > 0)
                                (void)app_list_add(ports, text);
                }
                (void)json_object_set_new(all, json_item(json_object_get(container, "Names"), 0) + 1, ports);
        }
        return all;
}

json_t *app_running_containers(const App *app) {
        json_t *all = json_object();
        const json_t *entry;
        const char *unit;

        json_object_foreach (app->units, unit, entry) {
                const char *machine = json_text(entry, "machine");

                if (json_flag(entry, "present") && !json_object_get(all, machine))
                        (void)json_object_set_new(all, machine, ask_engine(app, machine));
        }
        return all;
}

/* During a move, the container may still run on the machine that the unit has left. */
json_t *app_running_ports(const App *app, const char *service, unsigned number, const json_t *running) {
        const json_t *entry = json_object_get(app->units, app_unit_name(app->name, service, number, "service").text);

        return json_object_get(json_object_get(running, json_text(entry, "machine")),
                               app_container_name(app->name, service, number).text);
}

Instance app_judge_instance(const App *app, const char *service, unsigned number, const json_t *running) {
        const char *kind = json_text(app_service(app->pending, service) ?: app_service(app->current, service), "kind");
        const json_t *entry = json_object_get(app->units, app_unit_name(app->name, service, number, "service").text);

        if (app_running_ports(app, service, number, running))
                return instance_judge_running(entry, kind);
        return instance_judge(entry, kind);
}
