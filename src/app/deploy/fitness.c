/* An engine's own warnings reach only the unit's log, so a deploy asks the machines beforehand. */
#include "app/deploy/fitness.h"

#include "app/deploy/engine.h"
#include "app/deploy/images.h"
#include "base/json.h"
#include "client/fleet/images.h"
#include "client/fleet/machines.h"
#include "client/fleet/memory-limits.h"
#include "client/fleet/names.h"

/* The answers of /faering/v1/usage, by the machine's ID. */
static json_t *ask_machines(App *app) {
        _cleanup_string_list_ StringList ids = {0};
        json_auto_t *machines = json_array();

        (void)app_list_machines(app, &ids); /* it has said why */
        for (size_t i = 0; i < ids.length; i++)
                (void)json_array_append_new(machines, json_pack("{s:s, s:b}", "id", ids.items[i], "present", true));
        return fleet_ask_machines(app->fleet, "usage?units=false", machines);
}

static bool is_planned_on(App *app, const char *service, const char *machine) {
        for (size_t i = 0; i < app->planned.keys.length; i++)
                if (str_equals(app->planned.values.items[i], machine) &&
                    str_equals(instance_service_of(app->name, app->planned.keys.items[i], NULL).text, service))
                        return true;
        return false;
}

static void add_name(Buffer *names, const char *machine) {
        (void)buffer_printf(names, "%s%s", buffer_length(names) > 0 ? ", " : "", fleet_machine_label(machine).text);
}

static void check_memory(App *app, const char *service, json_t *machines) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const json_t *machine;
        const char *id;

        json_object_foreach (machines, id, machine)
                if (json_is_false(json_object_get(machine, "memoryLimits")) && is_planned_on(app, service, id))
                        add_name(&names, id);
        if (buffer_length(&names) > 0)
                app_warn(app, "the memory limit of %s is not enforced on %s: " MEMORY_LIMITS_REASON, service,
                         buffer_string(&names) ?: "");
}

/* Leaves `ret` without an architecture if no machine has the image. */
static void inspect_image(App *app, const char *name, json_t *machines, JsonAnswer *ret) {
        const json_t *machine;
        const char *id;

        json_object_foreach (machines, id, machine) {
                _cleanup_docker_ DockerClient *engine = app_engine_try(app, id);

                if (engine && docker_ask_about(engine, "GET", "images", name, "/json", NULL, ret) == 0 &&
                    ret->status == 200)
                        return;
        }
}

/* A service that names no machines can move to any of them later. */
static void check_architecture(App *app, const char *service, const json_t *work, const char *image, json_t *machines) {
        const bool is_free = json_array_size(json_object_get(json_object_get(work, "unit"), "machines")) == 0;
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer found = {0};
        const char *id, *architecture;
        const json_t *machine;

        inspect_image(app, image, machines, &found);
        architecture = json_text(found.json, "Architecture");
        json_object_foreach (machines, id, machine)
                if (fleet_image_is_foreign(architecture, json_text(machine, "architecture")) &&
                    (is_free || is_planned_on(app, service, id)))
                        add_name(&names, id);
        if (buffer_length(&names) > 0)
                app_warn(app,
                         "the image of %s is for %s, and cannot run on %s without an emulator. Name "
                         "machines that fit under \"x-faering: machines:\"",
                         service, architecture, buffer_string(&names) ?: "");
}

void app_warn_of_missing_ipv4(App *app) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        json_auto_t *machines = ask_machines(app);
        const json_t *machine;
        const char *id;

        json_object_foreach (machines, id, machine)
                if (json_flag(machine, "onlyIPv6"))
                        add_name(&names, id);
        if (buffer_length(&names) > 0)
                app_note(app, NOTE(.kind = NOTE_WARNING, .is_known = app->state.current),
                         "services and builds on %s reach nothing outside the cluster, since there is only IPv6. "
                         "Containers have only IPv4, unless they have \"network_mode: host\"",
                         buffer_string(&names) ?: "");
}

static bool needs_network_on(App *app, const Version *version, const char *machine) {
        version_foreach (version, service)
                if (service->n_cluster > 0 && is_planned_on(app, service->name, machine))
                        return true;
        return false;
}

static void check_network(App *app, const Version *version) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error ignored = ERROR_NONE; /* the end of the deploy asks again */
        const json_t *machine;
        size_t i;

        if (fleet_client_call(app->fleet, "GET", NULL, &answer, &ignored, "/faering/v1/network") < 0)
                return;
        json_array_foreach (json_object_get(answer.json, "machines"), i, machine)
                if (*json_text(machine, "problem") && needs_network_on(app, version, json_text(machine, "id")))
                        app_warn(app, "services are planned for %s, where the cluster network does not work: %s",
                                 fleet_machine_label(json_text(machine, "id")).text, json_text(machine, "problem"));
}

void app_warn_of_unfit_machines(App *app, const AppDraft *draft) {
        json_auto_t *machines = NULL;
        const char *service;
        const json_t *work;

        check_network(app, draft->version);
        json_object_foreach (draft->work, service, work) {
                const json_t *create = json_object_get(json_object_get(work, "container"), "create");
                const bool has_limit = json_int(json_object_get(create, "HostConfig"), "Memory") > 0;
                const bool is_own_image = str_starts_with(json_text(create, "Image"), APP_REPOSITORY ":");

                if (!machines && (has_limit || is_own_image))
                        machines = ask_machines(app);
                if (has_limit)
                        check_memory(app, service, machines);
                if (is_own_image) /* a registry gives each machine the image that fits */
                        check_architecture(app, service, work, json_text(create, "Image"), machines);
        }
}
