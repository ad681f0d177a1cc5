/* Sends the checks that fleet/network/role-checks.c wants, and says in the states of this machine's units which roles they hold. */
#include <errno.h>

#include "fleet/agent/agent-internal.h"

/* The time limit leaves room for one lost packet, which TCP repeats after a second. */
enum { INTERVAL_MSEC = 1000, TIMEOUT_MSEC = 2000 };

static int begin_check(void *userdata, const char *key, uint32_t address, const UnitRole *role) {
        _cleanup_health_check_ HealthCheck check = {0};
        Agent *agent = userdata;

        if (!agent->roles) /* the daemon is ending */
                return 0;
        if (health_check_parse(role->check, &check, NULL) < 0)
                return -ENOMEM;
        free(check.host);
        check.host = strdup(address_text(address, 0).text);
        check.is_strict = true;
        if (!check.host)
                return -ENOMEM;
        return health_watch(agent->roles, key, &check, INTERVAL_MSEC * USEC_PER_MSEC, TIMEOUT_MSEC * USEC_PER_MSEC,
                            agent->now);
}

static void end_check(void *userdata, const char *key) {
        const Agent *agent = userdata;

        if (agent->roles)
                health_forget(agent->roles, key);
}

void agent_roles_attach(Agent *agent) {
        networking_role_checks(agent->networking)->checker = (RoleChecker){begin_check, end_check, agent};
}

void agent_roles_changed(void *userdata, const char *key, HealthState state, const char *why) {
        Agent *agent = userdata;
        const bool passes = state == HEALTH_PASSING;
        AgentUnit *unit = agent_unit(agent, role_checks_note(networking_role_checks(agent->networking), key, passes));

        agent_note(agent, "the role check of %s %s%s", key, passes ? "passes" : "fails: ", why);
        networking_touch(agent->networking);
        if (unit && unit->loaded)
                agent_touch_state(unit);
}

void agent_roles_describe(const AgentUnit *unit, Buffer *room, StateRecord *record) {
        const UnitNetworking *keys = &unit->network.keys;
        const Agent *agent = unit->agent;
        unsigned weight = 0;

        for (unsigned i = 0; i < keys->n_roles && str_equals(unit->state.active, "active"); i++) {
                if (!role_is_held(networking_role_checks(agent->networking), unit->name, unit->network.address,
                                  &keys->roles[i], registry_state(agent->registry, agent->machine, unit->name)))
                        continue;
                (void)buffer_printf(room, "%s%s", weight > 0 ? " " : "", keys->roles[i].name);
                weight = max_of(weight, UNIT_ROLES_MAX - i);
        }
        record->roles = weight > 0 ? buffer_string(room) : NULL;
        record->role_weight = record->roles ? weight : 0;
}
