#include "host/update/rules/verdict.h"

const char *const daemon_units[DAEMONS] = {
        "faering-store.service", "faering-fleet.service", "faering-containers.service", "faering-join.service",
        "update-engine.service", "locksmithd.service",    "systemd-networkd.service",   "ssh.service",
};

/* What the verdict would be by this daemon alone, if the time were up. OPEN: it is up, but not for long enough. */
static Verdict judge_daemon(const BootCheck *check, size_t i, Usec elapsed, const char **ret_why) {
        const Daemon *daemon = &check->last[i];
        bool steady = elapsed - check->changed[i] >= check->stable_time;

        if (check->before[i] == DAEMON_FAILING) /* not this version's fault, which may even be the cure */
                return VERDICT_GOOD;
        switch (daemon->state) {
        case DAEMON_OFF: /* it may have been started by hand, or the cloud-config could not be fetched */
                *ret_why = "ran before the reboot and was not started";
                return i < DAEMONS_OF_CLUSTER && check->before[i] == DAEMON_UP ? VERDICT_UNTRIED : VERDICT_GOOD;
        case DAEMON_UP:
                if (steady)
                        return VERDICT_GOOD;
                if (check->changed[i] <= check->timeout)
                        return VERDICT_OPEN;
                break;
        case DAEMON_STARTING:
                if (elapsed - check->no_majority <= check->stable_time && (steady || daemon->restarts == 0)) {
                        *ret_why = "waits for a majority of the cluster";
                        return VERDICT_UNTRIED;
                }
                if (steady) {
                        *ret_why = "does not finish starting";
                        return VERDICT_BAD;
                }
                break;
        case DAEMON_STOPPING:
        case DAEMON_FAILING:
                break;
        }
        *ret_why = "does not stay up";
        return VERDICT_BAD;
}

Verdict boot_check_observe(BootCheck *check, const Observation *seen, Usec elapsed, Error *why) {
        static const int weight[] = {[VERDICT_GOOD] = 0, [VERDICT_OPEN] = 1, [VERDICT_UNTRIED] = 2, [VERDICT_BAD] = 3};
        Verdict worst = elapsed < check->stable_time ? VERDICT_OPEN : VERDICT_GOOD;

        check->contact |= seen->contact;
        if (!seen->majority)
                check->no_majority = elapsed;
        for (size_t i = 0; i < DAEMONS; i++) {
                const Daemon *now = &seen->daemons[i], *last = &check->last[i];
                const char *reason = "";
                Verdict verdict;

                /* The daemons restart without limit, so systemd never calls them failed. */
                if (now->state != last->state || now->pid != last->pid || now->restarts != last->restarts)
                        check->changed[i] = elapsed;
                check->last[i] = *now;
                verdict = judge_daemon(check, i, elapsed, &reason);
                if (weight[verdict] > weight[worst])
                        worst = error_set(why, verdict, "%s %s", daemon_units[i], reason);
        }
        if (worst == VERDICT_GOOD && check->contact)
                return VERDICT_GOOD;
        if (elapsed < check->timeout)
                return VERDICT_OPEN;
        /* Without a network, sound daemons fail too: they cannot listen at their addresses. */
        if (!check->contact)
                return error_set(why, VERDICT_UNTRIED, "neither the gateway nor another member answered");
        return worst;
}
