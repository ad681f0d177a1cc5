/* Follows started units side by side, by the states that their machines report. */
#include "cli/fleet/started.h"

#include <unistd.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "cli/fleet/log-tail.h"
#include "fleet/unit/verdict.h"

enum {
        PAUSE_MSEC = 20,   /* between two rounds, so that a busy cluster does not keep the command busy */
        SETTLE_MSEC = 100, /* a simple service is active until its program is found to be missing */
        TELL_MSEC = 1000,  /* what is quicker is not worth a line */
        ATTEMPT_SEC = 2,
        LOGS_MAX = 3, /* failures whose logs are printed */
};

typedef enum Outcome { OUTCOME_RUNS, OUTCOME_PENDING, OUTCOME_FAILED } Outcome; /* the worst counts */

typedef struct Started {
        const char *name;
        bool fresh, oneshot;
        bool rolls; /* it is global, and an unfinished update has left machines with different files */
        Outcome outcome;
        json_t *told; /* machine ID → the last line of progress; true after its failure was reported */
} Started;

typedef struct Starts {
        FleetLook *look;
        Started *items;
        size_t length;
        Usec begun;
        uint64_t changes; /* the daemon's number of its last change */
        size_t logs;      /* printed so far */
} Starts;

static void starts_deinit(Starts *starts) {
        for (size_t i = 0; i < starts->length; i++)
                json_decref(starts->items[i].told);
        free(starts->items);
}

/* ---- one unit on one machine ---- */

/* A start has succeeded once the program runs. Only "faering fleet update" and a deploy wait for its health. */
static Outcome judge(const Started *unit, const json_t *row) {
        const StateRecord state = state_record_borrow(row);
        const UnitVerdict verdict = unit_verdict(&state, unit->oneshot);
        const bool has_crashed =
                unit->fresh && *verdict.crash && (verdict.is_up || verdict.kind != VERDICT_DONE || !unit->oneshot);

        if (!verdict.is_launched || verdict.reason == REASON_WAITS || str_equals(state.progress, PROGRESS_READING_LOG))
                return OUTCOME_PENDING;
        if (has_crashed) /* a unit in a loop of restarts hardly ever shows anything but its start */
                return OUTCOME_FAILED;
        if (verdict.kind == VERDICT_DONE || (verdict.is_up && verdict_is_running(&verdict)))
                return OUTCOME_RUNS;
        return verdict.kind == VERDICT_STARTING ? OUTCOME_PENDING : OUTCOME_FAILED;
}

static void name_machine(FleetLook *look, const char *id, Buffer *to) {
        json_t *machines = NULL;

        (void)fleet_look_machines(look, id, &machines); /* the ID will do without them */
        fleet_format_machine(machines, id, false, to);
}

static void tell_failure(Starts *starts, const Started *unit, const json_t *state) {
        const char *machine = json_text(state, "machine"), *active = json_text(state, "active");
        bool rests = str_equals(active, "failed") || str_equals(active, "inactive");
        const char *why = json_text(
                state, (rests && *json_text(state, "text")) || !*json_text(state, "ended") ? "text" : "ended");
        FleetGroup *group = starts->look->group;
        _cleanup_buffer_ Buffer where = BUFFER_INIT;

        if (json_flag(unit->told, machine))
                return;
        (void)json_object_set_new(unit->told, machine, json_true());
        name_machine(starts->look, machine, &where);
        fleet_complain(group, "%s is %s on %s%s%s", unit->name, rests ? active : "being restarted",
                       buffer_string(&where) ?: "", *why ? ": " : "", why);
        if (starts->logs++ >= LOGS_MAX)
                return;
        fleet_print_log_tail(group, unit->name, machine, FLEET_TAIL_LINES, "    ", stderr);
}

static const char *describe_progress(const json_t *state) {
        const char *sub = json_text(state, "sub");

        if (*json_text(state, "ended")) /* its failure is reported in a moment */
                return NULL;
        if (*json_text(state, "progress"))
                return json_text(state, "progress");
        if (str_equals(sub, "start-pre"))
                return "running ExecStartPre=";
        if (str_equals(sub, "start-post"))
                return "running ExecStartPost=";
        return str_equals(sub, "start") ? "waiting for ExecStart= to finish or to report that it is ready" : NULL;
}

static void tell_progress(Starts *starts, const Started *unit, const json_t *state) {
        const char *machine = json_text(state, "machine"), *progress = describe_progress(state);
        _cleanup_buffer_ Buffer where = BUFFER_INIT;

        if (!progress || clock_monotonic() - starts->begun < TELL_MSEC * USEC_PER_MSEC ||
            json_flag(unit->told, machine) || str_equals(progress, json_text(unit->told, machine)))
                return;
        (void)json_object_set_new(unit->told, machine, json_string(progress));
        name_machine(starts->look, machine, &where);
        fleet_complain(starts->look->group, "%s on %s: %s", unit->name, buffer_string(&where) ?: "", progress);
}

/* ---- one unit ---- */

static Outcome follow_on(Starts *starts, Started *unit, const json_t *answer, const char *machine) {
        const json_t *state;
        size_t i;

        if (json_flag(unit->told, machine))
                return OUTCOME_FAILED;
        json_array_foreach (json_object_get(answer, "states"), i, state) {
                Outcome outcome = judge(unit, state);

                if (!str_equals(json_text(state, "machine"), machine))
                        continue;
                if (!unit->rolls && !str_equals(json_text(state, "hash"), json_text(answer, "hash"))) {
                        unit->fresh = true; /* its file was replaced, and the machine has yet to hear of it */
                        return OUTCOME_PENDING;
                }
                if (outcome == OUTCOME_FAILED)
                        tell_failure(starts, unit, state);
                else if (outcome == OUTCOME_PENDING)
                        tell_progress(starts, unit, state);
                return outcome;
        }
        return OUTCOME_PENDING;
}

/* Waits for all machines, so that each failure is reported. */
static int follow_global(Starts *starts, Started *unit, const json_t *states) {
        FleetGroup *group = starts->look->group;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *roll = NULL;
        int code = fleet_ask_of(group, "/faering/v1/explain", unit->name, &answer)
                           ?: fleet_get_of(group, "/faering/v1/rolls", unit->name, &roll);
        size_t counts[OUTCOME_FAILED + 1] = {0}, i;
        const json_t *machine;

        if (code != 0)
                return code;
        unit->rolls = roll;
        json_array_foreach (json_object_get(answer.json, "machines"), i, machine)
                if (json_flag(machine, "here"))
                        counts[follow_on(starts, unit, states, json_text(machine, "machine"))]++;
        if (counts[OUTCOME_PENDING] > 0)
                unit->outcome = OUTCOME_PENDING;
        else
                unit->outcome = counts[OUTCOME_RUNS] > 0 && counts[OUTCOME_FAILED] == 0 ? OUTCOME_RUNS : OUTCOME_FAILED;
        if (unit->outcome == OUTCOME_FAILED && counts[OUTCOME_FAILED] == 0)
                fleet_complain(group, "no machine can run %s; \"%s explain %s\" shows why", unit->name, group->program,
                               shell_word(unit->name).text);
        return 0;
}

static int follow(Starts *starts, Started *unit) {
        json_auto_t *states = NULL, *known = NULL;
        int code = fleet_look_unit(starts->look, unit->name, &known)
                           ?: fleet_get_of(starts->look->group, "/faering/v1/states", unit->name, &states);

        if (code != 0)
                return code;
        if (!str_equals(json_text(known, "desiredState"), "launched")) {
                fleet_complain(starts->look->group, "%s was %s meanwhile", unit->name, known ? "stopped" : "destroyed");
                unit->outcome = OUTCOME_FAILED;
                return 0;
        }
        if (!states) { /* the daemon is fleet 1.0's */
                unit->outcome = fleet_wait_active(starts->look, unit->name) == 0 ? OUTCOME_RUNS : OUTCOME_FAILED;
                return 0;
        }
        unit->oneshot = fleet_unit_is_oneshot(known);
        if (fleet_unit_is_global(known))
                return follow_global(starts, unit, states);
        unit->outcome = follow_on(starts, unit, states, json_text(known, "machineID"));
        return 0;
}

/* ---- all of them ---- */

/* Returns after a second at the latest, so that progress is told in time. */
static int wait_for_change(Starts *starts) {
        FleetGroup *group = starts->look->group;

        (void)usleep(PAUSE_MSEC * 1000);
        fleet_look_again(starts->look);
        return fleet_check(group, fleet_client_await_change(&group->client, &starts->changes, 1, &group->error));
}

static int follow_all(Starts *starts, const FleetWaiting *waiting) {
        Usec limit = min_of(waiting->attempts, (uint64_t)UINT32_MAX) * ATTEMPT_SEC * USEC_PER_SEC;

        for (;;) {
                const Started *pending = NULL;
                int code;

                for (size_t i = 0; i < starts->length; i++) {
                        code = starts->items[i].outcome == OUTCOME_PENDING ? follow(starts, &starts->items[i]) : 0;
                        if (code != 0)
                                return code;
                        if (!pending && starts->items[i].outcome == OUTCOME_PENDING)
                                pending = &starts->items[i];
                }
                if (!pending)
                        return 0;
                if (limit > 0 && clock_monotonic() - starts->begun >= limit)
                        return fleet_fail(starts->look->group, "timed out waiting for %s, which is still starting",
                                          pending->name);
                code = wait_for_change(starts);
                if (code != 0)
                        return code;
        }
}

int fleet_wait_started(FleetLook *look, const StringList *names, const StringList *fresh, const FleetWaiting *waiting) {
        _cleanup_(starts_deinit) Starts starts = {.look = look, .begun = clock_monotonic()};
        int code;

        starts.items = calloc(names->length + 1, sizeof(*starts.items));
        if (!starts.items)
                return CLI_FAILED;
        for (size_t i = 0; i < names->length; i++)
                starts.items[starts.length++] = (Started){
                        .name = names->items[i],
                        .fresh = string_list_contains(fresh, names->items[i]),
                        .outcome = OUTCOME_PENDING,
                        .told = json_object(),
                };
        code = follow_all(&starts, waiting);
        if (code == 0 && fresh->length > 0) {
                (void)usleep(SETTLE_MSEC * 1000);
                for (size_t i = 0; i < starts.length; i++)
                        if (starts.items[i].fresh && starts.items[i].outcome == OUTCOME_RUNS)
                                starts.items[i].outcome = OUTCOME_PENDING;
                code = follow_all(&starts, waiting);
        }
        for (size_t i = 0; code == 0 && i < starts.length; i++)
                if (starts.items[i].outcome == OUTCOME_FAILED)
                        code = CLI_FAILED;
        return code;
}
