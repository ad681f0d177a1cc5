/*
 * The agent's units in the cluster network. A unit has its address for as long as it is loaded, since a timer may start
 * it. The agent starts it only when the network is ready for it.
 */
#include <errno.h>

#include "fleet/agent/agent-internal.h"
#include "fleet/unit/request-wait.h"

void agent_enable_network(Agent *agent, Networking *networking) {
        agent->networking = networking;
        agent_roles_attach(agent);
}

static bool is_running(const AgentUnit *unit) {
        return *unit->state.active && !str_equals(unit->state.active, "inactive") &&
               !str_equals(unit->state.active, "failed");
}

static void set_address(AgentUnit *unit, uint32_t address) {
        if (address == unit->network.address)
                return;
        agent_fence_revoke(unit);
        if (unit->network.keys.is_guarded)
                unit->agent->fence.is_in_use = unit->agent->fence.has_changed = true;
        unit->network.address = address;
        unit->network.address_text = address ? address_text(address, 0) : (AddressText){""};
        unit->network.ticket = 0;
        unit->state_dirty = true;
}

void agent_network_forget(AgentUnit *unit) {
        agent_withdrawal_forget(unit);
        agent_fence_revoke(unit);
        if (unit->agent->networking && unit->network.keys.n_networks > 0)
                networking_part(unit->agent->networking, unit->name);
        if (unit->network.asks_port && unit->agent->ports)
                health_forget(unit->agent->ports, unit->name);
        unit_networking_deinit(&unit->network.keys);
        unit->network = (AgentNetwork){0};
}

int agent_network_read(AgentUnit *unit, Slice text) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        int r;

        agent_network_forget(unit);
        if (!unit->agent->networking || text.length == 0 ||
            (!memmem(text.data, text.length, "Network", strlen("Network")) &&
             !memmem(text.data, text.length, "RecoverAfter", strlen("RecoverAfter")) &&
             !memmem(text.data, text.length, "Publish", strlen("Publish"))))
                return 0;
        r = unitfile_parse(&file, text, NULL, NULL) ?: unit_requirements_read(&file, unit->name, &requirements);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        unit->network.keys = requirements.networking;
        requirements.networking = (UnitNetworking){0};
        unit_networking_drop_redirects(&unit->network.keys);
        unit->network.is_exclusive = requirements.no_overlap || requirements.stop_on_partition;
        unit->network.request_wait = unit_request_wait(&file);
        return 0;
}

/* A container cannot change its address. Without a hash the unit differs from any text, and is loaded again. */
static void restart_for_address(AgentUnit *unit) {
        agent_note(unit->agent, "%s is started again, because it needs another address", unit->name);
        agent_network_forget(unit);
        unit->hash = (UnitHash){0};
}

void agent_network_adopt(AgentUnit *unit) {
        if (unit->network.keys.n_networks == 0)
                return;
        set_address(unit, networking_rejoin(unit->agent->networking, unit->name, &unit->network.keys));
        if (!unit->network.address && is_running(unit))
                restart_for_address(unit);
}

void agent_network_follow(AgentUnit *unit) {
        uint32_t address;

        if (!unit->loaded || unit->network.keys.n_networks == 0)
                return;
        address = networking_join(unit->agent->networking, unit->name, &unit->network.keys);
        if (unit->network.address && address != unit->network.address && (unit->start_asked || is_running(unit)))
                restart_for_address(unit);
        else
                set_address(unit, address);
}

/* ---- starting ---- */

/* Other machines drop what a sender sends before they have heard of it. */
static bool is_announced(const AgentUnit *unit) {
        const RegistryState *state = registry_state(unit->agent->registry, unit->agent->machine, unit->name);

        return state && str_equals(state->record.address, unit->network.address_text.text);
}

bool agent_network_holds(AgentUnit *unit, char **ret_progress) {
        Networking *networking = unit->agent->networking;
        const char *problem;

        if (unit->network.keys.n_networks == 0)
                return false;
        if (unit->network.address && !unit->network.ticket)
                unit->network.ticket = networking_ask(networking);
        if (unit->network.address && networking_has_served(networking, unit->network.ticket) && is_announced(unit))
                return false;
        problem = networking_problem(networking);
        *ret_progress = problem                 ? str_printf("the cluster network does not work: %s", problem)
                        : unit->network.address ? strdup(PROGRESS_NETWORK)
                                                : strdup(PROGRESS_WAITING "an address in the cluster network");
        return true;
}

void agent_network_describe(const AgentUnit *unit, StateRecord *record) {
        record->address = unit->network.address_text.text;
}

/* ---- turns ---- */

void agent_tend_network(Agent *agent) {
        if (!agent->networking || !networking_has_advanced(agent->networking))
                return;
        map_foreach (&agent->units, entry) {
                const AgentUnit *unit = entry->value;
                const AgentNetwork *network = &unit->network;

                if (network->keys.n_networks > 0 &&
                    (unit->hold.awaits || !registry_machine_owns(agent->registry, agent->machine, network->address)))
                        touched_add(&agent->touched, unit->name);
        }
}
