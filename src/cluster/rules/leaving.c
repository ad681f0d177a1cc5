/* "faering cluster leave": this machine stops belonging to its cluster. It decides everything before it stops a unit. */
#include <errno.h>

#include "cluster/rules/admit.h"
#include "cluster/rules/departure.h"
#include "cluster/rules/hello.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/machine.h"

enum { REACH_TRIES = 3 };

typedef struct Leave {
        System *system;
        const Leaving *options;
        Self self;
        Census census;
        const Machine *own; /* in the census. NULL: the cluster is not told */
        const char *step;   /* LEAVE_DELETES or LEAVE_SETS_ASIDE */
        bool has_turn;
} Leave;

static void leave_deinit(Leave *leave) {
        if (leave->has_turn)
                turn_release(leave->system, STORE_HERE);
        self_deinit(&leave->self);
        cluster_census_deinit(&leave->census);
}

/* ---- deciding ---- */

static int decide_as_last(Leave *leave, Error *error) {
        if (!leave->options->end_cluster && !leave->options->force)
                return error_set(
                        error, -EBUSY,
                        "%s is the last machine of cluster \"%s\" that has its store: leaving would delete all "
                        "keys and units. \"faering backup\" saves them, and \"faering cluster leave "
                        "--end-cluster\" deletes them and ends the cluster",
                        leave->self.own.name, leave->self.cluster);
        leave->step = leave->options->end_cluster ? LEAVE_DELETES : LEAVE_SETS_ASIDE;
        return 0;
}

static bool was_removed(Leave *leave) {
        _cleanup_replies_ Replies replies = {0};
        const Reply *best = NULL;
        bool is_disputed;

        if (hello_ask(leave->system, &leave->self, true, &replies) >= 0)
                best = replies_find_best(&replies, &leave->self, &is_disputed);
        return best && best->standing == STANDING_REMOVED;
}

/* `error` says why the cluster cannot be told. Nobody can say whether the others have all that this machine has. */
static int decide_alone(Leave *leave, int why, Error *error) {
        const Self *self = &leave->self;
        const bool is_last = self->own.role == MACHINE_VOTER && roster_count_members(&self->roster) == 1;
        const Error cause = *error;

        leave->step = self->own.role == MACHINE_VOTER ? LEAVE_SETS_ASIDE : LEAVE_DELETES;
        if (is_last && leave->options->end_cluster)
                leave->step = LEAVE_DELETES;
        if (leave->options->force || (is_last && leave->options->end_cluster) || was_removed(leave))
                return 0;
        if (why == -EADDRNOTAVAIL)
                return why;
        if (is_last)
                return error_set(
                        error, why,
                        "%.500s. %s has the only copy of the cluster's store. \"faering cluster leave --force\" "
                        "leaves anyway; it does not delete that copy, but sets it aside",
                        cause.text, self->own.name);
        return error_set(error, why,
                         "%.500s. \"faering cluster leave --force\" leaves anyway, and deletes no data; then run "
                         "\"faering machine remove %s\" on another machine",
                         cause.text, self->own.name);
}

/* With --force a copy must not take its original out of the cluster. */
static int reach_cluster(Leave *leave, Error *error) {
        const Self *self = &leave->self;
        int r;

        if (leave->options->force &&
            (!system_has_address(leave->system, self->own.address) || self_is_copy(leave->system, self)) &&
            self->own.role == MACHINE_WORKER)
                return -EADDRNOTAVAIL;
        if (self->own.role == MACHINE_VOTER) {
                r = census_take_turn(leave->system, self, error);
                if (r < 0)
                        return r;
                leave->has_turn = true;
        }
        return census_take(leave->system, self, &leave->census, error);
}

/* With --force the cluster is still told if that is possible, because a voter that only vanishes counts as one that is off. */
static int decide(Leave *leave, Error *error) {
        const Leaving *options = leave->options;
        const Machine *own;
        int r = reach_cluster(leave, error);

        /* one lost answer must not make a voter vanish from a cluster that works */
        for (int i = 1; i < REACH_TRIES && r < 0 && options->force && system_leader(leave->system, STORE_HERE) != 0;
             i++)
                r = reach_cluster(leave, error);
        if (r < 0)
                return decide_alone(leave, r, error);
        own = census_find_self(&leave->census, &leave->self);
        if (!own || !str_equals(own->address, leave->self.own.address))
                return decide_alone(leave, error_set(error, -ENOENT, "the cluster does not list this machine"), error);
        if (own->role == MACHINE_VOTER && roster_count_members(&leave->census.roster) == 1)
                return decide_as_last(leave, error);
        r = own->role == MACHINE_VOTER ? census_check_removal(&leave->census, own, error) : 0;
        if (r < 0 && options->force && options->yes) {
                system_say(leave->system, "Leaving anyway, although %s.", error->text);
                leave->step = LEAVE_SETS_ASIDE;
                return 0;
        }
        if (r < 0)
                return r;
        leave->own = own;
        leave->step = LEAVE_DELETES;
        return 0;
}

/* --force and --end-cluster count as yes. Without the cluster, this machine's store may still know the volumes. */
static int confirm_leave(Leave *leave, Error *error) {
        const bool is_agreed = leave->options->force || !leave->own;
        _cleanup_departure_ Departure departure = {0};
        int r;

        departure_add_line(&departure.facts, "This takes %s out of the cluster.", leave->self.own.name);
        if (leave->own)
                r = departure_describe(leave->system, &leave->census, leave->own, &departure, error);
        else
                r = departure_describe(leave->system, NULL, &leave->self.own, &departure, error);
        if (r < 0)
                return leave->own ? r : 0;
        r = departure_confirm(leave->system, &departure, is_agreed, error);
        if (r < 0 || is_agreed || !departure.strands_data || !leave->has_turn)
                return r;
        return turn_take(leave->system, leave->self.own.name, error); /* the question may have taken long */
}

/* ---- telling the cluster ---- */

/* 1: it is still listed. Its own store may have ended, so the other members are asked. *ret_at: one that has answered. */
static int is_still_listed(Leave *leave, const char **ret_at) {
        roster_foreach (machine, &leave->census.roster) {
                _cleanup_roster_ Roster roster = {0};
                const Machine *listed;

                if (machine == leave->own || machine->role != MACHINE_VOTER ||
                    !census_of(&leave->census, machine)->answers ||
                    roster_read(leave->system, machine->address, READ_QUORUM, &roster, NULL) < 0)
                        continue;
                *ret_at = machine->address;
                listed = roster_find(&roster, leave->own->name);
                return listed && listed->member == leave->own->member;
        }
        return -EHOSTUNREACH;
}

static int tell_as_member(Leave *leave, Error *error) {
        const char *at = NULL;
        int r = admission_undo(leave->system, STORE_HERE, leave->own, error);
        int listed = is_still_listed(leave, &at);

        if (r < 0 && listed != 0)
                return r;
        leave->has_turn = false;
        if (at) {
                (void)departure_forget(leave->system, at, leave->self.own.id, NULL);
                turn_release(leave->system, at);
        }
        return 0;
}

static int tell_as_worker(Leave *leave, Error *error) {
        (void)departure_forget(leave->system, STORE_HERE, leave->own->id, NULL); /* afterwards it may not write */
        return admission_undo(leave->system, STORE_HERE, leave->own, error);
}

/* Its units go to other machines before the store does. If the cluster is not told after all, they may come back. */
static int tell(Leave *leave, Error *error) {
        System *system = leave->system;
        int r = unfinished_write(system, "leave", "", error);

        if (r < 0)
                return r;
        r = machine_halt_units(system, error);
        if (r >= 0)
                r = leave->own->role == MACHINE_VOTER ? tell_as_member(leave, error) : tell_as_worker(leave, error);
        if (r < 0)
                (void)machine_start_units(system, NULL);
        return r;
}

/* ---- the command ---- */

static int take_down(System *system, const char *step, Error *error) {
        int r = unfinished_write(system, "leave", step, error);

        if (r < 0)
                return r;
        r = system_stop(system, MACHINE_ASSEMBLE_UNIT, error); /* it would found the cluster again */
        if (r < 0)
                return r;
        r = machine_take_down(system, str_equals(step, LEAVE_SETS_ASIDE), error);
        if (r < 0)
                return r;
        r = machine_refresh_engine(system, error);
        return r < 0 ? r : unfinished_end(system, error);
}

/* An earlier attempt has stopped the units. If the machine cannot leave now, it goes on as before. */
static int call_off(System *system, Error *error) {
        if (machine_start_units(system, NULL) >= 0 && unfinished_end(system, NULL) >= 0)
                system_say(system, "The earlier attempt to leave is called off, and this machine runs units again.");
        return *error->text ? -EBUSY : -ENOMEM;
}

/* The store may have run since an interrupted "leave --end-cluster", so deleting its last copy needs the option again. */
static const char *find_resumed_step(Leave *leave, const char *step) {
        const bool is_last = self_read(leave->system, &leave->self, NULL) >= 0 &&
                             leave->self.own.role == MACHINE_VOTER && roster_count_members(&leave->self.roster) == 1;

        return is_last && !leave->options->end_cluster ? LEAVE_SETS_ASIDE : step;
}

int command_leave(System *system, const Leaving *leaving, Error *error) {
        _cleanup_(leave_deinit) Leave leave = {.system = system, .options = leaving};
        const Unfinished unfinished = unfinished_read(system);
        const bool is_again = str_equals(unfinished.verb, "leave");
        int r;

        if (is_again && *unfinished.step)
                return take_down(system, find_resumed_step(&leave, unfinished.step), error);
        if (*unfinished.verb && !system_has(system, MACHINE_CERTIFICATE)) /* it has not got far in joining */
                return take_down(system, LEAVE_DELETES, error);
        if (self_read(system, &leave.self, error) < 0 || (!leaving->force && str_equals(unfinished.verb, "recover") &&
                                                          unfinished_check_other(system, "", error) < 0))
                return COMMAND_REFUSED;
        r = decide(&leave, error);
        if (r < 0 && is_again && leave.census.presence)
                return call_off(system, error);
        if (r < 0 || confirm_leave(&leave, error) < 0)
                return COMMAND_REFUSED;
        r = leave.own ? tell(&leave, error) : 0;
        if (r < 0)
                return r;
        if (leave.has_turn)
                turn_release(system, STORE_HERE);
        leave.has_turn = false;
        return take_down(system, leave.step, error);
}
