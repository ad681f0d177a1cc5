#include <errno.h>
#include <stdarg.h>

#include "fleet/agent/agent-containers.h"
#include "fleet/agent/agent-files.h"
#include "fleet/agent/agent-illness.h"
#include "fleet/agent/agent-internal.h"
#include "fleet/agent/agent-memory.h"
#include "fleet/agent/agent-runs.h"
#include "fleet/agent/agent-stops.h"
#include "fleet/registry/text-guard.h"

/* ---- units ---- */

AgentUnit *agent_unit(Agent *agent, const char *name) {
        return map_get(&agent->units, slice_from(name));
}

AgentUnit *agent_unit_make(Agent *agent, const char *name) {
        AgentUnit *unit = agent_unit(agent, name);

        if (unit)
                return unit;
        unit = calloc(1, sizeof(*unit));
        if (!unit)
                return NULL;
        unit->agent = agent;
        unit->in_flight = TASK_NONE;
        list_init(&unit->hold.link);
        unit->state = (KeptState){.load = "", .active = "", .sub = "", .result = ""};
        unit->name = strdup(name);
        if (!unit->name || map_put(&agent->units, slice_from(unit->name), unit, NULL) < 0) {
                free(unit->name);
                free(unit);
                return NULL;
        }
        return unit;
}

const char *agent_unit_text(const AgentUnit *unit) {
        char hash[UNIT_HASH_HEX_SIZE];

        unit_hash_to_hex(&unit->hash, hash);
        return registry_text(unit->agent->registry, hash);
}

static void agent_unit_free(AgentUnit *unit) {
        agent_drop_attempt(unit);
        agent_release_hold(unit);
        agent_forget_files(unit);
        agent_withdrawal_forget(unit);
        unit_networking_deinit(&unit->network.keys);
        free(unit->ended);
        free(unit->name);
        kept_state_deinit(&unit->state);
        free(unit->told);
        free(unit->failure);
        free(unit->health_text);
        string_list_deinit(&unit->volumes);
        failures_deinit(&unit->failures);
        free(unit);
}

void agent_unit_settle(AgentUnit *unit) {
        if (unit->loaded || unit->held || unit->in_flight != TASK_NONE || unit->state_writing || unit->state_written)
                return;
        (void)map_remove(&unit->agent->units, slice_from(unit->name));
        agent_unit_free(unit);
}

void agent_note(Agent *agent, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list args;

        va_start(args, format);
        (void)buffer_vprintf(&text, format, args);
        va_end(args);
        if (buffer_string(&text))
                agent->events->note(agent->userdata, buffer_string(&text));
}

/* ---- what the supervisor tells ---- */

/* A program that ends by itself is gone before its unit stops, and a timeout has set the result by then. */
static void note_interruption(AgentUnit *unit, const SupervisorState *state) {
        if (str_equals(state->active, "deactivating"))
                unit->interrupted |= state->main_pid > 0 && str_equals(state->result, "success");
        else if (str_equals(state->active, "activating") || str_equals(state->active, "active"))
                unit->interrupted &= unit->in_flight == TASK_STOP || unit->in_flight == TASK_UNLOAD;
}

static void on_changed(void *userdata, const char *name, const SupervisorState *state) {
        Agent *agent = userdata;
        AgentUnit *unit = agent_unit(agent, name);
        SupervisorState before;

        if (!unit)
                return;
        kept_state_fill(&unit->state, &before);
        if (failures_are_more(&before, state) && !agent_is_retrying(unit))
                agent_count_failure(unit);
        (void)kept_state_set(&unit->state, &agent->words, state);
        note_interruption(unit, state);
        agent_attempt_changed(unit, &before, state);
        agent_follow_stop(unit);
        agent_follow_health(unit);
        touched_add(&agent->touched, name);
        if (str_equals(state->load, "not-found"))
                return;
        agent_touch_state(unit);
}

static void on_lost(void *userdata, int r, const Error *error) {
        Agent *agent = userdata;

        (void)r;
        agent_note(agent, "%s", error->text);
}

const SupervisorEvents agent_supervisor_events = {.changed = on_changed, .lost = on_lost};

/* ---- comparing ---- */

/* A placement names no text. It may have been made for an earlier one, and it stays for as long as no engine leads. */
static bool agent_may_load(Agent *agent, const RegistryUnit *unit, const AgentUnit *here) {
        char hash[UNIT_HASH_HEX_SIZE];

        if (here && here->loaded) {
                unit_hash_to_hex(&here->hash, hash);
                if (str_equals(hash, unit->hash))
                        return true;
        }
        if (!agent->events->is_misplaced || !agent->events->is_misplaced(agent->userdata, unit->name))
                return true;
        agent->has_misplaced = true;
        return false;
}

/* A destroyed unit of that name goes first, and so does its state: by that a later daemon tells the two apart. */
static bool agent_has_namesake(const Agent *agent, const RegistryUnit *unit, const AgentUnit *here) {
        const RegistryState *state = registry_state(agent->registry, agent->machine, unit->name);

        return here && here->loaded ? here->existed < unit->order : state && state->index < unit->order;
}

static bool agent_wants(Agent *agent, const RegistryUnit *unit) {
        const AgentUnit *here = agent_unit(agent, unit->name);

        if (agent->leaving || !registry_unit_is_complete(unit) || unit->desired == UNIT_INACTIVE)
                return false;
        if (agent_has_namesake(agent, unit, here))
                return false;
        if (agent->runs_global(agent->userdata, unit->name, here && here->loaded))
                return true;
        return ((unit->machine && str_equals(unit->machine, agent->machine)) ||
                (unit->source && str_equals(unit->source, agent->machine))) && agent_may_load(agent, unit, here);
}

static ActiveState active_state(const char *word) {
        static const char *const words[] = {
                [ACTIVE_INACTIVE] = "inactive",   [ACTIVE_ACTIVATING] = "activating",     [ACTIVE_ACTIVE] = "active",
                [ACTIVE_RELOADING] = "reloading", [ACTIVE_DEACTIVATING] = "deactivating", [ACTIVE_FAILED] = "failed",
        };

        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                if (str_equals(word, words[i]))
                        return (ActiveState)i;
        return ACTIVE_INACTIVE;
}

/* What reconcile() is told; as much room as there can be units to look at. */
typedef struct Comparison {
        ReconcileDesired *desired;
        ReconcileCurrent *current;
        size_t n_desired, n_current;
} Comparison;

static void comparison_deinit(Comparison *comparison) {
        free(comparison->desired);
        free(comparison->current);
}

static void add_desired(Agent *agent, const RegistryUnit *unit, Comparison *comparison) {
        ReconcileDesired *one = &comparison->desired[comparison->n_desired];
        const char *hash;

        if (!agent_wants(agent, unit) || !agent_has_volumes_of(agent, unit) || agent_fence_evicts(agent, unit->name))
                return;
        hash = registry_unit_hash_on(agent->registry, unit, agent->machine);
        if (unit_hash_from_hex(slice_from(hash), &one->hash) < 0)
                return;
        one->name = unit->name;
        one->state = unit->desired;
        if (one->state == UNIT_LAUNCHED && agent->events->rests && agent->events->rests(agent->userdata, unit))
                one->state = UNIT_LOADED;
        comparison->n_desired++;
}

/* Adds what is wanted of the unit, unless it must wait for its next attempt. Either argument may be NULL. */
static void add_steered(Agent *agent, const RegistryUnit *wanted, AgentUnit *here, Comparison *comparison) {
        size_t at = comparison->n_desired;
        ReconcileDesired *desired;
        bool delays_unload, delays_stop;

        if (wanted)
                add_desired(agent, wanted, comparison);
        if (!here)
                return;
        desired = at < comparison->n_desired ? &comparison->desired[at] : NULL;
        agent_network_follow(here);
        agent_files_steer(here, desired);
        delays_unload = agent_container_delays_unload(here, wanted, desired);
        agent_attempt_steer(here, desired); /* first, or it would take a hold for a wish to stop the unit */
        agent_hold_steer(here, wanted, desired);
        delays_stop = agent_withdrawal_delays_stop(here, wanted, desired);
        if (!delays_stop && !delays_unload)
                return;
        comparison->desired[at] = (ReconcileDesired){here->name, here->hash, delays_stop ? UNIT_LAUNCHED : UNIT_LOADED};
        comparison->n_desired = at + 1;
}

static void add_current(const AgentUnit *unit, Comparison *comparison) {
        if (!unit->loaded && !unit->held && unit->in_flight == TASK_NONE)
                return;
        comparison->current[comparison->n_current++] = (ReconcileCurrent){
                .name = unit->name,
                .hash = unit->hash,
                .active = agent_attempt_needs_reload(unit) ? ACTIVE_FAILED : active_state(unit->state.active),
                .start_asked = unit->start_asked,
                /* one that is held gets no task */
                .in_flight = unit->held && unit->in_flight == TASK_NONE ? TASK_RELOAD : unit->in_flight,
        };
}

static int compare_all(Agent *agent, Comparison *comparison) {
        comparison->desired = calloc(registry_units(agent->registry)->length + agent->units.length + 1, sizeof(*comparison->desired));
        comparison->current = calloc(agent->units.length + 1, sizeof(*comparison->current));
        if (!comparison->desired || !comparison->current)
                return -ENOMEM;
        map_foreach(registry_units(agent->registry), entry)
                add_steered(agent, entry->value, agent_unit(agent, ((const RegistryUnit *)entry->value)->name), comparison);
        map_foreach(&agent->units, entry) {
                AgentUnit *here = entry->value;

                if (!registry_unit(agent->registry, here->name))
                        add_steered(agent, NULL, here, comparison);
                add_current(here, comparison);
        }
        return 0;
}

static int compare_touched(Agent *agent, const Map *names, Comparison *comparison) {
        comparison->desired = calloc(names->length + 1, sizeof(*comparison->desired));
        comparison->current = calloc(names->length + 1, sizeof(*comparison->current));
        if (!comparison->desired || !comparison->current)
                return -ENOMEM;
        map_foreach(names, entry) {
                const RegistryUnit *wanted = registry_unit(agent->registry, entry->value);
                AgentUnit *here = agent_unit(agent, entry->value);

                add_steered(agent, wanted, here, comparison);
                if (here)
                        add_current(here, comparison);
        }
        return 0;
}

/* Tasks go out together, except that one waits for the task that it builds on: the end of that one brings the next
 * run. */
static int agent_reconcile(Agent *agent, const Touched *touched) {
        _cleanup_(comparison_deinit) Comparison comparison = {0};
        _cleanup_reconcile_plan_ ReconcilePlan plan = {0};
        int r = touched->all ? compare_all(agent, &comparison) : compare_touched(agent, &touched->names, &comparison);

        if (r >= 0)
                r = reconcile(comparison.desired, comparison.n_desired, comparison.current, comparison.n_current,
                              &plan);
        if (r < 0)
                return r;
        for (size_t i = 0; i < plan.length; i++)
                if (plan.tasks[i].after == RECONCILE_INDEPENDENT)
                        agent_do(agent, &plan.tasks[i]);
        return 0;
}

/* ---- running and leaving ---- */

static void agent_settle_leave(Agent *agent) {
        void (*left)(void *userdata) = agent->left;

        if (!agent->leaving || !left)
                return;
        if (!agent_is_idle(agent))
                return;
        map_foreach(&agent->units, entry)
                if (((const AgentUnit *)entry->value)->state_writing)
                        return;
        agent->left = NULL;
        left(agent->userdata);
}

/* Those that an earlier run of the program has left are watched once their texts are known. That a unit is loaded is
 * told unless it is being started now: then what comes of that is. What the store does not take has its own time. */
static void agent_settle_unit(AgentUnit *unit) {
        const Agent *agent = unit->agent;

        agent_follow_health(unit);
        if (unit->in_flight == TASK_NONE && !agent->retrying && !agent->retry)
                agent_write_state(unit);
}

static void agent_settle_touched(Agent *agent, const Touched *touched) {
        if (touched->all) {
                map_foreach(&agent->units, entry)
                        agent_settle_unit(entry->value);
                return;
        }
        map_foreach(&touched->names, entry) {
                AgentUnit *unit = agent_unit(agent, entry->value);

                if (unit)
                        agent_settle_unit(unit);
        }
}

/* What is touched meanwhile is for the next run. */
static void agent_look(Agent *agent) {
        Touched touched = agent->touched;

        agent->touched = (Touched){0};
        agent_correct_states(agent, &touched);
        if (agent_reconcile(agent, &touched) < 0)
                touched_add(&agent->touched, NULL);
        agent_settle_touched(agent, &touched);
        touched_deinit(&touched);
}

void agent_run(Agent *agent, Usec now) {
        agent->now = now;
        agent_release_held(agent);
        agent_forget_failures(agent);
        agent_tend_fence(agent);
        agent_tend_illness(agent);
        /* who leaves need not know what is wanted */
        if (!agent->listed || (!agent->leaving && (!agent->met || !registry_is_loaded(agent->registry))))
                return;
        agent_retry_states(agent);
        agent_tend_volumes(agent);
        agent_tend_disks(agent);
        agent_tend_paths(agent);
        agent_tend_attempts(agent);
        agent_tend_runs(agent);
        agent_tend_memory(agent);
        agent_tend_network(agent);
        agent_tend_withdrawals(agent);
        if (touched_any(&agent->touched))
                agent_look(agent);
        agent_tend_fence(agent); /* for units that have just got their addresses */
        agent_tend_containers(agent);
        if (agent->networking && agent->met && registry_is_loaded(agent->registry))
                networking_run(agent->networking, now);
        if (agent->health)
                health_run(agent->health, now);
        if (agent->ports)
                health_run(agent->ports, now);
        if (agent->roles)
                health_run(agent->roles, now);
        agent_settle_leave(agent);
}

Usec agent_next(const Agent *agent) {
        Usec again = min_of(agent->retry ?: USEC_INFINITY, agent->held_until ?: USEC_INFINITY);

        if (!agent->met || !registry_is_loaded(agent->registry)) /* that wakes everyone */
                return agent->leaving && agent->withdrawals_next ? agent->withdrawals_next : agent_illness_next(agent);
        again = min_of(again, agent_illness_next(agent));
        if (agent->networking) {
                again = min_of(again, agent->withdrawals_next ?: USEC_INFINITY);
                again = min_of(again, networking_next(agent->networking));
        }
        if (agent->volumes.next && !agent->leaving)
                again = min_of(again, agent->volumes.next);
        if (!agent->leaving)
                again = min_of(again, agent->paths.next);
        if (agent->host && !agent->leaving) {
                again = min_of(again, agent->disks.next);
                again = min_of(again, agent->attempts_next);
                if (agent->containers.next && !agent->containers.is_asking)
                        again = min_of(again, agent->containers.next);
        }
        again = min_of(again, agent->ports ? health_next(agent->ports) : USEC_INFINITY);
        again = min_of(again, agent->roles ? health_next(agent->roles) : USEC_INFINITY);
        return min_of(again, agent->health ? health_next(agent->health) : USEC_INFINITY);
}

void agent_leave(Agent *agent, void (*left)(void *userdata)) {
        agent->leaving = true;
        agent->left = left;
        agent_fence_announce_leave(agent);
        agent_touch_all(agent);
        agent_run(agent, agent->now);
}

/* ---- the beginning ---- */

static void on_listed_unit(void *userdata, const SupervisorUnit *found) {
        Agent *agent = userdata;
        AgentUnit *unit = agent_unit_make(agent, found->name);

        if (!unit)
                return;
        unit->loaded = true;
        unit->start_asked = found->start_asked;
        unit->start_known = found->start_known;
        (void)kept_state_set(&unit->state, &agent->words, &found->state);
        /* Without a hash it differs from any text, and is loaded again. An older release has loaded a file that cannot start. */
        if (unit_text_volumes(found->text, found->name, &unit->volumes) >= 0 && !text_guard_is_in(found->text) &&
            agent_network_read(unit, found->text) >= 0)
                (void)unit_hash_from_hex(slice_from(found->tag), &unit->hash);
        unit->state_dirty = true;
}

/*
 * What a supervisor does not know of a unit's start is in the state that the earlier run of this program wrote. Without
 * that a unit counts as started by us if it is to be launched, and runs: what its socket or timer has started nobody
 * has to stop.
 */
static void agent_recall_start(AgentUnit *unit) {
        const RegistryState *state = registry_state(unit->agent->registry, unit->agent->machine, unit->name);
        const RegistryUnit *wanted = registry_unit(unit->agent->registry, unit->name);
        ActiveState active;

        if (unit->start_known)
                return;
        active = active_state(unit->state.active);
        unit->start_known = true;
        if (state)
                unit->start_asked = state->record.launched && !str_equals(state->record.sub, SUB_CONTAINER) &&
                                    (!*state->record.awaits || active != ACTIVE_INACTIVE);
        else
                unit->start_asked = wanted && wanted->desired == UNIT_LAUNCHED && active != ACTIVE_INACTIVE &&
                                    active != ACTIVE_FAILED;
}

/* Without a state nothing speaks against its being the unit that has the name now. */
static void agent_recall_age(AgentUnit *unit) {
        const RegistryState *state = registry_state(unit->agent->registry, unit->agent->machine, unit->name);
        const RegistryUnit *wanted = registry_unit(unit->agent->registry, unit->name);

        if (wanted)
                unit->existed = state ? state->index : wanted->order;
}

/* Once both the supervisor and the store have been heard, and whenever the store was read anew: the states that it has
 * of this machine may not be ours. */
static void agent_meet(Agent *agent) {
        if (!agent->listed || !registry_is_loaded(agent->registry))
                return;
        map_foreach(&agent->units, entry)
                agent_recall_start(entry->value);
        if (!agent->met)
                map_foreach(&agent->units, entry) {
                        agent_recall_age(entry->value);
                        agent_attempt_adopt(entry->value);
                        agent_recall_run(entry->value);
                        agent_network_adopt(entry->value);
                        agent_ports_adopt(entry->value);
                        agent_adopt_stop(entry->value);
                }
        if (!agent->met)
                agent_adopt_files(agent);
        agent_containers_meet(agent);
        agent->met = agent->volumes.changed = true;
        agent->volumes.written = 0; /* a rewound store counts from an earlier index */
        map_foreach(&agent->units, entry) {
                agent_follow_ports(entry->value);
                agent_meet_state(entry->value);
        }
        map_foreach(registry_machines(agent->registry), entry)
                agent_answer_machine(agent, entry->value);
        agent_touch_all(agent);
}

static void on_listed(void *userdata, int r, const Error *error) {
        Agent *agent = userdata;

        agent->listed = true;
        if (r < 0)
                agent_note(agent, "cannot list the units on this machine: %s", error->text);
        agent_meet(agent);
        agent->events->wake(agent->userdata);
}

void agent_start(Agent *agent, Supervisor *supervisor) {
        agent->supervisor = supervisor;
        supervisor_list(supervisor, on_listed_unit, on_listed, agent);
}

void agent_registry_changed(Agent *agent, RegistryChange change, const char *subject) {
        if (agent->networking)
                networking_registry_changed(agent->networking, change, subject);
        agent_fence_registry_changed(agent, change);
        agent->illness.has_changed |= change != REGISTRY_STATE && change != REGISTRY_COPY && change != REGISTRY_LEASE;
        if (agent->has_misplaced && (change == REGISTRY_UNIT || change == REGISTRY_PLACEMENT)) {
                agent->has_misplaced = false;
                agent_touch_all(agent);
        }
        switch (change) {
        case REGISTRY_LOADED:
                agent_paths_unit_changed(agent, NULL);
                agent_meet(agent);
                break;
        case REGISTRY_VOLUME:
                agent->volumes.changed = true;
                agent_touch_all(agent);
                break;
        case REGISTRY_REPORT:
                agent->volumes.changed |= subject && str_equals(subject, agent->machine);
                break;
        case REGISTRY_MACHINE: /* where global units run */
                agent->volumes.changed |= str_equals(subject, agent->machine);
                if (str_equals(subject, agent->machine)) /* it may just have registered */
                        agent->disks.next = 0;
                if (registry_machine(agent->registry, subject))
                        agent_answer_machine(agent, registry_machine(agent->registry, subject));
                agent_touch_all(agent);
                break;
        case REGISTRY_UNIT:
                agent_paths_unit_changed(agent, subject);
                __attribute__((fallthrough));
        case REGISTRY_PLACEMENT:
        case REGISTRY_STATE:
                touched_add(&agent->touched, subject);
                agent_hold_changed(agent, subject);
                if (subject && change != REGISTRY_STATE)
                        agent_containers_follow(agent, subject);
                break;
        case REGISTRY_LEASE:
        case REGISTRY_COPY:
        case REGISTRY_NETWORK:
                break;
        }
}

void agent_touch_all(Agent *agent) {
        touched_add(&agent->touched, NULL);
}

int agent_new(const char *machine, Registry *registry, const AgentEvents *events, AgentRunsGlobal runs_global,
              void *userdata, Agent **ret_agent) {
        Agent *agent = calloc(1, sizeof(*agent));

        if (!agent)
                return -ENOMEM;
        *agent = (Agent){
                .machine = machine,
                .registry = registry,
                .events = events,
                .runs_global = runs_global,
                .userdata = userdata,
        };
        list_init(&agent->attempts);
        list_init(&agent->waiting);
        *ret_agent = agent;
        return 0;
}

void agent_enable_healing(Agent *agent, AgentMachine *host) {
        agent->host = host;
}

void agent_enable_containers(Agent *agent) {
        agent->containers.is_enabled = true;
}

Agent *agent_free(Agent *agent) {
        if (!agent)
                return NULL;
        map_foreach(&agent->units, entry)
                agent_unit_free(entry->value);
        map_deinit(&agent->units);
        words_deinit(&agent->words);
        agent_disable_health(agent);
        touched_deinit(&agent->touched);
        free(agent->disks.full);
        agent_illness_deinit(agent);
        string_list_deinit(&agent->paths.doubted);
        free(agent);
        return NULL;
}

bool agent_is_idle(const Agent *agent) {
        map_foreach(&agent->units, entry) {
                const AgentUnit *unit = entry->value;

                if (unit->loaded || unit->in_flight != TASK_NONE)
                        return false;
        }
        return true;
}
