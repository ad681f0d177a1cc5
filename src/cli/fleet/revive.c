/*
 * start, for units that were launched before. To fleet they have arrived, whatever became of their processes, so
 * asking for "launched" again changes nothing. They are stopped first, which also clears a start limit.
 *
 * Under the name fleetctl nothing is changed: scripts rely on a start that leaves launched units alone, and succeeds.
 */
#include "base/json.h"
#include "cli/fleet/look.h"

/* Of a unit's states, of which a global unit has one for each machine. */
typedef struct Survey {
        size_t all, troubled;  /* troubled: it does not run, or is between two attempts */
        const json_t *example; /* of the troubled */
} Survey;

/* A oneshot that has ended has done its work, and must not do it twice. */
static Survey survey_states(const json_t *answer, bool oneshot) {
        Survey survey = {0};
        const json_t *state;
        size_t i;

        json_array_foreach (json_object_get(answer, "states"), i, state) {
                const char *active = json_text(state, "active");
                bool ended = oneshot && str_equals(json_text(state, "load"), "loaded");
                bool down = str_equals(active, "failed") || (str_equals(active, "inactive") && !ended);

                if (!json_flag(state, "launched") || !str_equals(json_text(state, "hash"), json_text(answer, "hash")))
                        continue;
                survey.all++;
                if (down || str_starts_with(json_text(state, "sub"), "auto-restart")) {
                        survey.troubled++;
                        survey.example = state;
                }
        }
        return survey;
}

static void tell_trouble(const FleetGroup *group, const char *name, const json_t *state, const char *what_next) {
        const char *text = json_text(state, "text");

        fleet_complain(group, "%sUnit %s was started before, and is %s (%s) on %.8s...%s%s; %s",
                       group->old ? "WARNING: " : "", name, json_text(state, "active"), json_text(state, "sub"),
                       json_text(state, "machine"), *text ? ": " : "", text, what_next);
}

/* *ret_stuck: it does not run everywhere, and this command cannot change that. */
static int revive(FleetLook *look, json_t *unit, const FleetWaiting *waiting, StringList *dry, bool *ret_stuck) {
        const char *name = json_text(unit, "name");
        FleetGroup *group = look->group;
        json_auto_t *answer = NULL;
        int code = fleet_get_of(group, "/faering/v1/states", name, &answer);
        Survey survey = survey_states(answer, fleet_unit_is_oneshot(unit));

        if (code != 0 || survey.troubled == 0)
                return code;
        if (group->old) {
                if (str_equals(json_text(survey.example, "active"), "failed"))
                        tell_trouble(group, name, survey.example, "\"fleetctl restart\" starts it again");
                return 0;
        }
        if (survey.troubled < survey.all) { /* fleet can only stop a global unit everywhere */
                tell_trouble(group, name, survey.example,
                             "it runs on other machines, and \"restart\" restarts it on all of them");
                *ret_stuck = true;
                return 0;
        }
        if (dry)
                return string_list_add(dry, name) < 0 ? CLI_FAILED : 0;
        tell_trouble(group, name, survey.example, "starting it again");
        if (!fleet_unit_is_global(unit))
                return fleet_stop_for_restart(group, unit, waiting);
        /* Nothing waits for a global unit to be launched, so its old states must go, or they would pass for the result. */
        return fleet_set_desired(group, "Error starting units", name, "inactive")
                       ?: fleet_wait_unloaded(look, name, waiting);
}

int fleet_revive_units(FleetLook *look, const StringList *names, const FleetWaiting *waiting, StringList *dry,
                       bool *ret_stuck) {
        bool looked = false;

        for (size_t i = 0; i < names->length; i++) {
                json_auto_t *unit = NULL, *state = NULL;
                int code = fleet_look_unit(look, names->items[i], &unit);

                if (code != 0)
                        return code;
                if (!str_equals(json_text(unit, "desiredState"), "launched"))
                        continue;
                code = fleet_look_state(look, names->items[i], &state);
                if (code != 0)
                        return code;
                if (!state ||
                    (str_equals(json_text(state, "systemdActiveState"), "active") && !fleet_unit_is_global(unit)))
                        continue;
                looked = true;
                code = revive(look, unit, waiting, dry, ret_stuck);
                if (code != 0)
                        return code;
        }
        if (looked)
                fleet_look_again(look);
        return 0;
}
