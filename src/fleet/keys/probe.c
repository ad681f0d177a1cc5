/* The times are such that a client with 5 s of patience gets past a member that hangs. */
#include "fleet/keys/probe.h"

#define INTERVAL USEC_PER_SEC
#define SLOW (250 * USEC_PER_MSEC) /* then the others are asked, too; also the pause after a failure */
#define STEADY (900 * USEC_PER_MSEC)
#define LOST (2500 * USEC_PER_MSEC)

bool probe_is_due(const Probe *probe, const Probe *own, Usec wanted, Usec now) {
        const bool doubts_own = own->has_failed || (own->is_pending && now >= own->asked + SLOW);

        if (probe->is_pending || (probe != own && !doubts_own))
                return false;
        if (probe->has_failed)
                return now >= probe->asked + SLOW;
        return probe->asked <= wanted || now >= probe->asked + INTERVAL;
}

bool probe_vouches(const Probe *probe, Usec since, Usec now) {
        return probe->confirmed > since && now < probe->answered + LOST;
}

void probe_end(Probe *probe, bool has_passed, Usec now) {
        probe->is_pending = false;
        probe->has_failed = !has_passed;
        if (!has_passed)
                return;
        if (!probe_vouches(probe, 0, now))
                probe->works_since = now;
        probe->confirmed = probe->asked;
        probe->answered = now;
}

bool probe_is_steady(const Probe *probe, Usec now) {
        return probe_vouches(probe, probe->works_since + STEADY, now);
}
