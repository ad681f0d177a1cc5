/* How units do while they run, as far as their texts ask for it: their checks, and their failures. */
#include <errno.h>

#include "fleet/agent/agent-internal.h"
#include "fleet/registry/recorder.h"

enum { FORGET_SEC = 1 };

/* Of the text that it was loaded from, which is read only when it is needed: that is rare. */
static bool read_requirements(const AgentUnit *unit, UnitRequirements *ret) {
        _cleanup_unitfile_ UnitFile file = {0};
        const char *text = agent_unit_text(unit);

        return text && unitfile_parse(&file, slice_from(text), NULL, NULL) >= 0 &&
               unit_requirements_read(&file, unit->name, ret) >= 0;
}

/* ---- checks ---- */

static void agent_watch_health(AgentUnit *unit) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_health_check_ HealthCheck check = {0};
        Agent *agent = unit->agent;
        Error error = ERROR_NONE;
        int r;

        if (!read_requirements(unit, &requirements) || !requirements.health_check)
                return;
        unit->health = HEALTH_FAILING;
        r = health_check_parse(requirements.health_check, &check, &error);
        if (r >= 0)
                r = health_watch(agent->health, unit->name, &check, requirements.health_interval,
                                 requirements.health_timeout, agent->now);
        if (r >= 0)
                unit->health = HEALTH_PENDING;
        else
                unit->health_text = str_printf("HealthCheck=%s cannot run: %s", requirements.health_check,
                                               error.text[0] ? error.text : strerror(-r));
}

/* Only a published unit is checked early. A database may pass its check while it is still being set up. */
static bool has_opened_ports(const AgentUnit *unit) {
        return unit->network.keys.n_published > 0 && unit->network.open_ports == unit->network.keys.n_published;
}

/* As long as the unit is active; one that was started anew is asked anew. */
void agent_follow_health(AgentUnit *unit) {
        Agent *agent = unit->agent;
        bool active = unit->loaded && str_equals(unit->state.active, "active") && unit->hand_stop == HAND_STOP_NONE;

        agent_follow_ports(unit);
        if (agent->health && unit->health == HEALTH_PENDING && has_opened_ports(unit))
                health_hurry(agent->health, unit->name, agent->now);
        if (!agent->health || active == unit->watched || !registry_is_loaded(agent->registry))
                return;
        unit->watched = active;
        health_forget(agent->health, unit->name);
        unit->health = HEALTH_NONE;
        unit->illness_recorded = false;
        free(unit->health_text);
        unit->health_text = NULL;
        if (active)
                agent_watch_health(unit);
}

static void on_health(void *userdata, const char *name, HealthState state, const char *why) {
        Agent *agent = userdata;
        AgentUnit *unit = agent_unit(agent, name);

        if (!unit)
                return;
        unit->illness_recorded &= state == HEALTH_FAILING;
        unit->health = state;
        free(unit->health_text);
        unit->health_text = *why ? strdup(why) : NULL;
        agent_touch_state(unit);
}

/* One that runs and does not serve has failed as much as one that ends. */
static void on_health_failed(void *userdata, const char *name) {
        Agent *agent = userdata;
        AgentUnit *unit = agent_unit(agent, name);

        if (!unit)
                return;
        if (!unit->illness_recorded) {
                _cleanup_free_ char *why = str_printf("it is unhealthy: %s", unit->health_text ?: "its check fails");

                agent_record_failure(unit, why);
                unit->illness_recorded = true;
        }
        agent_count_failure(unit);
        agent_touch_state(unit);
}

int agent_enable_health(Agent *agent, const HealthProbeOps *ops, void *prober) {
        agent->health = health_new(ops, prober, on_health, on_health_failed, agent);
        agent->ports = health_new(ops, prober, agent_ports_changed, NULL, agent);
        agent->roles = health_new(ops, prober, agent_roles_changed, NULL, agent);
        if (!agent->health || !agent->ports || !agent->roles)
                return -ENOMEM;
        health_set_eager(agent->ports);
        return 0;
}

void agent_suspend_health(Agent *agent, const char *unit, bool suspended, Usec now) {
        const Usec linger = 5 * USEC_PER_SEC; /* an engine's answer from the time of the pause may still be under way */
        AgentUnit *own = agent_unit(agent, unit);

        if (own)
                own->copied_until = suspended ? USEC_INFINITY : now + linger;
        if (agent->health)
                health_suspend(agent->health, unit, suspended, now);
}

bool agent_is_copying(Agent *agent, const char *name, Usec now) {
        const AgentUnit *unit = agent_unit(agent, name);

        return unit && now < unit->copied_until;
}

void agent_disable_health(Agent *agent) {
        agent->health = health_free(agent->health);
        agent->ports = health_free(agent->ports);
        agent->roles = health_free(agent->roles);
}

/* ---- failures ---- */

static bool unit_failures_within(const AgentUnit *unit, Usec *ret) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};

        if (!read_requirements(unit, &requirements) || requirements.move_after == 0)
                return false;
        *ret = requirements.failures_within;
        return true;
}

void agent_record_failure(AgentUnit *unit, const char *why) {
        const Event event = {.type = "unit", .subject = unit->name, .phrase = "failed", .reason = why ?: "its log may say why"};
        const RegistryUnit *wanted = registry_unit(unit->agent->registry, unit->name);

        if (wanted && wanted->desired != UNIT_INACTIVE) /* otherwise it is on its way out */
                recorder_add_failure(unit->agent->registry, &event);
}

void agent_count_failure(AgentUnit *unit) {
        Usec within;

        if (!unit_failures_within(unit, &within))
                return;
        failures_add(&unit->failures, unit->agent->now, within);
        if (unit->agent->forget == 0)
                unit->agent->forget = unit->agent->now + FORGET_SEC * USEC_PER_SEC;
}

/* Old failures are forgotten when there is something to do anyway. */
void agent_forget_failures(Agent *agent) {
        if (agent->forget == 0 || agent->now < agent->forget)
                return;
        agent->forget = 0;
        map_foreach(&agent->units, entry) {
                AgentUnit *unit = entry->value;

                if (failures_forget(&unit->failures, agent->now))
                        agent_touch_state(unit);
                if (unit->failures.length > 0)
                        agent->forget = agent->now + FORGET_SEC * USEC_PER_SEC;
        }
}
