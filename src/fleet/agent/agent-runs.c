/*
 * Keeps the history of each unit's runs for its state, and slows down the restarts of an application's service. The
 * supervisor still restarts that unit at once. Its client then waits for the time that the agent has put beside its files.
 */
#include "fleet/agent/agent-runs.h"

#include <inttypes.h>
#include <sys/wait.h>

#include "base/unit-clients.h"
#include "fleet/agent/agent-files.h"
#include "fleet/agent/agent-memory.h"
#include "fleet/registry/recorder.h"
#include "units/file/value.h"

#define ROUND (2 * USEC_PER_SEC)
#define SLOW (STATE_SLOW_SEC * USEC_PER_SEC)
#define SETUP_MAX (3600 * USEC_PER_SEC) /* what runs for longer is a server, and is not meant to end */

bool run_is_under_way(const char *active, const char *sub) {
        return str_equals(active, "active") || str_equals(active, "reloading") ||
               (str_equals(active, "activating") && !str_starts_with(sub, "auto-restart"));
}

static Usec now_of(const AgentUnit *unit) {
        return unit->agent->host->now(unit->agent->host);
}

static Usec run_length(const AgentUnit *unit) {
        const Usec now = now_of(unit);

        return unit->runs.begun > 0 && now > unit->runs.begun ? now - unit->runs.begun : 0;
}

static void read_restart_terms(const char *text, RunEnd *end) {
        _cleanup_unitfile_ UnitFile file = {0};

        if (!text || unitfile_parse(&file, slice_from(text), NULL, NULL) < 0)
                return;
        for (const UnitOption *option = NULL; (option = unitfile_next(&file, "Service", "RestartSec", option));)
                (void)value_parse_span(slice_from(option->value), &end->delay);
        end->may_cycle = *recorder_application_of(text).text && !unitfile_next(&file, "X-Fleet", "Publish", NULL) &&
                         !unitfile_next(&file, "X-Fleet", "Port", NULL);
}

static void put_off_restart(AgentUnit *unit, Usec pause) {
        const Usec until = now_of(unit) + pause;
        _cleanup_free_ char *text = str_printf("%" PRIu64 "\n", until);

        if (text && agent_put_file(unit, UNIT_CLIENT_PAUSE_FILE, text))
                unit->runs.paused_until = until;
}

void agent_run_begun(AgentUnit *unit) {
        unit->runs.begun = max_of(now_of(unit), unit->runs.paused_until);
        unit->runs.was_cut_off = false;
        unit->runs.memory = (MemoryKills){0};
}

void agent_run_ended(AgentUnit *unit, const SupervisorState *state) {
        const char *text = agent_unit_text(unit);
        UnitRuns *runs = &unit->runs;
        RunEnd end = {.length = run_length(unit), .has_failed = !str_equals(state->result, "success")};

        runs->begun = 0;
        agent_memory_run_ended(unit, end.has_failed);
        if (!str_starts_with(state->sub, "auto-restart")) {
                runs->is_crashing = false;
                runs->was_cut_off = !end.has_failed && (state->exit_code == CLD_KILLED || end.length >= SETUP_MAX);
                return;
        }
        read_restart_terms(text, &end);
        crashes_add(&runs->crashes, &end);
        runs->is_crashing = crashes_go_on(&runs->crashes, 0);
        unit->agent->has_unsteady |= runs->is_crashing;
        if (*recorder_application_of(text).text) /* the file also tells the client that its start is a restart */
                put_off_restart(unit, crashes_pause(&runs->crashes) > end.delay ? crashes_pause(&runs->crashes) : 0);
}

/* The file of a pause may also be an earlier agent's. */
void agent_forget_runs(AgentUnit *unit) {
        if (unit->runs.crashes.restarts > 0)
                (void)agent_put_file(unit, UNIT_CLIENT_PAUSE_FILE, NULL);
        unit->runs = (UnitRuns){0};
}

void agent_adopt_runs(AgentUnit *unit, const StateRecord *told) {
        AgentMachine *host = unit->agent->host;
        const WallUsec age = unit->state.since > 0 ? host->wall(host) - unit->state.since : 0;

        unit->runs = (UnitRuns){
                .crashes = crashes_resume(max_of(told->restarts, unit->state.restarts), told->is_crashing),
                .is_crashing = told->is_crashing,
                .was_cut_off = told->was_cut_off,
        };
        if (run_is_under_way(unit->state.active, unit->state.sub))
                unit->runs.begun = now_of(unit) - min_of((Usec)max_of(age, (WallUsec)0), now_of(unit) - 1);
        /* The unit may have been restarted since. The state has whole seconds, so all kills in its last one count as told. */
        if (unit->runs.begun > 0 && told->memory_kills > 0 &&
            told->memory_killed >= (uint64_t)unit->state.since / USEC_PER_SEC)
                unit->runs.memory = (MemoryKills){.told = told->memory_kills,
                                                  .told_last = told->memory_killed,
                                                  .last = (WallUsec)((told->memory_killed + 1) * USEC_PER_SEC)};
        unit->agent->has_unsteady |= told->is_crashing;
}

Usec agent_run_pause(const AgentUnit *unit) {
        return now_of(unit) < unit->runs.paused_until ? crashes_pause(&unit->runs.crashes) : 0;
}

void agent_runs_describe(const AgentUnit *unit, StateRecord *record) {
        record->restarts = unit->runs.crashes.restarts;
        record->is_crashing = unit->runs.is_crashing;
        record->was_cut_off = unit->runs.was_cut_off;
        record->memory_kills = unit->runs.memory.told;
        record->memory_killed = unit->runs.memory.told_last;
        if (str_equals(unit->state.active, "activating") && str_equals(unit->state.sub, "start") &&
            !unit->start_asked && unit->runs.begun > 0)
                record->triggered = (uint64_t)unit->state.since / USEC_PER_SEC;
}

void agent_runs_note_progress(AgentUnit *unit, const StateRecord *record) {
        if (!record->progress || !*record->progress)
                unit->pending_since = 0;
        else if (unit->pending_since == 0 && unit->agent->host)
                unit->pending_since = now_of(unit);
        unit->agent->has_unsteady |= unit->pending_since > 0;
}

bool agent_run_is_slow(const AgentUnit *unit) {
        return unit->pending_since > 0 && unit->agent->now >= unit->pending_since + SLOW;
}

/* The agent looks at its disks every few seconds, so this needs no timer of its own. */
void agent_tend_runs(Agent *agent) {
        if (!agent->host || !agent->has_unsteady || agent->now < agent->runs_next)
                return;
        agent->runs_next = agent->now + ROUND;
        agent->has_unsteady = false;
        map_foreach (&agent->units, entry) {
                AgentUnit *unit = entry->value;
                const bool is_steady = unit->runs.is_crashing && !crashes_go_on(&unit->runs.crashes, run_length(unit));

                unit->runs.is_crashing &= !is_steady;
                agent->has_unsteady |= unit->runs.is_crashing || unit->pending_since > 0;
                if (is_steady || agent_run_is_slow(unit))
                        agent_touch_state(unit);
        }
}
