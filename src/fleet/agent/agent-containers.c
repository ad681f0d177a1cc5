/*
 * Ends the containers of applications with their units. A container is a child of the engine, so it outlives a unit
 * that is stopped while the engine is away, and its files outlive every stop.
 *
 * The agent has a record of each service's container on this machine. While the unit is stopped here, or has no
 * machine, the container must not run. Neither must it after the unit has failed or ended: a client that never reached
 * the engine has left the container of the text before. Once the unit is destroyed or placed elsewhere, the container
 * is removed.
 *
 * Only a listing counts. Until one shows the end, the unit stays loaded and is reported as "deactivating", so all
 * who wait for the end of a unit also wait for its container. Only the mirror says that a unit has left. The agent
 * runs after the mirror has shown this daemon's registration, which a majority has taken.
 */
#include "fleet/agent/agent-containers.h"

#include <assert.h>

#include "base/app-labels.h"
#include "base/text.h"
#include "base/unit-clients.h"
#include "fleet/agent/agent-files.h"
#include "fleet/registry/host-names.h"

#define RETRY USEC_PER_SEC
#define RETRY_IDLE (10 * USEC_PER_SEC) /* when no unit waits for the answer */

struct AgentContainer {
        char *unit;
        char id[CONTAINER_ID_SIZE]; /* "": there is no container */
        StringList volumes;         /* that its unit has had here */
        InstanceHost host;          /* of that container */
        bool runs;
        bool is_asked; /* the unit has rested since the listing began that is under way */
        bool is_known; /* it has rested since the listing began that `id` and `runs` are from */
        bool must_end; /* the unit is being stopped or taken away */
        bool has_left;
        bool has_failed; /* the engine could not end the container; it is tried again after the next listing */
};

static AgentContainer *find_container(const Agent *agent, const char *unit) {
        return map_get(&agent->containers.all, slice_from(unit));
}

/* Without memory there is no record, and the next listing finds the container. */
static AgentContainer *make_container(Agent *agent, const char *unit) {
        AgentContainer *container = find_container(agent, unit);

        if (container)
                return container;
        container = calloc(1, sizeof(*container));
        if (!container)
                return NULL;
        container->unit = strdup(unit);
        if (container->unit && map_put(&agent->containers.all, slice_from(container->unit), container, NULL) >= 0)
                return container;
        free(container->unit);
        free(container);
        return NULL;
}

static void container_free(AgentContainer *container) {
        string_list_deinit(&container->volumes);
        free(container->unit);
        free(container);
}

static void note_volumes(AgentContainer *container, const StringList *volumes) {
        for (size_t i = 0; i < volumes->length; i++)
                if (!string_list_contains(&container->volumes, volumes->items[i]))
                        (void)string_list_add(&container->volumes, volumes->items[i]);
}

static bool is_service(const char *name, const char *text) {
        return text && str_ends_with(name, ".service") && strstr(text, APPLICATION_UNIT_MARK);
}

/* ---- judging ---- */

static bool has_no_process(const AgentUnit *unit) {
        return !*unit->state.active || str_equals(unit->state.active, "inactive") ||
               str_equals(unit->state.active, "failed");
}

/* It was started, and is over although fleet has not stopped it. */
static bool has_given_up(const AgentUnit *unit) {
        return unit->start_asked && unit->in_flight == TASK_NONE && has_no_process(unit);
}

/* Its container may run on. A drain would take "failed" for the end of that. */
static bool has_lost_client(const AgentUnit *unit) {
        return has_given_up(unit) && str_equals(unit->state.result, "signal");
}

/* Its start is held back for long, and so does not replace a container that the text before has left running. */
static bool is_held(const AgentUnit *unit) {
        return unit->hold.skipped || (unit->hold.progress && !str_equals(unit->hold.progress, PROGRESS_NETWORK));
}

static bool rests(const AgentUnit *unit) {
        return !unit || !unit->loaded || (!unit->start_asked && has_no_process(unit)) || has_given_up(unit);
}

static bool needs_ending(const AgentContainer *container) {
        return container->is_known && *container->id && (container->runs || container->has_left);
}

static bool is_settled(const AgentContainer *container) {
        return container->is_known && !needs_ending(container);
}

/* A container that has stopped and cannot be removed now keeps nobody waiting, but for the unit's next start here. */
static bool has_ended(const AgentContainer *container) {
        return is_settled(container) || (container->is_known && !container->runs && container->has_failed);
}

static bool is_elsewhere(const Agent *agent, const char *name) {
        const RegistryUnit *unit = registry_unit(agent->registry, name);

        if (!unit || !unit->hash)
                return true;
        return unit->machine && !str_equals(unit->machine, agent->machine) &&
               !str_equals(unit->source ? unit->source : "", agent->machine);
}

/* The mark stays if the unit comes back before the engine does. */
static void follow(Agent *agent, AgentContainer *container) {
        const AgentUnit *unit = agent_unit(agent, container->unit);

        if (!rests(unit))
                container->is_asked = container->is_known = false;
        if (is_elsewhere(agent, container->unit))
                container->has_left = true;
        else if (is_settled(container) || (!rests(unit) && !container->must_end))
                container->has_left = false;
}

/* ---- asking the engine ---- */

static void touch(Agent *agent, const AgentContainer *container) {
        AgentUnit *unit = agent_unit(agent, container->unit);

        if (!unit || !unit->loaded)
                return;
        unit->state_dirty = true;
        touched_add(&agent->touched, unit->name);
}

static void end_call(Agent *agent, const char *problem) {
        AgentContainers *containers = &agent->containers;

        containers->is_asking = false;
        containers->ending = NULL;
        containers->has_changed = true;
        agent->events->wake(agent->userdata);
        if (!problem)
                return;
        containers->next = agent->host->now(agent->host) + (containers->all.length > 0 ? RETRY : RETRY_IDLE);
        if (containers->problem && str_equals(containers->problem, problem))
                return;
        free(containers->problem);
        containers->problem = strdup(problem);
        if (!containers->is_dormant)
                agent_note(agent, "containers of applications may outlast their units until this is mended: %s",
                           problem);
        map_foreach (&containers->all, entry)
                touch(agent, entry->value);
}

/* A unit that an earlier release has loaded gets the file here. If that fails, it still has its container to go by. */
static void note_host(Agent *agent, AgentContainer *container, InstanceHost host) {
        AgentUnit *unit = agent_unit(agent, container->unit);
        const bool is_news = !str_equals(container->host.text, host.text);

        container->host = host;
        if (!is_news || !unit || !unit->loaded || str_equals(host.text, instance_host_of_unit(unit->name).text))
                return;
        (void)agent_container_put_host(unit);
        touch(agent, container);
}

static void on_listed(void *userdata, const ServiceListing *listing) {
        Agent *agent = userdata;
        AgentContainers *containers = &agent->containers;

        containers->is_dormant = listing->is_dormant;
        end_call(agent, listing->problem);
        if (!listing->is_whole)
                return;
        containers->is_complete = true;
        containers->is_provisional = listing->problem;
        map_foreach (&containers->all, entry) {
                AgentContainer *container = entry->value;

                container->is_known = container->is_asked;
                container->id[0] = '\0';
                container->has_failed = containers->is_provisional;
                if (container->must_end || container->has_left)
                        touch(agent, container);
        }
        for (size_t i = 0; i < listing->count; i++) {
                const ServiceContainer *listed = &listing->containers[i];
                AgentContainer *container = make_container(agent, listed->unit);

                if (!container)
                        continue;
                TEXT_COPY(container->id, listed->id);
                container->runs = listed->runs;
                note_host(agent, container, listed->host);
        }
}

static void on_ended(void *userdata, const char *problem) {
        Agent *agent = userdata;
        AgentContainer *container = agent->containers.ending;

        assert(container);
        if (!problem && container->runs)
                agent_note(agent, "the container of %s has outlasted its unit, and was stopped", container->unit);
        if (!problem && !container->runs)
                container->id[0] = '\0';
        container->has_failed = problem;
        container->runs &= container->has_failed;
        touch(agent, container);
        end_call(agent, problem);
}

static void list_containers(Agent *agent) {
        AgentContainers *containers = &agent->containers;

        map_foreach (&containers->all, entry) {
                AgentContainer *container = entry->value;

                container->is_asked = rests(agent_unit(agent, container->unit));
        }
        containers->next = 0;
        containers->is_asking = true;
        if (agent->host->list_services(agent->host, on_listed, agent) < 0)
                end_call(agent, "out of memory");
}

static void end_container(Agent *agent, AgentContainer *container) {
        agent->containers.is_asking = true;
        agent->containers.ending = container;
        if (agent->host->end_service(agent->host, container->id, !container->runs, on_ended, agent) < 0)
                on_ended(agent, "out of memory");
}

/* Whether the engine must be asked about it. Sets *ret_is_over if the record can be forgotten. */
static bool is_in_doubt(Agent *agent, const AgentContainer *container, bool *ret_is_over) {
        const AgentUnit *unit = agent_unit(agent, container->unit);
        const bool is_loaded = unit && unit->loaded;

        if (agent->containers.is_complete)
                *ret_is_over =
                        !is_loaded && container->is_known && !*container->id && !agent->containers.is_provisional;
        else /* a machine without an engine would collect the names of all units that ever were */
                *ret_is_over = !is_loaded && !registry_unit(agent->registry, container->unit);
        if (container->has_failed)
                return true;
        return !container->is_known && rests(unit) &&
               (container->must_end || container->has_left || !is_loaded || has_given_up(unit) || is_held(unit));
}

void agent_tend_containers(Agent *agent) {
        AgentContainers *containers = &agent->containers;
        _cleanup_string_list_ StringList over = {0};
        const bool is_due = containers->next > 0 && agent->now >= containers->next;
        bool has_doubt = !containers->is_complete || containers->is_provisional;
        AgentContainer *first = NULL;

        if (!containers->is_enabled || containers->is_asking || agent->leaving || !(containers->has_changed || is_due))
                return;
        containers->has_changed = false;
        containers->next = is_due ? 0 : containers->next;
        map_foreach (&containers->all, entry) {
                AgentContainer *container = entry->value;
                bool is_over;

                follow(agent, container);
                has_doubt |= is_in_doubt(agent, container, &is_over);
                if (is_over)
                        (void)string_list_add(&over, container->unit);
                if (!first && needs_ending(container) && !container->has_failed)
                        first = container;
        }
        for (size_t i = 0; i < over.length; i++)
                container_free(map_remove(&containers->all, slice_from(over.items[i])));
        if (first)
                end_container(agent, first);
        else if (!has_doubt)
                free(take_ptr(containers->problem));
        else if (containers->next == 0)
                list_containers(agent);
}

/* ---- what the agent asks and tells ---- */

bool agent_container_delays_unload(AgentUnit *unit, const RegistryUnit *wanted, const ReconcileDesired *desired) {
        Agent *agent = unit->agent;
        AgentContainer *container = find_container(agent, unit->name);

        if (!container && agent->containers.is_enabled && unit->loaded && is_service(unit->name, agent_unit_text(unit)))
                container = make_container(agent, unit->name);
        if (!container)
                return false;
        agent->containers.has_changed = true;
        note_volumes(container, &unit->volumes);
        if (!desired && !container->must_end) /* somebody may have started the container by hand */
                container->is_asked = container->is_known = false;
        if (!desired || (wanted->desired == UNIT_LOADED && unit->start_asked) || has_lost_client(unit))
                container->must_end = true;
        else if (is_settled(container) || (wanted->desired == UNIT_LAUNCHED && unit->in_flight != TASK_STOP))
                container->must_end = false;
        follow(agent, container);
        if (desired || has_ended(container) || agent->leaving || agent->containers.is_dormant || !unit->loaded ||
            !str_equals(unit->state.load, "loaded"))
                return false;
        unit->start_asked |= !has_no_process(unit); /* what its timer has started must stop, too */
        return true;
}

bool agent_container_holds(const AgentUnit *unit) {
        const AgentContainer *container = find_container(unit->agent, unit->name);

        return container && !is_settled(container) &&
               (container->has_left || container == unit->agent->containers.ending);
}

/* A unit is unloaded without the engine's answer when it gets a new text, and when its daemon is stopped for good. */
bool agent_containers_may_write(const Agent *agent, const char *volume) {
        map_foreach (&agent->containers.all, entry) {
                const AgentContainer *container = entry->value;

                if (!agent->containers.is_dormant && (!container->is_known || container->runs) &&
                    string_list_contains(&container->volumes, volume))
                        return true;
        }
        return false;
}

static InstanceHost known_host(const AgentUnit *unit) {
        const char *text = agent_unit_text(unit);

        if (is_service(unit->name, text) && strstr(text, "\nGlobal=true\n"))
                return instance_host_of_global(unit->name, unit->agent->machine);
        return registry_host_name(unit->agent->registry, unit->name);
}

/* NULL unless the unit has a container here whose host name the cluster has not recorded. */
static const InstanceHost *find_unrecorded_host(const AgentUnit *unit) {
        const AgentContainer *container = find_container(unit->agent, unit->name);

        if (!container || !*container->id || container->has_left || !*container->host.text ||
            str_equals(container->host.text, known_host(unit).text))
                return NULL;
        return &container->host;
}

bool agent_container_put_host(AgentUnit *unit) {
        const InstanceHost *own = find_unrecorded_host(unit);
        const InstanceHost host = own ? *own : known_host(unit);

        return str_equals(host.text, instance_host_of_unit(unit->name).text) ||
               agent_put_file(unit, UNIT_CLIENT_HOST_FILE, host.text);
}

void agent_container_describe(const AgentUnit *unit, StateRecord *record) {
        const AgentContainers *containers = &unit->agent->containers;
        const AgentContainer *container = find_container(unit->agent, unit->name);
        const InstanceHost *host = find_unrecorded_host(unit);

        record->host_name = host ? host->text : NULL;
        if (!container || !(container->must_end || has_lost_client(unit)) || has_ended(container) ||
            containers->is_dormant || !has_no_process(unit))
                return;
        record->active = "deactivating";
        record->sub = SUB_CONTAINER;
        record->launched = true;
        record->interrupted = false;
        record->progress = containers->problem ? PROGRESS_CONTAINER : NULL;
        record->text = containers->problem ? containers->problem : "";
}

/* Before the first listing, any service may have a container here. */
void agent_containers_follow(Agent *agent, const char *name) {
        const RegistryUnit *unit = registry_unit(agent->registry, name);
        _cleanup_string_list_ StringList volumes = {0};
        AgentContainer *container = find_container(agent, name);

        if (!container && agent->containers.is_enabled && !agent->containers.is_complete && unit &&
            is_service(name, unit->text))
                container = make_container(agent, name);
        if (!container)
                return;
        if (!agent->containers.is_complete && unit && unit->text && !is_elsewhere(agent, name) &&
            unit_text_volumes(slice_from(unit->text), name, &volumes) >= 0)
                note_volumes(container, &volumes);
        follow(agent, container);
        agent->containers.has_changed = true;
}

void agent_containers_meet(Agent *agent) {
        agent->containers.has_changed = true;
        map_foreach (registry_units(agent->registry), entry) {
                const char *name = ((const RegistryUnit *)entry->value)->name;
                const RegistryState *told = registry_state(agent->registry, agent->machine, name);
                AgentContainer *container;

                agent_containers_follow(agent, name);
                container = find_container(agent, name);
                if (container && told && str_equals(told->record.sub, SUB_CONTAINER))
                        container->must_end = true;
        }
}

void agent_containers_close(Agent *agent) {
        if (agent->containers.is_asking)
                agent->host->cancel_services(agent->host);
        map_foreach (&agent->containers.all, entry)
                container_free(entry->value);
        map_deinit(&agent->containers.all);
        free(agent->containers.problem);
        agent->containers = (AgentContainers){0};
}
