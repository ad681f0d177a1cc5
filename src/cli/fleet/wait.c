/*
 * Waiting until units are where they are wanted. The daemon says when (fleet_look_wait()), so one request is enough for what takes
 * its time; where it cannot (fleet 1.0's), or says so of one unit among many, it is looked at every 50 ms.
 */
#include <unistd.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "cli/fleet/look.h"
#include "fleet/unit/state.h"

enum { LOOK_MSEC = 50, WINDOW_SEC = 2, ACTIVE_SEC = 2, SETTLE_MSEC = 100, WAIT_SEC_MAX = 20, TELL_SEC = 2 };

typedef struct Wait {
        FleetLook *look;
        const char *name, *until; /* as for fleet_look_wait() */
        Usec end;                 /* 0: none */
        bool asked;
        Usec tell;                /* when people are told why it takes so long; 0: they were, or are not to be */
} Wait;

static bool awaits_end(const Wait *wait) {
        return str_equals(wait->until, "stopped") || str_equals(wait->until, "gone");
}

bool fleet_tell_if_engine_is_awaited(FleetGroup *group, const char *name) {
        json_auto_t *states = NULL;
        const json_t *state;
        size_t i;

        (void)fleet_list(group, "state", "states", &states);
        json_array_foreach (states, i, state)
                if (str_equals(json_text(state, "name"), name) && str_equals(json_text(state, "systemdSubState"), SUB_CONTAINER)) {
                        fleet_complain(group, "%s is " PROGRESS_CONTAINER " on %s", name, json_text(state, "machineID"));
                        return true;
                }
        return false;
}

static void tell_engine(Wait *wait) {
        if (awaits_end(wait) && wait->tell && clock_monotonic() >= wait->tell)
                wait->tell = fleet_tell_if_engine_is_awaited(wait->look->group, wait->name) ? 0 : clock_monotonic() + TELL_SEC * USEC_PER_SEC;
}

/* Sleeps until the next look. False when the time is over. */
static bool wait_more(Wait *wait) {
        Usec now = clock_monotonic(), left = wait->end ? wait->end - min_of(wait->end, now) : USEC_INFINITY;
        FleetLook *look = wait->look;

        if (left == 0)
                return false;
        tell_engine(wait);
        if (wait->tell && (wait->tell <= now || wait->tell - now < left))
                left = wait->tell > now ? wait->tell - now : 0;
        if (wait->asked || look->many || look->polls)
                (void)usleep(LOOK_MSEC * 1000);
        if (!wait->asked) /* what changed before the unit was looked at must not be waited for */
                look->changes = 0;
        if (look->polls)
                fleet_look_again(look);
        else
                fleet_look_wait(look, wait->name, wait->until, min_of(left / USEC_PER_SEC + 1, (Usec)WAIT_SEC_MAX));
        wait->asked = true;
        return true;
}

/* `seconds`: 0 for no end. Where nothing is known of the unit, the first question waits already. */
static Wait wait_begin(FleetLook *look, const char *name, const char *until, uint64_t seconds) {
        Usec now = clock_monotonic();
        Wait wait = {.look = look, .name = name, .until = until, .end = seconds ? now + seconds * USEC_PER_SEC : 0};

        if (!look->group->old && (str_equals(until, "launched") || str_equals(until, "loaded") || awaits_end(&wait)))
                wait.tell = now + TELL_SEC * USEC_PER_SEC;
        if (!look->many && !look->polls && !json_object_get(look->units, name))
                (void)wait_more(&wait);
        return wait;
}

static bool unit_is_there(json_t *unit, const char *desired, const char *action) {
        const char *current = json_string_value(json_object_get(unit, "currentState"));

        /* global units have no state of their own: their being wanted is all there is to wait for */
        if (!current || str_equals(current, desired))
                return true;
        /* one that no machine can take does not run, and neither does one that waits for its volume */
        return str_equals(action, "stop") && str_equals(current, "inactive") &&
               (!*json_text(unit, "machineID") || fleet_unit_has_volumes(unit));
}

/* "Unit U loaded on 12345678.../1.2.3.4" */
static int print_reached(FleetLook *look, const char *name, json_t *unit, const char *desired, const char *action) {
        const char *machine = json_text(unit, "machineID");
        _cleanup_buffer_ Buffer where = BUFFER_INIT;
        json_t *machines;
        int code;

        if (!json_object_get(unit, "currentState")) {
                if (!str_equals(action, "submit"))
                        printf("Triggered global unit %s %s\n", name, action);
                else /* fleetctl knew no word for it */
                        printf("Unit %s %s\n", name, look->group->old ? "" : desired);
                return CLI_OK;
        }
        if (!*machine || str_equals(json_text(unit, "currentState"), "inactive")) {
                printf("Unit %s %s\n", name, json_text(unit, "currentState"));
                return CLI_OK;
        }
        code = fleet_look_machines(look, machine, &machines);
        if (code != 0)
                return code;
        fleet_format_machine(machines, machine, false, &where);
        printf("Unit %s %s on %.*s\n", name, desired, (int)buffer_length(&where), buffer_data(&where));
        return CLI_OK;
}

/* Scripts read what fleetctl wrote; people are told where to look. */
static void hint_for_people(const FleetGroup *group, const char *verb, const char *name, const char *what) {
        if (isatty(STDERR_FILENO))
                (void)fprintf(stderr, "\"%s %s %s\" shows %s\n", group->program, verb, name, what);
}

static void complain_late(FleetGroup *group, const char *name, const char *desired, const char *action) {
        static const char late[] = "timed out waiting for unit";

        if (!group->old) {
                fleet_complain(group, "%s %s to be %s; \"%s explain %s\" shows why", late, name, desired, group->program, shell_word(name).text);
                return;
        }
        fleet_complain(group, "Error waiting for units: %s %s to report state %s", late, name, desired);
        if (str_equals(action, "start") || str_equals(action, "load"))
                fleet_complain(group, "Error waiting for unit states, exit status: %s %s to report state %s", late, name, desired);
        hint_for_people(group, "explain", name, "why");
}

/* A unit that no machine can take waits until one can. */
static void tell_why(Wait *wait, json_t *unit) {
        FleetGroup *group = wait->look->group;
        _cleanup_free_ char *target = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!wait->tell || clock_monotonic() < wait->tell || awaits_end(wait))
                return;
        wait->tell = 0;
        if (*json_text(unit, "machineID") && !fleet_unit_has_key(unit, "Needs"))
                return;
        target = fleet_unit_target("/faering/v1/explain", wait->name);
        if (target && fleet_request(group, "GET", target, NULL, &answer) == 0 && answer.status == 200 &&
            (!*json_text(unit, "machineID") || *json_text(answer.json, "waitsForUnit")))
                fleet_complain(group, "%s is waiting: %s; \"%s explain %s\" shows what to change", wait->name,
                               json_text(answer.json, "summary"), group->program, shell_word(wait->name).text);
}

int fleet_wait_state(FleetLook *look, const char *name, const char *desired, const char *action,
                     const FleetWaiting *waiting) {
        FleetGroup *group = look->group;
        Wait wait = wait_begin(look, name, str_equals(action, "stop") ? "stopped" : desired, waiting->attempts * WINDOW_SEC);

        do {
                json_t *unit = NULL;
                int code = fleet_look_unit(look, name, &unit);
                bool there = unit && unit_is_there(unit, desired, action);

                if (code != 0)
                        return code;
                if (!unit) {
                        fleet_complain_after(group, "Error waiting for units: ", "unit %s is gone", name);
                        return CLI_FAILED;
                }
                if (there)
                        code = print_reached(look, name, unit, desired, action);
                else
                        tell_why(&wait, unit);
                json_decref(unit);
                if (there)
                        return code;
        } while (wait_more(&wait));
        complain_late(group, name, desired, action);
        return CLI_FAILED;
}

static void complain_not_active(FleetGroup *group, const char *name, const char *active) {
        if (!group->old) {
                fleet_complain(group, "%s is %s; \"%s status %s\" shows details", name, *active ? active : "not there yet", group->program, shell_word(name).text);
                return;
        }
        for (int i = 0; i < 2; i++)
                fleet_complain(group, "Error waiting for %s Failed to find an active unit %s within 2s, err: Failed to fetch states within 2s",
                               i == 0 ? "units:" : "systemd unit states, err:", name);
        hint_for_people(group, "status", name, "details");
}

bool fleet_unit_is_oneshot(json_t *unit) {
        _cleanup_unitfile_ UnitFile file = {0};

        return fleet_read_options(unit, &file) >= 0 && unit_is_oneshot(&file);
}

/* A oneshot that is over is fine; fleetctl did not think so. */
static bool may_be_over(FleetLook *look, const char *name, json_t *state) {
        json_auto_t *unit = NULL;

        return !look->group->old && str_equals(json_text(state, "systemdActiveState"), "inactive") &&
               fleet_look_unit(look, name, &unit) == 0 && unit && fleet_unit_is_oneshot(unit);
}

/* A unit that was started should be active soon; a failure is better told now than never. */
int fleet_wait_active(FleetLook *look, const char *name) {
        Wait wait = wait_begin(look, name, "active", ACTIVE_SEC);
        const char *active;

        for (;;) {
                json_auto_t *state = NULL;
                int code = fleet_look_state(look, name, &state);

                active = json_text(state, "systemdActiveState");
                if (code != 0 || str_equals(active, "active"))
                        return code;
                if (str_equals(active, "failed") || !wait_more(&wait)) {
                        if (may_be_over(look, name, state))
                                return CLI_OK;
                        complain_not_active(look->group, name, active);
                        return CLI_FAILED;
                }
        }
}

int fleet_check_settled(FleetLook *look, const StringList *names) {
        (void)usleep(SETTLE_MSEC * 1000);
        fleet_look_again(look);
        for (size_t i = 0; i < names->length; i++) {
                json_auto_t *state = NULL;
                int code = fleet_look_state(look, names->items[i], &state);

                if (code == 0 && str_equals(json_text(state, "systemdActiveState"), "failed")) {
                        complain_not_active(look->group, names->items[i], "failed");
                        code = CLI_FAILED;
                }
                if (code != 0)
                        return code;
        }
        return 0;
}

/* A unit that has failed is not active either. Until its agent has heard of the stop, though, a new start would change nothing. */
static bool state_is_started(json_t *state) {
        const char *active = json_text(state, "active");

        return json_is_true(json_object_get(state, "launched")) || (!str_equals(active, "inactive") && !str_equals(active, "failed"));
}

static bool state_is_active(json_t *state) {
        const char *active = json_text(state, "systemdActiveState");

        return !str_equals(active, "inactive") && !str_equals(active, "failed");
}

int fleet_wait_stopped(FleetGroup *group, const char *name, const FleetWaiting *waiting) {
        _cleanup_fleet_look_ FleetLook look = fleet_look(group, 1);
        Wait wait = wait_begin(&look, name, "stopped", waiting->attempts * WINDOW_SEC);

        do {
                json_t *states = NULL, *state;
                json_auto_t *own = NULL; /* fleet 1.0 has none */
                int code = fleet_get_of(group, "/faering/v1/states", name, &own) ?: fleet_list(group, "state", "states", &states);
                bool active = false;
                size_t i;

                if (code != 0)
                        return code;
                json_array_foreach (states, i, state)
                        active = active || (str_equals(json_text(state, "name"), name) && state_is_active(state));
                json_decref(states);
                json_array_foreach (json_object_get(own, "states"), i, state)
                        active = active || (json_is_true(json_object_get(state, "present")) && state_is_started(state));
                if (!active)
                        return 0;
        } while (wait_more(&wait));
        fleet_complain_after(group, "Error waiting for units: ", "timed out waiting for global unit %s to stop on all machines",
                       name);
        return CLI_FAILED;
}

int fleet_wait_unloaded(FleetLook *look, const char *name, const FleetWaiting *waiting) {
        Wait wait = wait_begin(look, name, "stopped", waiting->attempts * WINDOW_SEC);

        do {
                json_auto_t *state = NULL;
                int code = fleet_look_state(look, name, &state);

                if (code != 0 || !state)
                        return code;
        } while (wait_more(&wait));
        fleet_complain_after(look->group, "Error waiting for units: ", "timed out waiting for unit %s to be unloaded", name);
        return CLI_FAILED;
}

int fleet_wait_destroyed(FleetLook *look, const char *name, const FleetWaiting *waiting) {
        Wait wait = wait_begin(look, name, "gone", waiting->attempts * WINDOW_SEC);

        do {
                json_auto_t *unit = NULL, *state = NULL;
                int code = fleet_look_unit(look, name, &unit);

                if (code == 0)
                        code = fleet_look_state(look, name, &state);
                if (code != 0)
                        return code;
                if (!unit && !state)
                        return 0;
        } while (wait_more(&wait));
        fleet_complain_after(look->group, "Error waiting for units: ", "timed out waiting for unit %s to be gone", name);
        return CLI_FAILED;
}
