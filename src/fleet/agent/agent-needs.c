/*
 * Holds a unit's start back: until its Needs= and NeedsPath= are met, until its group has stopped on the machine that it comes from,
 * until the cluster network is ready, and for good if it has Once= and has finished before. A unit that runs is stopped
 * here only when people have asked for another run.
 *
 * After a power cut the store still has the states from before it, and for a while the machines' registrations, too.
 * So a state counts only if it was written after this machine last registered. A waiting unit's state names the unit
 * that it waits for, and that unit's agent answers by writing its state again if it is too old.
 */

#include "base/app-labels.h"
#include "fleet/agent/agent-containers.h"
#include "fleet/agent/agent-illness.h"
#include "fleet/agent/agent-internal.h"
#include "fleet/agent/agent-schedules.h"
#include "fleet/registry/runs.h"
#include "fleet/unit/app-names.h"
#include "fleet/unit/verdict.h"

typedef struct UnitText {
        UnitRequirements requirements;
        StringList optional; /* the units of its Needs= that it does without while their machine is away */
        bool oneshot, remains;
} UnitText;

static void unit_text_deinit(UnitText *text) {
        unit_requirements_deinit(&text->requirements);
        string_list_deinit(&text->optional);
}

static bool read_text(const char *text, const char *name, UnitText *ret) {
        _cleanup_unitfile_ UnitFile file = {0};

        if (unitfile_parse(&file, slice_from(text), NULL, NULL) < 0 ||
            unit_requirements_read(&file, name, &ret->requirements) < 0)
                return false;
        ret->oneshot = unit_is_oneshot(&file);
        for (const UnitOption *option = NULL; (option = unitfile_next(&file, "Service", "RemainAfterExit", option));)
                (void)str_parse_bool(slice_from(option->value), &ret->remains);
        /* The key is not in [X-Fleet], where 0.3.0 would refuse the whole unit for it. */
        for (const UnitOption *option = NULL; (option = unitfile_next(&file, "X-Faering", "Optional", option));)
                if (string_list_add(&ret->optional, option->value) < 0)
                        return false;
        return true;
}

static bool is_instance_of(const char *name, const char *template) {
        const char *at = strstr(template, "@.");

        return at && !strchr(at + 2, '.') && strncmp(name, template, (size_t)(at + 1 - template)) == 0 &&
               !str_equals(name, template) && str_ends_with(name, at + 1);
}

/* ---- Needs= ---- */

static bool state_meets_need(const StateRecord *state, NeedKind kind, bool oneshot) {
        const UnitVerdict verdict = unit_verdict(state, oneshot);

        if (kind == NEED_DONE)
                return verdict.kind == VERDICT_DONE;
        return verdict_is_ready(&verdict) || (kind == NEED_STARTED && verdict_is_running(&verdict));
}

static bool is_met_on(const Agent *agent, const char *machine, const RegistryUnit *unit, NeedKind kind, bool oneshot) {
        const RegistryMachine *self = registry_machine(agent->registry, agent->machine);
        const RegistryState *state = registry_live_state(agent->registry, machine, unit);

        return self && state && state->index > self->registered &&
               str_equals(state->record.hash, registry_unit_hash_on(agent->registry, unit, machine)) &&
               state_meets_need(&state->record, kind, oneshot);
}

/* A global unit counts on this machine if it runs here, and otherwise on any. */
static bool is_met(Agent *agent, const RegistryUnit *unit, NeedKind kind) {
        _cleanup_(unit_text_deinit) UnitText text = {0};

        if (!unit || !registry_unit_is_complete(unit))
                return false;
        if (registry_is_done(agent->registry, unit))
                return true;
        if (unit->desired == UNIT_INACTIVE || !read_text(unit->text, unit->name, &text) ||
            (text.requirements.once && kind != NEED_STARTED))
                return false;
        if (!text.requirements.global)
                return is_met_on(agent, unit->machine, unit, kind, text.oneshot);
        if (agent->runs_global(agent->userdata, unit->name, false))
                return is_met_on(agent, agent->machine, unit, kind, text.oneshot);
        map_foreach (registry_machines(agent->registry), entry)
                if (is_met_on(agent, ((const RegistryMachine *)entry->value)->id, unit, kind, text.oneshot))
                        return true;
        return false;
}

static bool is_away(const Agent *agent, const RegistryUnit *unit) {
        const RegistryMachine *machine = unit->machine ? registry_machine(agent->registry, unit->machine) : NULL;

        return unit->machine && !(machine && machine->present);
}

static bool holds_main_role(const Agent *agent, const RegistryUnit *unit) {
        const RegistryState *state = registry_live_state(agent->registry, unit->machine, unit);
        _cleanup_(unit_text_deinit) UnitText text = {0};
        const UnitRole *role;

        if (!state || state->record.role_weight == 0 || !registry_unit_is_complete(unit) ||
            !read_text(unit->text, unit->name, &text))
                return false;
        role = unit_networking_main_role(&text.requirements.networking);
        return role && state_holds_role(&state->record, role->name);
}

/* The unit of "faering app run" is named like an instance of its service, but does not serve. */
static bool is_one_off(const RegistryUnit *unit) {
        uint64_t number;

        if (str_parse_u64(unit_name_split(slice_from(unit->name)).instance, UINT32_MAX, &number) < 0)
                return false;
        return app_number_is_one_off((unsigned)number) && unit->text && strstr(unit->text, APPLICATION_UNIT_MARK);
}

/* The name of a unit that is not as far as the need asks; NULL: all are, or the holder of their main role is. */
static const char *find_unmet(Agent *agent, const UnitNeed *need, bool is_optional) {
        const char *unmet = NULL;
        bool any = false;

        if (unit_name_split(slice_from(need->unit)).kind != UNIT_NAME_TEMPLATE)
                return is_met(agent, registry_unit(agent->registry, need->unit), need->kind) ? NULL : need->unit;
        map_foreach (registry_units(agent->registry), entry) {
                const RegistryUnit *unit = entry->value;

                if (!unit->hash || !is_instance_of(unit->name, need->unit) || is_one_off(unit))
                        continue;
                any = true;
                if (holds_main_role(agent, unit)) {
                        if (is_met(agent, unit, need->kind))
                                return NULL;
                        unmet = unit->name;
                }
                if (unmet || (is_optional && is_away(agent, unit)))
                        continue;
                /* what is wanted of a new unit may not have arrived yet */
                if ((unit->desired != UNIT_INACTIVE || !unit->desired_index) && !is_met(agent, unit, need->kind))
                        unmet = unit->name;
        }
        return any ? unmet : need->unit;
}

/* Takes `progress`. Without memory the unit waits all the same, and is looked at in the next run. */
static bool wait_for(AgentUnit *unit, const char *name, char *progress) {
        unit->hold.awaits = strdup(name);
        unit->hold.progress = progress;
        if (unit->hold.awaits && progress)
                list_append(&unit->agent->waiting, &unit->hold.link);
        else
                touched_add(&unit->agent->touched, unit->name);
        return true;
}

static bool must_wait(AgentUnit *unit, const UnitText *text) {
        static const char *const goals[] = {
                [NEED_STARTED] = "to start", [NEED_HEALTHY] = "to be healthy", [NEED_DONE] = "to finish"};
        const UnitRequirements *requirements = &text->requirements;
        Agent *agent = unit->agent;
        const char *name = requirements->together.length > 0 && agent->events->lingers
                                   ? agent->events->lingers(agent->userdata, unit->name)
                                   : NULL;
        char *progress;

        if (name)
                return wait_for(unit, name, strdup(PROGRESS_GROUP));
        for (size_t i = 0; i < requirements->n_needs; i++) {
                const RegistryUnit *other;

                name = find_unmet(agent, &requirements->needs[i],
                                  string_list_contains(&text->optional, requirements->needs[i].unit));
                if (!name)
                        continue;
                other = registry_unit(agent->registry, name);
                if (unit_name_split(slice_from(name)).kind == UNIT_NAME_TEMPLATE)
                        return wait_for(unit, name, str_printf(PROGRESS_WAITING "%s, which has no instance", name));
                return wait_for(unit, name,
                                str_printf(PROGRESS_WAITING "%s %s%s", name, goals[requirements->needs[i].kind],
                                           !other || !other->hash            ? "; it does not exist"
                                           : other->desired == UNIT_LAUNCHED ? ""
                                                                             : "; it is stopped"));
        }
        return agent_paths_hold(agent, requirements, &progress) && wait_for(unit, unit->name, progress);
}

/* A change that gives a published TCP port back to a unit reaches the unit before HAProxy has closed the port. */
static bool must_wait_for_port(AgentUnit *unit, const UnitRequirements *requirements) {
        const Agent *agent = unit->agent;

        for (size_t i = 0; agent->events->find_entrance_port && i < requirements->n_ports; i++) {
                const uint16_t port = agent->events->find_entrance_port(agent->userdata, &requirements->ports[i]);

                if (port > 0)
                        return wait_for(
                                unit, unit->name,
                                str_printf(PROGRESS_WAITING "the entrance to give up the published port %u", port));
        }
        return false;
}

/* The network comes last: its document must know what the unit has waited for. */
static bool must_wait_to_start(AgentUnit *unit, const UnitText *text) {
        char *progress;

        if (must_wait(unit, text) || must_wait_for_port(unit, &text->requirements)) {
                unit->network.ticket = 0;
                return true;
        }
        if (agent_container_holds(agent_schedule_service_of(unit)))
                return wait_for(unit, unit->name, strdup(PROGRESS_CONTAINER));
        if (agent_fence_holds(unit, &progress))
                return wait_for(unit, unit->name, progress);
        return agent_network_holds(unit, &progress) && wait_for(unit, unit->name, progress);
}

/* ---- Once= and restarts ---- */

static bool has_run_to_its_end(const AgentUnit *unit) {
        if (!unit->start_asked || unit->in_flight != TASK_NONE || unit->failure || unit->interrupted)
                return false;
        return str_equals(unit->state.active, "active") ||
               (str_equals(unit->state.active, "inactive") && str_equals(unit->state.result, "success") &&
                (unit->has_begun || unit->state.exit_code != 0));
}

void agent_recall_run(AgentUnit *unit) {
        const Registry *registry = unit->agent->registry;
        const RegistryState *state = registry_state(registry, unit->agent->machine, unit->name);
        const RegistryUnit *wanted = registry_unit(registry, unit->name);
        char hash[UNIT_HASH_HEX_SIZE];

        /* the engine may not have recorded it before this machine went down */
        unit_hash_to_hex(&unit->hash, hash);
        unit->hold.finished = state && wanted && state->record.finished > 0 && state->index > wanted->order &&
                              str_equals(state->record.hash, hash);
        unit->interrupted = state && state->record.interrupted && str_equals(state->record.hash, hash) &&
                            !str_equals(unit->state.active, "active");
        if (unit->hold.finished)
                unit->hold.round = state->record.finished - 1;
        else if (state && state->record.round > 0) /* a restart may have been asked for while no agent was there */
                unit->hold.round = state->record.round - 1;
        else
                unit->hold.round = registry_done(registry, unit->name)->round;
}

/* Whether the unit must stop, because people want another run. */
static bool follow_round(AgentUnit *unit) {
        const DoneRecord *record = registry_done(unit->agent->registry, unit->name);

        if (record->unreadable || unit->hold.round == record->round)
                return false;
        unit->hold.finished = false;
        unit->hold.restarts = unit->start_asked;
        if (unit->hold.restarts)
                return true;
        if (agent_is_retrying(unit))
                touched_add(&unit->agent->touched, unit->name);
        agent_drop_attempt(unit); /* it need not wait for its next attempt */
        unit->hold.round = record->round;
        return false;
}

/* Whether the unit must not be running now. */
static bool follow_once(AgentUnit *unit, const RegistryUnit *wanted, bool launches) {
        const DoneRecord *record = registry_done(unit->agent->registry, unit->name);

        if (record->unreadable)
                return launches && !unit->start_asked &&
                       wait_for(unit, unit->name,
                                str_printf(PROGRESS_WAITING "a release that can read the record done/%s", unit->name));
        unit->hold.finished |= has_run_to_its_end(unit);
        unit->hold.skipped = launches && !unit->start_asked &&
                             (unit->hold.finished || registry_is_done(unit->agent->registry, wanted));
        return unit->hold.skipped;
}

/* ---- what the agent asks ---- */

void agent_release_hold(AgentUnit *unit) {
        unit->state_dirty |= unit->hold.awaits || unit->hold.skipped || unit->hold.is_paused;
        list_unlink(&unit->hold.link);
        free(take_ptr(unit->hold.awaits));
        free(take_ptr(unit->hold.progress));
        unit->hold.skipped = unit->hold.restarts = unit->hold.is_paused = false;
}

void agent_hold_steer(AgentUnit *unit, const RegistryUnit *wanted, ReconcileDesired *desired) {
        _cleanup_(unit_text_deinit) UnitText text = {0};
        const Registry *registry = unit->agent->registry;
        bool launches = desired && desired->state == UNIT_LAUNCHED, same;

        agent_release_hold(unit);
        if (!desired || !unit->loaded || !registry_state_is_dated(registry, wanted))
                return;
        same = unit_hash_equals(&desired->hash, &unit->hash);
        if (!read_text(registry_text(registry, registry_unit_hash_on(registry, wanted, unit->agent->machine))
                               ?: wanted->text,
                       unit->name, &text)) {
                desired->state = same && !unit->start_asked ? UNIT_LOADED : desired->state;
                return;
        }
        unit->state_dirty = true; /* it is written only if it differs */
        unit->hold.remains = text.remains;
        if (!same) { /* the earlier text runs on for as long as the new one could not start */
                if (launches && unit->start_asked && str_equals(unit->state.sub, "running") && must_wait(unit, &text))
                        desired->hash = unit->hash;
                if (agent_schedule_keeps_text(unit))
                        desired->hash = unit->hash;
                return;
        }
        if (launches && agent_illness_rests(unit)) {
                (void)wait_for(unit, unit->name, strdup(PROGRESS_ROLE));
                desired->state = UNIT_LOADED;
                return;
        }
        unit->hold.is_paused = launches && agent_schedule_pauses_timer(unit);
        if (follow_round(unit) || unit->hold.is_paused ||
            (text.requirements.once && follow_once(unit, wanted, launches)) ||
            (launches && !unit->start_asked && must_wait_to_start(unit, &text)))
                desired->state = UNIT_LOADED;
}

void agent_hold_describe(const AgentUnit *unit, StateRecord *record) {
        const RegistryUnit *wanted = registry_unit(unit->agent->registry, unit->name);
        bool rests = str_equals(record->active, "inactive") || str_equals(record->active, "failed");

        if (wanted && registry_state_is_dated(unit->agent->registry, wanted) && str_equals(record->active, "active"))
                record->since = (uint64_t)unit->state.since / USEC_PER_SEC;
        if (wanted && registry_text_has_keys(wanted))
                record->round = unit->hold.round + 1;
        record->finished = unit->hold.finished ? unit->hold.round + 1 : 0;
        record->launched |= unit->hold.skipped || unit->hold.awaits;
        if (unit->hold.skipped) { /* as if it had just finished */
                record->active = unit->hold.remains ? "active" : "inactive";
                record->sub = unit->hold.remains ? "exited" : "dead";
                record->text = record->ended = "";
        }
        agent_schedule_describe(unit, record);
        if (!unit->hold.awaits)
                return;
        record->awaits = unit->hold.awaits;
        record->progress = unit->hold.progress;
        if (!rests)
                return;
        record->active = "activating";
        record->sub = SUB_WAITING;
        record->text = record->ended = "";
}

/* ---- what the agent hears ---- */

static void answer(Agent *agent, const RegistryMachine *asker, const RegistryState *question) {
        AgentUnit *unit = question && *question->record.awaits ? agent_unit(agent, question->record.awaits) : NULL;
        const RegistryState *told =
                unit && unit->loaded ? registry_state(agent->registry, agent->machine, unit->name) : NULL;

        if (told && told->index < asker->registered)
                agent_tell_anew(unit);
}

void agent_answer_machine(Agent *agent, const RegistryMachine *machine) {
        map_foreach (&machine->states, entry)
                answer(agent, machine, entry->value);
}

void agent_hold_changed(Agent *agent, const char *name) {
        const RegistryUnit *unit = name ? registry_unit(agent->registry, name) : NULL;
        const bool is_holder = unit && holds_main_role(agent, unit); /* it meets the need for its siblings, too */

        list_foreach (&agent->waiting, node) {
                const AgentUnit *waiter = container_of(node, AgentUnit, hold.link);

                if (!name || is_holder || str_equals(name, waiter->hold.awaits) ||
                    is_instance_of(name, waiter->hold.awaits))
                        touched_add(&agent->touched, waiter->name);
        }
        if (!unit || !registry_state_is_dated(agent->registry, unit))
                return;
        map_foreach (registry_machines(agent->registry), entry)
                answer(agent, entry->value,
                       map_get(&((const RegistryMachine *)entry->value)->states, slice_from(name)));
}
