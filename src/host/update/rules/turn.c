#include "host/update/rules/turn.h"

#include <errno.h>
#include <inttypes.h>

#include "host/update/rules/lock.h"
#include "host/update/rules/versions.h"

int strategy_parse(const char *text, Strategy *ret, Error *error) {
        static const char *const names[STRATEGIES] = {"best-effort", "etcd-lock", "reboot", "off"};

        for (Strategy strategy = 0; strategy < STRATEGIES; strategy++)
                if (str_equals(text, names[strategy])) {
                        *ret = strategy;
                        return 0;
                }
        return error_set(error, -EINVAL, "unknown reboot strategy \"%s\": use best-effort, etcd-lock, reboot or off",
                         text);
}

static bool needs_lock(const System *system, const TurnPolicy *policy) {
        return policy->strategy == STRATEGY_ETCD_LOCK ||
               (policy->strategy == STRATEGY_BEST_EFFORT && system->has_cluster);
}

/* Lets units run here again. */
static int resume(Turn *turn, System *system, Error *error) {
        Phase phase = system->ops->read_phase(system);
        int r = phase == PHASE_STOP ? system->ops->start_units(system, error) : 0;

        if (r >= 0 && phase != PHASE_WAIT)
                r = system->ops->write_phase(system, PHASE_WAIT, error);
        if (r < 0 || turn->uncordoned)
                return r;
        r = system->ops->drain(system, false, error);
        turn->uncordoned = r == UNITS_DONE; /* a fleet that starts later is asked then */
        return r;
}

/* The lock goes last: the next machine needs a place for its units. */
int turn_stand_down(Turn *turn, System *system, const TurnPolicy *policy, Error *error) {
        int r = resume(turn, system, error);

        if (r < 0 || turn->unlocked || !system->has_cluster)
                return r;
        r = lock_release(system, policy->group, error);
        turn->unlocked = r >= 0;
        return r;
}

/* False with the reason. */
static bool may_proceed(Turn *turn, System *system, const TurnPolicy *policy, const TurnTime *now, uint64_t target,
                        Error *why) {
        if (policy->strategy == STRATEGY_OFF)
                return error_set(why, false, "the reboot strategy is off; reboot when it suits you");
        /* A drain that began in the window is finished. A rollback was ordered by a person, who wants it now. */
        if (system->ops->read_phase(system) == PHASE_WAIT && target > system->version &&
            !window_is_open(&policy->window, now->in_week))
                return error_set(why, false, "the reboot window is closed");
        if (!needs_lock(system, policy))
                return true;
        if (!system->has_cluster)
                return error_set(why, false,
                                 "the strategy etcd-lock needs a store; start one, or set coreos.locksmith.endpoint");
        turn->unlocked = false;
        return lock_take(system, policy->group, why) == LOCK_TAKEN;
}

static int enter(Turn *turn, System *system, Phase phase, const TurnTime *now, Error *error) {
        turn->since = now->monotonic;
        return system->ops->write_phase(system, phase, error);
}

static int reboot(System *system, UpdateHistory *history, uint64_t target, Error *status) {
        int r = system->ops->write_phase(system, PHASE_REBOOT, status);

        if (r < 0)
                return r;
        history->rebooted_for = target;
        (void)system->ops->write_history(system, history, NULL); /* a full disk must not keep the units stopped */
        r = system->ops->reboot(system, status);
        return r < 0 ? r : error_set(status, 0, "rebooting into version %" PRIu64, target);
}

/* One phase a step, so the list of failed versions is read at least once after the lock was taken. */
static int advance(Turn *turn, System *system, const TurnPolicy *policy, const TurnTime *now, UpdateHistory *history,
                   uint64_t target, Error *status) {
        Phase phase = system->ops->read_phase(system);
        bool late =
                now->monotonic - turn->since >= (phase == PHASE_STOP ? policy->stop_timeout : policy->drain_timeout);
        int r;

        if (phase == PHASE_STOP) {
                (void)error_set(status, 0, "stopping the remaining units");
                r = system->ops->stop_units(system, late, status);
                return r == UNITS_DONE || late ? reboot(system, history, target, status) : r;
        }
        (void)error_set(status, 0, "draining before the reboot into version %" PRIu64, target);
        if (phase == PHASE_WAIT) {
                system->ops->survey(system, &history->baseline);
                (void)system->ops->write_history(system, history, NULL); /* else that of the installation counts */
                return enter(turn, system, PHASE_DRAIN, now, status);
        }
        turn->uncordoned = false;
        r = system->ops->drain(system, true, status);
        if (r == UNITS_NO_FLEET)
                return reboot(system, history, target, status);
        if (r != UNITS_DONE && !late)
                return r;
        (void)error_set(status, 0, r == UNITS_DONE ? "drained" : "the drain has reached its time limit");
        return enter(turn, system, PHASE_STOP, now, status);
}

int turn_step(Turn *turn, System *system, const TurnPolicy *policy, const TurnTime *now, Error *status) {
        Versions versions;
        uint64_t target;
        int settled, r;

        turn->since = turn->since ?: now->monotonic;
        if (system->ops->read_phase(system) == PHASE_REBOOT) { /* the order may not have arrived */
                r = system->ops->reboot(system, status);
                return r < 0 ? r : error_set(status, TURN_BUSY, "rebooting");
        }
        settled = versions_settle(system, now->wall, policy->retry_time, &versions, status);
        if (settled >= 0 && entries_on_trial(&versions.entries, system->version))
                return error_set(status, TURN_BUSY, "waiting for the verdict on version %" PRIu64, system->version);
        target = settled < 0 ? 0 : entries_pending(&versions.entries, system->version);
        if (settled != 0 && (!target || policy->strategy != STRATEGY_REBOOT)) {
                /* The lock stays: the others may not have heard of a failure yet. */
                (void)resume(turn, system, NULL);
                return settled < 0 ? settled : TURN_BUSY;
        }
        if (!target) {
                r = turn_stand_down(turn, system, policy, status);
                return r < 0 ? r : error_set(status, TURN_IDLE, "no reboot is needed");
        }
        if (!may_proceed(turn, system, policy, now, target, status)) {
                (void)turn_stand_down(turn, system, policy, NULL); /* the next step tries again */
                return error_prefix(status, TURN_BUSY, "version %" PRIu64 " waits", target);
        }
        r = advance(turn, system, policy, now, &versions.history, target, status);
        return r < 0 ? r : TURN_BUSY;
}
