/*
 * The instances that share a role take turns, also across services, and its holder goes last. So the role passes on only
 * once, and to an instance that has the new version. Who holds it is looked up anew before each turn. A role is a
 * name in one network, so services that have no network in common share none.
 */
#include "app/rollout/internal.h"

enum { HOLDER_WAIT_SEC = 60 }; /* longer than the usual leases of databases */

/* ---- the order ---- */

static bool share_a_network(const Service *service, const Service *other) {
        for (size_t i = 0; i < service->n_cluster; i++)
                if (service_membership(other, service->cluster[i].network))
                        return true;
        return false;
}

static bool share_a_role(const Part *part, const Part *other) {
        for (size_t i = 0; i < part->networking.n_roles; i++)
                if (unit_networking_find_role(&other->networking, part->networking.roles[i].name))
                        return share_a_network(part->service, other->service);
        return false;
}

/* The parts that it depends on come earlier, and have been looked at. */
static bool awaits_roles(const Rollout *run, const Service *service) {
        for (size_t i = 0; i < service->n_needs; i++) {
                const Part *other = map_get(&run->by_service, slice_from(service->needs[i].service));

                if (other && !other->is_good && (part_has_roles(other) || other->awaits_roles))
                        return true;
        }
        return false;
}

/* depends_on counts more than the role, or else the two could wait for each other. */
static bool goes_before(Rollout *run, const Unit *other, const Unit *unit) {
        if (other->phase != PHASE_PENDING)
                return !unit_is_settled(run, other);
        return (other->part == unit->part || !other->part->awaits_roles) &&
               unit_instance(run, other)->state.role_weight < unit_instance(run, unit)->state.role_weight;
}

bool roles_hold_back(Rollout *run, const Unit *unit) {
        rollout_look_again(
                run, run->now + USEC_PER_SEC); /* a later part may finish in this step, and no event follows that */
        for (Part *other = run->parts; other < run->parts + run->n_parts; other++) {
                other->awaits_roles = awaits_roles(run, other->service);
                if (!share_a_role(unit->part, other))
                        continue;
                for (size_t i = 0; i < other->n_units; i++)
                        if (goes_before(run, &other->units[i], unit))
                                return true;
        }
        return false;
}

/* ---- the end ---- */

static bool has_holder(const Rollout *run, const char *network, const char *role) {
        instances_foreach (&run->app->instances, instance) {
                const Service *service = version_service(run->version, instance->service.text);

                if (service && state_holds_role(&instance->state, role) && service_membership(service, network))
                        return true;
        }
        return false;
}

/* The first role that must have a holder, and lacks one in a network of the service. NULL: there is none. */
static const char *find_vacant_role(const Rollout *run, const Part *part) {
        for (size_t i = 0; i < part->networking.n_roles; i++) {
                const UnitRole *role = &part->networking.roles[i];

                for (size_t k = 0; !role->is_optional && k < part->service->n_cluster; k++)
                        if (!has_holder(run, part->service->cluster[k].network, role->name))
                                return role->name;
        }
        return NULL;
}

static void await_holder(Rollout *run, Unit *unit, const char *role) {
        const Usec limit = run->request.wait > 0 ? run->request.wait : HOLDER_WAIT_SEC * USEC_PER_SEC;
        Error why = ERROR_NONE;

        if (run->holder_missed == 0) {
                run->holder_missed = run->now;
                rollout_tell(run, ROLLOUT_SAY, "Waiting for an instance of %s to hold the role %s",
                             unit->part->service->name, role);
        }
        rollout_look_again(run, run->holder_missed + limit);
        if (run->now < run->holder_missed + limit)
                return;
        (void)error_set(&why, 0,
                        "no instance passes the check of the role %s, so that name refuses connections. The check goes "
                        "to the container's address, not to its 127.0.0.1",
                        role);
        unit_fail(run, unit, why.text, unit_instance(run, unit)->machine);
        run->has_acted = true; /* the next step sums the failure up */
        run->holder_missed = 0;
}

bool roles_are_settled(Rollout *run) {
        for (Part *part = run->parts; part && part < run->parts + run->n_parts; part++) {
                Unit *changed = NULL;
                const char *role;

                for (size_t i = 0; part->is_good && i < part->n_units; i++)
                        if (unit_counts(&part->units[i]))
                                changed = &part->units[i];
                role = changed ? find_vacant_role(run, part) : NULL;
                if (role) {
                        await_holder(run, changed, role);
                        return false;
                }
        }
        run->holder_missed = 0;
        return true;
}
