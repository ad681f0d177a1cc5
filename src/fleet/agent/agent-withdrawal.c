/*
 * Lets a unit finish its work for others before it gets its signal. The agent first withdraws it: its state says that it is
 * leaving, so no machine sends it new connections. If it has Publish=, the state also asks all entrances whether they still
 * have requests open with it (fleet/network/questions.h). The unit is stopped when they have answered, or at the bound.
 *
 * Nothing waits if another instance may already run in the unit's place, or on its data.
 */
#include <stdio.h>

#include "base/own-units.h"
#include "fleet/agent/agent-internal.h"
#include "fleet/network/questions.h"
#include "fleet/registry/recorder.h"
#include "fleet/registry/volumes.h"
#include "fleet/unit/request-wait.h"

/* Nothing reports the requests of other containers, or of an older release's entrance. They get this time. */
#define UNSEEN_REQUESTS (2 * USEC_PER_SEC)

/* The units of an application lose their places one by one, within this time. */
#define GATHER (500 * USEC_PER_MSEC)

enum { REASON_BYTES = 256 };

/* ---- may it wait? ---- */

/* A move holds the volume, and waits for this machine's answer. A hold from before the registration is that of a recovery. */
static bool is_still_home(Agent *agent, const RegistryMachine *self, const char *name) {
        const RegistryVolume *volume = registry_volume(agent->registry, name);

        if (!volume || !str_equals(volume->record.machine, self->id) ||
            !str_equals(volume->record.epoch, registry_epoch(agent->registry)))
                return false;
        if (volume->record.state == VOLUME_HELD)
                return volume->index > self->registered;
        return agent_may_use_volume(agent, name, true);
}

/* Whether the cluster still counts on this machine for the unit and for its data, so that no other waits in vain or begins too soon. */
static bool is_in_good_standing(const AgentUnit *unit) {
        Agent *agent = unit->agent;
        const RegistryMachine *self = registry_machine(agent->registry, agent->machine);

        if (!self || !self->present || (agent->events->is_cut_off && agent->events->is_cut_off(agent->userdata)))
                return false;
        if (unit->network.keys.is_guarded && unit->network.leased == 0)
                return false;
        for (size_t i = 0; i < unit->volumes.length; i++)
                if (!is_still_home(agent, self, unit->volumes.items[i]))
                        return false;
        return true;
}

typedef enum Haste {
        HASTE_NONE,
        HASTE_FOR_DATA, /* its successor waits for its volumes, so it may only finish what is open */
        HASTE_AT_ONCE,
} Haste;

static Haste judge_haste(const AgentUnit *unit, const RegistryUnit *wanted, const ReconcileDesired *desired) {
        if (!wanted || wanted->desired != UNIT_LAUNCHED)
                return HASTE_NONE;
        if (desired) /* it rests, or waits for its next attempt */
                return desired->state != UNIT_LAUNCHED && !unit->hold.restarts ? HASTE_AT_ONCE : HASTE_NONE;
        if (unit->volumes.length > 0) /* only a new text without these volumes can have another machine already */
                return wanted->machine && !str_equals(wanted->machine, unit->agent->machine) ? HASTE_AT_ONCE
                                                                                             : HASTE_FOR_DATA;
        return unit->network.is_exclusive ? HASTE_AT_ONCE : HASTE_NONE;
}

/* ---- the withdrawal ---- */

void agent_withdrawal_forget(AgentUnit *unit) {
        unit->state_dirty |= unit->withdrawal.is_announced;
        free(unit->withdrawal.question);
        unit->withdrawal = (Withdrawal){0};
}

static bool has_substitute(const AgentUnit *unit) {
        const UnitNetworking *keys = &unit->network.keys;
        const Agent *agent = unit->agent;

        return keys->n_networks + keys->n_published > 0 &&
               directory_has_substitute(networking_directory(agent->networking), unit->name, agent->machine, keys);
}

/* Without memory there is no question, and so no wait for the answers. */
static void begin(AgentUnit *unit, Haste haste) {
        Withdrawal *withdrawal = &unit->withdrawal;
        const Agent *agent = unit->agent;

        withdrawal->begun = agent->now;
        withdrawal->has_substitute = haste == HASTE_NONE && has_substitute(unit);
        if (unit->network.keys.n_published > 0 && question_find_awaited(agent->registry, NULL) &&
            is_in_good_standing(unit))
                withdrawal->question =
                        question_make(agent->registry, agent_published_address(unit), &unit->network.keys);
        withdrawal->awaits_answers = withdrawal->question;
        withdrawal->is_announced = withdrawal->has_substitute || withdrawal->question;
        unit->state_dirty |= withdrawal->is_announced;
}

/* A daemon that leaves has a time limit of its own, in which the unit must also stop. */
static Usec bound_of(const AgentUnit *unit) {
        const Usec wait = unit->network.request_wait;

        return unit->withdrawal.begun + (unit->agent->leaving ? min_of(wait, REQUEST_WAIT_DEFAULT) : wait);
}

/* Unlike failures, these events are not thinned out: each one has a stop of its own, whose command looks for it. */
static void tell_of_bound(const AgentUnit *unit, const char *awaited) {
        const double seconds = (double)(bound_of(unit) - unit->withdrawal.begun) / USEC_PER_SEC;
        const bool is_service = *recorder_application_of(agent_unit_text(unit)).text;
        const char *key = is_service ? "stop_grace_period" : "TimeoutStopSec=";
        const char *cure = unit->agent->leaving ? "In a drain, a longer" : "A longer";
        Agent *agent = unit->agent;
        char reason[REASON_BYTES];
        const Event event = {.type = "unit",
                             .subject = unit->name,
                             .action = REQUEST_WAIT_EVENT,
                             .reason = reason,
                             .machine = agent->machine};

        (void)snprintf(
                reason, sizeof(reason),
                "the entrance on %s has not reported the end of its requests after %g s. %s %s gives them more time",
                awaited, seconds, cure, key);
        agent_note(agent, "%s is stopped, although %s", unit->name, reason);
        recorder_commit(agent->registry, recorder_draft(agent->registry, EVENT_CLASS_FAILURES, &event,
                                                        "was stopped with open requests on %s", agent->machine));
}

static void follow_answers(AgentUnit *unit) {
        Agent *agent = unit->agent;
        const char *awaited;

        if (!unit->withdrawal.awaits_answers)
                return;
        awaited = question_find_awaited(agent->registry, unit->withdrawal.question);
        unit->withdrawal.awaits_answers = awaited && agent->now < bound_of(unit) && is_in_good_standing(unit);
        if (awaited && agent->now >= bound_of(unit))
                tell_of_bound(unit, awaited);
}

/* When an application leaves the machine, the requests of one service may still need the others. All need the entrance. 0: none do. */
static Usec end_of_siblings(const AgentUnit *unit) {
        const ApplicationName application = recorder_application_of(agent_unit_text(unit));
        const bool is_entrance = str_equals(unit->name, ENTRANCE_UNIT);
        Usec end = 0;

        if (!*application.text && !is_entrance)
                return 0;
        map_foreach (&unit->agent->units, entry) {
                const AgentUnit *other = entry->value;

                if (other == unit || other->network.keys.n_published == 0 ||
                    !str_equals(other->state.active, "active") ||
                    (!is_entrance &&
                     !str_equals(recorder_application_of(agent_unit_text(other)).text, application.text)))
                        continue;
                if (other->withdrawal.awaits_answers)
                        end = max_of(end, bound_of(other));
                else if (other->withdrawal.begun == 0)
                        end = max_of(end, unit->withdrawal.begun + GATHER);
        }
        return end;
}

/* A timer must stop at once, or it would start its service again. */
static bool is_sent_away(const AgentUnit *unit, const RegistryUnit *wanted, const ReconcileDesired *desired) {
        return !desired && wanted && wanted->desired == UNIT_LAUNCHED && str_ends_with(unit->name, ".service") &&
               str_equals(unit->state.sub, "running");
}

bool agent_withdrawal_delays_stop(AgentUnit *unit, const RegistryUnit *wanted, const ReconcileDesired *desired) {
        const Withdrawal *withdrawal = &unit->withdrawal;
        Agent *agent = unit->agent;
        Usec until = 0;
        Haste haste;

        if (!agent->networking || unit->in_flight == TASK_STOP || unit->in_flight == TASK_UNLOAD)
                return false;
        if (!unit->start_asked || !str_equals(unit->state.active, "active") ||
            (desired && desired->state == UNIT_LAUNCHED && unit_hash_equals(&desired->hash, &unit->hash))) {
                agent_withdrawal_forget(unit);
                return false;
        }
        haste = judge_haste(unit, wanted, desired);
        if (haste == HASTE_AT_ONCE) {
                unit->withdrawal.awaits_answers = false;
                return false;
        }
        if (withdrawal->begun == 0)
                begin(unit, haste);
        follow_answers(unit);
        if (withdrawal->has_substitute && haste == HASTE_NONE)
                until = withdrawal->begun + UNSEEN_REQUESTS;
        if (withdrawal->awaits_answers)
                until = max_of(until, bound_of(unit));
        if (is_sent_away(unit, wanted, desired) && is_in_good_standing(unit))
                until = max_of(until, end_of_siblings(unit));
        if (agent->now >= until)
                return false;
        agent->withdrawals_next = min_of(agent->withdrawals_next ?: USEC_INFINITY, until);
        return true;
}

void agent_withdrawal_describe(const AgentUnit *unit, StateRecord *record) {
        record->leaving = unit->withdrawal.is_announced;
        record->question = unit->withdrawal.question;
}

/* Almost any event can end a wait, and waits are rare. So each run looks at them again, which also sets their time. */
void agent_tend_withdrawals(Agent *agent) {
        if (agent->withdrawals_next == 0)
                return;
        agent->withdrawals_next = 0;
        map_foreach (&agent->units, entry) {
                const AgentUnit *unit = entry->value;

                if (unit->withdrawal.begun > 0)
                        touched_add(&agent->touched, unit->name);
        }
}
