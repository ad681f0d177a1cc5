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

        instances_foreach (&app->state.instances, instance)
                if (instance->is_present && !json_object_get(all, instance->machine))
                        (void)json_object_set_new(all, instance->machine, ask_engine(app, instance->machine));
        return all;
}

/* During a move, the container may still run on the machine that the unit has left. */
json_t *app_running_ports(const App *app, const Instance *instance, const json_t *running) {
        return json_object_get(json_object_get(running, instance->machine),
                               app_container_name(app->name, instance->service.text, instance->number).text);
}

/* While a new text waits, the container that runs is that of the earlier text. */
static bool is_held_back(const Instance *instance) {
        const char *progress = instance->state.progress;

        if (*instance->waiting || !str_equals(instance->state.hash, instance->hash))
                return true;
        return str_starts_with(progress, PROGRESS_WAITING) && !str_starts_with(progress, PROGRESS_NETWORK);
}

UnitVerdict app_judge_instance(const App *app, const Instance *instance, const json_t *running) {
        const UnitVerdict told = application_verdict(&app->state, instance);
        const bool may_lag = (told.kind == VERDICT_STARTING && !verdict_is_running(&told)) ||
                             told.reason == REASON_RESTARTING ||
                             (told.reason == REASON_NOT_STARTED && instance->desired == UNIT_LAUNCHED);

        if (may_lag && !is_held_back(instance) && app_running_ports(app, instance, running))
                return verdict_of_reason(REASON_AT_WORK, "");
        return told;
}
