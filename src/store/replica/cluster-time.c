#include "store/replica/cluster-time.h"

/* Monotonic clocks differ by up to so much: one part in a thousand is more than any that works. */
enum { DRIFT_PARTS = 1000 };

WallUsec cluster_time_at(const ClusterTime *time, Usec now) {
        return time->base + (WallUsec)(now - time->since);
}

/* An entry may have been long on its way, so it does not set the time back; but this member's clock may run fast, and would be ahead by
 * hours after years. So the time gives way to what is heard, as slowly as such a clock can have run ahead. */
void cluster_time_hear(ClusterTime *time, Usec now, WallUsec heard) {
        WallUsec ahead = (WallUsec)((now - time->since) / DRIFT_PARTS);

        time->base = max_of(heard, cluster_time_at(time, now) - ahead - time->excess);
        time->since = now;
        time->excess = 0;
}

/* A leader that went by its wall clock can be behind a member that kept running, which would end keys early once it leads. That member
 * goes back to what it is told, but only as far as the next entry agrees, because the sender may not be the leader. */
void cluster_time_hear_member(ClusterTime *time, Usec now, WallUsec told) {
        if (!time->known)
                cluster_time_hear(time, now, told);
        time->known = true;
        time->excess = max_of(time->excess, cluster_time_at(time, now) - told);
}

bool cluster_time_lead(ClusterTime *time, Usec now, WallUsec wall) {
        if (time->known)
                return false;
        time->base = max_of(cluster_time_at(time, now), wall);
        time->since = now;
        time->known = true;
        return true;
}
