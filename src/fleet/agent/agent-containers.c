/*
 * Ends the containers of applications with their units. A container is a child of the engine, so it outlives a unit
 * that is stopped while the engine is away, and its files outlive every stop.
 *
 * A "stay" is the time for which a service's container is on this machine. While the unit is stopped here, or has no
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

struct Stay {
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

static Stay *find_stay(const Agent *agent, const char *unit) {
        return map_get(&agent->stays.all, slice_from(unit));
}

/* Without memory there is no stay, and the next listing finds the container. */
static Stay *make_stay(Agent *agent, const char *unit) {
        Stay *stay = find_stay(agent, unit);

        if (stay)
                return stay;
        stay = calloc(1, sizeof(*stay));
        if (!stay)
                return NULL;
        stay->unit = strdup(unit);
        if (stay->unit && map_put(&agent->stays.all, slice_from(stay->unit), stay, NULL) >= 0)
                return stay;
        free(stay->unit);
        free(stay);
        return NULL;
}

static void stay_free(Stay *stay) {
        string_list_deinit(&stay->volumes);
        free(stay->unit);
        free(stay);
}

static void note_volumes(Stay *stay, const StringList *volumes) {
        for (size_t i = 0; i < volumes->length; i++)
                if (!string_list_contains(&stay->volumes, volumes->items[i]))
                        (void)string_list_add(&stay->volumes, volumes->items[i]);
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

static bool needs_ending(const Stay *stay) {
        return stay->is_known && *stay->id && (stay->runs || stay->has_left);
}

static bool is_settled(const Stay *stay) {
        return stay->is_known && !needs_ending(stay);
}

/* A container that has stopped and cannot be removed now keeps nobody waiting, but for the unit's next start here. */
static bool has_ended(const Stay *stay) {
        return is_settled(stay) || (stay->is_known && !stay->runs && stay->has_failed);
}

static bool is_elsewhere(const Agent *agent, const char *name) {
        const RegistryUnit *unit = registry_unit(agent->registry, name);

        if (!unit || !unit->hash)
                return true;
        return unit->machine && !str_equals(unit->machine, agent->machine) &&
               !str_equals(unit->source ? unit->source : "", agent->machine);
}

/* The mark stays if the unit comes back before the engine does. */
static void follow(Agent *agent, Stay *stay) {
        const AgentUnit *unit = agent_unit(agent, stay->unit);

        if (!rests(unit))
                stay->is_asked = stay->is_known = false;
        if (is_elsewhere(agent, stay->unit))
                stay->has_left = true;
        else if (is_settled(stay) || (!rests(unit) && !stay->must_end))
                stay->has_left = false;
}

/* ---- asking the engine ---- */

static void touch(Agent *agent, const Stay *stay) {
        AgentUnit *unit = agent_unit(agent, stay->unit);

        if (!unit || !unit->loaded)
                return;
        unit->state_dirty = true;
        touched_add(&agent->touched, unit->name);
}

static void end_call(Agent *agent, const char *problem) {
        AgentStays *stays = &agent->stays;

        stays->is_asking = false;
        stays->ending = NULL;
        stays->has_changed = true;
        agent->events->wake(agent->userdata);
        if (!problem)
                return;
        stays->next = agent->host->now(agent->host) + (stays->all.length > 0 ? RETRY : RETRY_IDLE);
        if (stays->problem && str_equals(stays->problem, problem))
                return;
        free(stays->problem);
        stays->problem = strdup(problem);
        if (!stays->is_dormant)
                agent_note(agent, "containers of applications may outlast their units until this is mended: %s",
                           problem);
        map_foreach (&stays->all, entry)
                touch(agent, entry->value);
}

/* A unit that an earlier release has loaded gets the file here. If that fails, it still has its container to go by. */
static void note_host(Agent *agent, Stay *stay, InstanceHost host) {
        AgentUnit *unit = agent_unit(agent, stay->unit);
        const bool is_news = !str_equals(stay->host.text, host.text);

        stay->host = host;
        if (!is_news || !unit || !unit->loaded || str_equals(host.text, instance_host_of_unit(unit->name).text))
                return;
        (void)agent_stay_put_host(unit);
        touch(agent, stay);
}

static void on_listed(void *userdata, const ServiceListing *listing) {
        Agent *agent = userdata;
        AgentStays *stays = &agent->stays;

        stays->is_dormant = listing->is_dormant;
        end_call(agent, listing->problem);
        if (!listing->is_whole)
                return;
        stays->is_complete = true;
        stays->is_provisional = listing->problem;
        map_foreach (&stays->all, entry) {
                Stay *stay = entry->value;

                stay->is_known = stay->is_asked;
                stay->id[0] = '\0';
                stay->has_failed = stays->is_provisional;
                if (stay->must_end || stay->has_left)
                        touch(agent, stay);
        }
        for (size_t i = 0; i < listing->count; i++) {
                const ServiceContainer *container = &listing->containers[i];
                Stay *stay = make_stay(agent, container->unit);

                if (!stay)
                        continue;
                TEXT_COPY(stay->id, container->id);
                stay->runs = container->runs;
                note_host(agent, stay, container->host);
        }
}

static void on_ended(void *userdata, const char *problem) {
        Agent *agent = userdata;
        Stay *stay = agent->stays.ending;

        assert(stay);
        if (!problem && stay->runs)
                agent_note(agent, "the container of %s has outlasted its unit, and was stopped", stay->unit);
        if (!problem && !stay->runs)
                stay->id[0] = '\0';
        stay->has_failed = problem;
        stay->runs &= stay->has_failed;
        touch(agent, stay);
        end_call(agent, problem);
}

static void list_containers(Agent *agent) {
        AgentStays *stays = &agent->stays;

        map_foreach (&stays->all, entry) {
                Stay *stay = entry->value;

                stay->is_asked = rests(agent_unit(agent, stay->unit));
        }
        stays->next = 0;
        stays->is_asking = true;
        if (agent->host->list_services(agent->host, on_listed, agent) < 0)
                end_call(agent, "out of memory");
}

static void end_container(Agent *agent, Stay *stay) {
        agent->stays.is_asking = true;
        agent->stays.ending = stay;
        if (agent->host->end_service(agent->host, stay->id, !stay->runs, on_ended, agent) < 0)
                on_ended(agent, "out of memory");
}

/* Whether the engine must be asked about it. Sets *ret_is_over if the stay can be forgotten. */
static bool is_in_doubt(Agent *agent, const Stay *stay, bool *ret_is_over) {
        const AgentUnit *unit = agent_unit(agent, stay->unit);
        const bool is_loaded = unit && unit->loaded;

        if (agent->stays.is_complete)
                *ret_is_over = !is_loaded && stay->is_known && !*stay->id && !agent->stays.is_provisional;
        else /* a machine without an engine would collect the names of all units that ever were */
                *ret_is_over = !is_loaded && !registry_unit(agent->registry, stay->unit);
        if (stay->has_failed)
                return true;
        return !stay->is_known && rests(unit) &&
               (stay->must_end || stay->has_left || !is_loaded || has_given_up(unit) || is_held(unit));
}

void agent_tend_stays(Agent *agent) {
        AgentStays *stays = &agent->stays;
        _cleanup_string_list_ StringList over = {0};
        const bool is_due = stays->next > 0 && agent->now >= stays->next;
        bool has_doubt = !stays->is_complete || stays->is_provisional;
        Stay *first = NULL;

        if (!stays->is_enabled || stays->is_asking || agent->leaving || !(stays->has_changed || is_due))
                return;
        stays->has_changed = false;
        stays->next = is_due ? 0 : stays->next;
        map_foreach (&stays->all, entry) {
                Stay *stay = entry->value;
                bool is_over;

                follow(agent, stay);
                has_doubt |= is_in_doubt(agent, stay, &is_over);
                if (is_over)
                        (void)string_list_add(&over, stay->unit);
                if (!first && needs_ending(stay) && !stay->has_failed)
                        first = stay;
        }
        for (size_t i = 0; i < over.length; i++)
                stay_free(map_remove(&stays->all, slice_from(over.items[i])));
        if (first)
                end_container(agent, first);
        else if (!has_doubt)
                free(take_ptr(stays->problem));
        else if (stays->next == 0)
                list_containers(agent);
}

/* ---- what the agent asks and tells ---- */

bool agent_stay_delays_unload(AgentUnit *unit, const RegistryUnit *wanted, const ReconcileDesired *desired) {
        Agent *agent = unit->agent;
        Stay *stay = find_stay(agent, unit->name);

        if (!stay && agent->stays.is_enabled && unit->loaded && is_service(unit->name, agent_unit_text(unit)))
                stay = make_stay(agent, unit->name);
        if (!stay)
                return false;
        agent->stays.has_changed = true;
        note_volumes(stay, &unit->volumes);
        if (!desired && !stay->must_end) /* somebody may have started the container by hand */
                stay->is_asked = stay->is_known = false;
        if (!desired || (wanted->desired == UNIT_LOADED && unit->start_asked) || has_lost_client(unit))
                stay->must_end = true;
        else if (is_settled(stay) || (wanted->desired == UNIT_LAUNCHED && unit->in_flight != TASK_STOP))
                stay->must_end = false;
        follow(agent, stay);
        if (desired || has_ended(stay) || agent->leaving || agent->stays.is_dormant || !unit->loaded ||
            !str_equals(unit->state.load, "loaded"))
                return false;
        unit->start_asked |= !has_no_process(unit); /* what its timer has started must stop, too */
        return true;
}

bool agent_stay_holds(const AgentUnit *unit) {
        const Stay *stay = find_stay(unit->agent, unit->name);

        return stay && !is_settled(stay) && (stay->has_left || stay == unit->agent->stays.ending);
}

/* A unit is unloaded without the engine's answer when it gets a new text, and when its daemon is stopped for good. */
bool agent_stays_may_write(const Agent *agent, const char *volume) {
        map_foreach (&agent->stays.all, entry) {
                const Stay *stay = entry->value;

                if (!agent->stays.is_dormant && (!stay->is_known || stay->runs) &&
                    string_list_contains(&stay->volumes, volume))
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
        const Stay *stay = find_stay(unit->agent, unit->name);

        if (!stay || !*stay->id || stay->has_left || !*stay->host.text ||
            str_equals(stay->host.text, known_host(unit).text))
                return NULL;
        return &stay->host;
}

bool agent_stay_put_host(AgentUnit *unit) {
        const InstanceHost *own = find_unrecorded_host(unit);
        const InstanceHost host = own ? *own : known_host(unit);

        return str_equals(host.text, instance_host_of_unit(unit->name).text) ||
               agent_put_file(unit, UNIT_CLIENT_HOST_FILE, host.text);
}

void agent_stay_describe(const AgentUnit *unit, StateRecord *record) {
        const AgentStays *stays = &unit->agent->stays;
        const Stay *stay = find_stay(unit->agent, unit->name);
        const InstanceHost *host = find_unrecorded_host(unit);

        record->host_name = host ? host->text : NULL;
        if (!stay || !(stay->must_end || has_lost_client(unit)) || has_ended(stay) || stays->is_dormant ||
            !has_no_process(unit))
                return;
        record->active = "deactivating";
        record->sub = SUB_CONTAINER;
        record->launched = true;
        record->interrupted = false;
        record->progress = stays->problem ? PROGRESS_CONTAINER : NULL;
        record->text = stays->problem ? stays->problem : "";
}

/* Before the first listing, any service may have a container here. */
void agent_stays_follow(Agent *agent, const char *name) {
        const RegistryUnit *unit = registry_unit(agent->registry, name);
        _cleanup_string_list_ StringList volumes = {0};
        Stay *stay = find_stay(agent, name);

        if (!stay && agent->stays.is_enabled && !agent->stays.is_complete && unit && is_service(name, unit->text))
                stay = make_stay(agent, name);
        if (!stay)
                return;
        if (!agent->stays.is_complete && unit && unit->text && !is_elsewhere(agent, name) &&
            unit_text_volumes(slice_from(unit->text), name, &volumes) >= 0)
                note_volumes(stay, &volumes);
        follow(agent, stay);
        agent->stays.has_changed = true;
}

void agent_stays_meet(Agent *agent) {
        agent->stays.has_changed = true;
        map_foreach (registry_units(agent->registry), entry) {
                const char *name = ((const RegistryUnit *)entry->value)->name;
                const RegistryState *told = registry_state(agent->registry, agent->machine, name);
                Stay *stay;

                agent_stays_follow(agent, name);
                stay = find_stay(agent, name);
                if (stay && told && str_equals(told->record.sub, SUB_CONTAINER))
                        stay->must_end = true;
        }
}

void agent_stays_close(Agent *agent) {
        if (agent->stays.is_asking)
                agent->host->cancel_services(agent->host);
        map_foreach (&agent->stays.all, entry)
                stay_free(entry->value);
        map_deinit(&agent->stays.all);
        free(agent->stays.problem);
        agent->stays = (AgentStays){0};
}
