/* The requests of client/fleet as verbs want them: a failure is printed, and becomes the exit code. */
#include "base/json.h"
#include "cli/fleet-group.h"
#include "client/fleet/names.h"

int fleet_check(FleetGroup *group, int r) {
        const int code = ui_check(&group->ui, r, &group->error);

        group->error = ERROR_NONE; /* a later failure may have no text */
        return code;
}

int fleet_complain_answer(FleetGroup *group, const JsonAnswer *answer) {
        return fleet_check(group, fleet_error_refused(&group->client, NULL, answer, &group->error));
}

int fleet_complain_foreign(FleetGroup *group, const JsonAnswer *answer) {
        return fleet_check(group, fleet_error_foreign(&group->client, answer, &group->error));
}

int fleet_send(FleetGroup *group, const FleetRequest *request, JsonAnswer *ret) {
        return fleet_check(group, fleet_client_send(&group->client, request, ret, &group->error));
}

int fleet_request(FleetGroup *group, const char *method, const char *target, const char *body, JsonAnswer *ret) {
        return fleet_send(group, &(FleetRequest){.method = method, .target = target, .body = body}, ret);
}

int fleet_request_own(FleetGroup *group, const char *method, const char *target, const char *body, const char *key,
                      JsonAnswer *ret) {
        return fleet_send(group, &(FleetRequest){.method = method, .target = target, .body = body, .key = key}, ret);
}

int fleet_list(FleetGroup *group, const char *resource, const char *key, json_t **ret) {
        return fleet_check(group, fleet_client_list(&group->client, resource, key, ret, &group->error));
}

int fleet_ask_of(FleetGroup *group, const char *resource, const char *name, JsonAnswer *ret) {
        _cleanup_free_ char *target = fleet_unit_target(resource, name);

        return fleet_request(group, "GET", target, NULL, ret);
}

int fleet_get_of(FleetGroup *group, const char *resource, const char *name, json_t **ret) {
        return fleet_check(group, fleet_client_get_of(&group->client, resource, name, ret, &group->error));
}

int fleet_get_unit(FleetGroup *group, const char *name, json_t **ret) {
        return fleet_get_of(group, "/fleet/v1/units", name, ret);
}

int fleet_set_desired(FleetGroup *group, const char *what, const char *name, const char *desired) {
        _cleanup_free_ char *target = fleet_unit_target("/fleet/v1/units", name), *body = fleet_desired_body(desired);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!body)
                return fleet_check(group, -ENOMEM);
        return fleet_send(group, &(FleetRequest){.method = "PUT", .target = target, .body = body, .what = what},
                          &answer);
}

void fleet_print_answer(const JsonAnswer *answer) {
        const char *body = answer->body ?: "";

        printf("%s%s", body, str_ends_with(body, "\n") ? "" : "\n");
}

char *fleet_desired_body(const char *desired) {
        return str_printf("{\"desiredState\":\"%s\"}", desired);
}

void fleet_format_machine(json_t *machines, const char *id, bool full, Buffer *text) {
        json_t *machine;
        size_t i;

        (void)buffer_append_string(text, full ? id : fleet_machine_label(id).text);
        json_array_foreach (machines, i, machine)
                if (str_equals(json_text(machine, "id"), id) && *json_text(machine, "primaryIP"))
                        (void)buffer_printf(text, "/%s", json_text(machine, "primaryIP"));
}
