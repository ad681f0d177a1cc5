/* Looks for a program on one machine after the other, until one has it. Usually the first does. */
#include "cli/fleet/programs.h"

#include "base/json.h"
#include "fleet/unit/programs.h"

enum { ASK_SEC = 8 }; /* the daemon waits less for another machine's */

/* `machine` NULL: the one of the daemon that this command talks to. */
static bool lacks(FleetGroup *group, const char *machine, const char *program) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        HttpCallSpec spec = {.url = &group->client.endpoint,
                             .head_timeout = min_of(group->client.request_timeout, ASK_SEC * USEC_PER_SEC)};

        (void)buffer_append_string(&target, "/faering/v1/programs?name=");
        (void)url_encode(&target, URL_SEGMENT, slice_from(program));
        if (machine) {
                (void)buffer_append_string(&target, "&machine=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(machine));
        }
        spec.target = buffer_string(&target);
        return spec.target && json_call(&group->client.loop, group->client.http, &spec, &answer, NULL) >= 0 &&
               json_is_false(json_object_get(answer.json, "found"));
}

static bool all_lack(FleetLook *look, const char *program) {
        json_t *machines, *machine;
        size_t i;

        if (!lacks(look->group, NULL, program) || fleet_look_machines(look, NULL, &machines) != 0)
                return false;
        json_array_foreach (machines, i, machine)
                if (!lacks(look->group, json_text(machine, "id"), program))
                        return false;
        return true;
}

bool fleet_program_is_missing(FleetLook *look, const char *program) {
        if (!look->programs)
                look->programs = json_object();
        if (!json_object_get(look->programs, program))
                (void)json_object_set_new(look->programs, program, json_boolean(all_lack(look, program)));
        return json_flag(look->programs, program);
}

void fleet_warn_of_programs(FleetLook *look, json_t *unit, StringList *told) {
        _cleanup_unit_programs_ UnitPrograms programs = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        if (fleet_read_options(unit, &file) < 0 || unit_programs_find(&file, &programs) < 0)
                return;
        for (size_t i = 0; i < programs.needed.length; i++) {
                const char *program = programs.needed.items[i];
                _cleanup_free_ char *text = NULL;

                if (string_list_contains(told, program) || !fleet_program_is_missing(look, program))
                        continue;
                (void)string_list_add(told, program);
                text = unit_program_describe(program);
                fleet_complain(look->group, "warning: %s: %s", json_text(unit, "name"), text ?: "");
        }
}
