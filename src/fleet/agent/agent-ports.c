/*
 * Finds out when a unit with Publish= begins to accept connections at its ports. Each port is asked until it has
 * accepted one connection in the unit's present run. From then on, watching it is the entrance's job.
 */
#include "fleet/agent/attempt.h"

enum { INTERVAL_MSEC = 2000, TIMEOUT_MSEC = 1000 };

static bool has_closed_port(const AgentUnit *unit) {
        return unit->agent->ports && unit->loaded && str_equals(unit->state.active, "active") &&
               unit->hand_stop == HAND_STOP_NONE && unit->network.open_ports < unit->network.keys.n_published;
}

const char *agent_published_address(const AgentUnit *unit) {
        const RegistryMachine *self = registry_machine(unit->agent->registry, unit->agent->machine);

        if (unit->network.keys.n_networks > 0)
                return unit->network.address_text.text;
        return self && self->record.address && *self->record.address ? self->record.address : "127.0.0.1";
}

/* Without memory, the next change of the unit tries again. */
static void ask_port(AgentUnit *unit) {
        _cleanup_health_check_ HealthCheck check = {
                .kind = HEALTH_TCP,
                .host = strdup(agent_published_address(unit)),
                .port = unit->network.keys.published[unit->network.open_ports].port};
        Agent *agent = unit->agent;

        unit->network.asks_port =
                check.host && health_watch(agent->ports, unit->name, &check, INTERVAL_MSEC * USEC_PER_MSEC,
                                           TIMEOUT_MSEC * USEC_PER_MSEC, agent->now) == 0;
        agent->events->wake(agent->userdata);
}

void agent_follow_ports(AgentUnit *unit) {
        Agent *agent = unit->agent;

        if (!agent->ports || !agent->met)
                return;
        if (!str_equals(unit->state.active, "active") && !str_equals(unit->state.active, "reloading"))
                unit->network.open_ports = 0;
        if (!has_closed_port(unit)) {
                health_forget(agent->ports, unit->name);
                unit->network.asks_port = false;
        } else if (!unit->network.asks_port && !(unit->attempt && unit->attempt->starting)) {
                ask_port(unit);
        }
}

void agent_ports_changed(void *userdata, const char *name, HealthState state, const char *why) {
        AgentUnit *unit = agent_unit(userdata, name);

        (void)why;
        if (!unit || state != HEALTH_PASSING)
                return;
        unit->network.open_ports++;
        unit->network.asks_port = false;
        agent_follow_ports(unit);
        agent_touch_state(unit);
}

/* A new daemon must not take a unit out of the entrance that has been serving. */
void agent_ports_adopt(AgentUnit *unit) {
        const RegistryState *state = registry_state(unit->agent->registry, unit->agent->machine, unit->name);

        if (state && state->record.closed_port == 0 && str_equals(state->record.active, "active"))
                unit->network.open_ports = unit->network.keys.n_published;
}

void agent_ports_describe(const AgentUnit *unit, StateRecord *record) {
        if (has_closed_port(unit))
                record->closed_port = unit->network.keys.published[unit->network.open_ports].port;
}
