/*
 * Lets the run of an application's scheduled service finish although the service has a new text. The unit keeps its
 * loaded text and its files until the run has ended, so a deploy need not wait, and there are never two runs at once.
 *
 * The timer is stopped meanwhile. After a run that is longer than its interval, systemd would start the next one at
 * once, and the service would never be at rest. The text is replaced only after the timer has stopped, so that no run
 * begins in between.
 */
#include "fleet/agent/agent-schedules.h"

#include "base/app-labels.h"
#include "fleet/agent/agent-runs.h"

/* The unit with the same name and that suffix, if it is on this machine. */
static AgentUnit *find_sibling(const AgentUnit *unit, const char *suffix) {
        const int length = (int)(strrchr(unit->name, '.') - unit->name);
        _cleanup_free_ char *name = str_printf("%.*s%s", length, unit->name, suffix);

        return name ? agent_unit(unit->agent, name) : NULL;
}

/* The cluster's unit, if this is a service that only its timer starts. */
static const RegistryUnit *find_scheduled(const AgentUnit *unit) {
        const RegistryUnit *wanted = registry_unit(unit->agent->registry, unit->name);

        if (!unit->loaded || !wanted || !registry_unit_is_complete(wanted) || wanted->desired != UNIT_LOADED)
                return NULL;
        if (!strstr(wanted->text, APPLICATION_UNIT_MARK) || !strstr(wanted->text, "\nType=oneshot\n"))
                return NULL;
        return strstr(wanted->text, "\nOnce=") ? NULL : wanted;
}

static bool has_new_text(const AgentUnit *service) {
        const RegistryUnit *wanted = find_scheduled(service);
        char hash[UNIT_HASH_HEX_SIZE];

        unit_hash_to_hex(&service->hash, hash);
        return wanted && !str_equals(hash, wanted->hash);
}

/* A run that has failed counts until the agent has read the reason in its log, or nobody would hear of the failure. */
static bool is_at_work(const AgentUnit *service) {
        StateRecord record = {.active = service->state.active, .sub = service->state.sub, .text = ""};

        if (service->start_asked || service->in_flight != TASK_NONE)
                return false;
        if (run_is_under_way(record.active, record.sub) || str_equals(record.active, "deactivating"))
                return true;
        agent_attempt_describe(service, &record);
        return str_equals(record.active, "failed") && str_equals(record.progress ?: "", PROGRESS_READING_LOG);
}

static bool can_start_run(const AgentUnit *timer) {
        return timer && timer->loaded && (timer->start_asked || str_equals(timer->state.active, "active"));
}

/* The agent clears the hash of a unit that has lost its address or its files. Such a run cannot go on. */
bool agent_schedule_keeps_text(const AgentUnit *unit) {
        if (!has_new_text(unit) || unit_hash_equals(&unit->hash, &(UnitHash){0}))
                return false;
        return is_at_work(unit) || can_start_run(find_sibling(unit, ".timer"));
}

const AgentUnit *agent_schedule_service_of(const AgentUnit *unit) {
        const AgentUnit *service = str_ends_with(unit->name, ".timer") ? find_sibling(unit, ".service") : NULL;

        return service ?: unit;
}

bool agent_schedule_pauses_timer(const AgentUnit *unit) {
        const AgentUnit *service = agent_schedule_service_of(unit);

        return service != unit && has_new_text(service);
}

/* A command that sees a stopped timer concludes from the service's state whether a last run has begun. */
bool agent_schedule_delays_state(const AgentUnit *unit) {
        const AgentUnit *service = agent_schedule_service_of(unit);

        return service != unit && service->state_writing && !can_start_run(unit);
}

AgentUnit *agent_schedule_timer_of(const AgentUnit *unit) {
        return str_ends_with(unit->name, ".service") ? find_sibling(unit, ".timer") : NULL;
}

/*
 * A paused timer counts as active, as systemd's own does during a run. So the status goes on judging that run. It does
 * not count as launched, so that the next daemon starts it, of whichever release that is.
 */
void agent_schedule_describe(const AgentUnit *unit, StateRecord *record) {
        record->spares_runs = find_scheduled(unit);
        if (!unit->hold.is_paused)
                return;
        record->active = "active";
        record->sub = SUB_PAUSED;
        record->interrupted = false;
        record->text = record->ended = "";
}
