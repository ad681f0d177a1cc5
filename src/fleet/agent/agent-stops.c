/*
 * Follows "docker stop" and "docker start" of an application's containers. The unit's client outlasts such a stop, or the
 * supervisor would restart it, and says so in a file. To the cluster the unit has then been told to stop: it gets no
 * traffic, its dependants wait, and a deploy or "faering app start" restarts it.
 */
#include "fleet/agent/agent-stops.h"

#include "base/unit-clients.h"
#include "fleet/agent/agent-files.h"
#include "fleet/agent/agent-runs.h"
#include "fleet/agent/attempt.h"
#include "fleet/registry/recorder.h"

static bool is_of_application(const AgentUnit *unit) {
        return unit->agent->containers.is_enabled && *recorder_application_of(agent_unit_text(unit)).text;
}

static bool has_client(const AgentUnit *unit) {
        return unit->agent->host && unit->agent->host->watch_files && unit->state.main_pid > 0 &&
               is_of_application(unit);
}

void agent_forget_starts(AgentUnit *unit) {
        Supervisor *supervisor = unit->agent->supervisor;

        if (supervisor->ops->forget_starts && is_of_application(unit))
                supervisor->ops->forget_starts(supervisor, unit->name);
}

/* The file of an earlier client says nothing. */
static HandStop read_stop(const AgentUnit *unit) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice word, number;
        uint64_t pid;

        if (!has_client(unit) || !agent_get_file(unit, UNIT_CLIENT_STOP_FILE, &text))
                return HAND_STOP_NONE;
        word = buffer_slice(&text);
        if (!slice_split(&word, ' ', &number) || str_parse_u64(number, INT32_MAX, &pid) < 0 ||
            (pid_t)pid != unit->state.main_pid)
                return HAND_STOP_NONE;
        return slice_equals(word, slice_from(UNIT_CLIENT_REMOVED)) ? HAND_STOP_REMOVED : HAND_STOP_STOPPED;
}

static void set_stop(AgentUnit *unit, HandStop stop) {
        unit->hand_stop = stop;
        if (stop == HAND_STOP_NONE)
                return;
        if (unit->attempt)
                attempt_end_watch(unit->attempt);
        unit->network.open_ports = 0;
        agent_follow_health(unit);
        /* A scheduled run is over, or it would be in the way of the next. Reconciling stops what counts as started. */
        unit->start_asked |= unit->in_flight == TASK_NONE && str_equals(unit->state.active, "activating");
        touched_add(&unit->agent->touched, unit->name);
}

/* It is judged like any other run: its container, its health check and its ports. */
static void begin_run(AgentUnit *unit) {
        set_stop(unit, HAND_STOP_STOPPED); /* "docker restart" may have been too quick for that */
        set_stop(unit, HAND_STOP_NONE);
        free(take_ptr(unit->ended));
        agent_forget_runs(unit);
        agent_forget_starts(unit);
        agent_run_begun(unit);
        if (unit->attempt && !agent_is_retrying(unit))
                attempt_begin_watch(unit->attempt);
        agent_follow_health(unit);
}

static void on_touched(void *userdata, const char *name) {
        Agent *agent = userdata;
        AgentUnit *unit = agent_unit(agent, name);
        HandStop stop;

        if (!unit || !has_client(unit))
                return;
        stop = read_stop(unit);
        if (stop != HAND_STOP_NONE)
                set_stop(unit, stop);
        else if (unit->start_asked && run_is_under_way(unit->state.active, unit->state.sub))
                begin_run(unit);
        agent_touch_state(unit);
        agent->events->wake(agent->userdata);
}

/* Only once a unit has its files is their directory sure to exist, and to be the one that stays. */
static void hear_clients(Agent *agent) {
        const int r = agent->hears_clients ? 0 : agent->host->watch_files(agent->host, on_touched, agent);

        if (r < 0 && !agent->has_missed_clients)
                agent_note(agent,
                           "cannot watch the files of units, so containers that are stopped by hand count as running: "
                           "%s. Raise fs.inotify.max_user_instances and max_user_watches",
                           strerror(-r));
        agent->hears_clients = r == 0;
        agent->has_missed_clients = r < 0;
}

void agent_follow_stop(AgentUnit *unit) {
        if (has_client(unit))
                hear_clients(unit->agent);
        set_stop(unit, read_stop(unit));
}

void agent_adopt_stop(AgentUnit *unit) {
        const RegistryState *told = registry_state(unit->agent->registry, unit->agent->machine, unit->name);

        agent_follow_stop(unit);
        if (told && str_equals(told->record.sub, SUB_BY_HAND) && unit->hand_stop == HAND_STOP_NONE && has_client(unit))
                begin_run(unit);
}

void agent_stop_describe(const AgentUnit *unit, StateRecord *record) {
        if (unit->hand_stop == HAND_STOP_NONE || !run_is_under_way(record->active, record->sub))
                return;
        record->active = "inactive";
        record->sub = SUB_BY_HAND;
        record->text = unit->hand_stop == HAND_STOP_REMOVED ? REMOVED_BY_HAND : STOPPED_BY_HAND;
        record->interrupted = true;
        record->is_crashing = false;
        record->progress = NULL;
}
