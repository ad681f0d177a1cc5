/* Derives all of a daemon's times from its settings. */
#include "fleet/timing.h"

#include <assert.h>

#include "base/util.h"

enum {
        MARGIN_PARTS = 4,
        GRACE_PARTS = 6, /* of the TTL: the longest that a renewal under way takes to fail, see registry-write.c */
        GRACE_SEC = 2,   /* and a few tries after that */
        TEXT_AGE_TTLS = 4,
        TEXT_AGE_SEC_MIN = 10,
};

Timing timing_of_ttl(Usec agent_ttl, Usec margin, unsigned drift) {
        return (Timing){
                .partition = {agent_ttl, drift, margin == USEC_INFINITY ? agent_ttl / MARGIN_PARTS : margin},
                .lease_ttl = min_of(agent_ttl, LEASE_TTL_MAX),
                .grace = agent_ttl / GRACE_PARTS + GRACE_SEC * USEC_PER_SEC,
                .text_age = max_of(TEXT_AGE_TTLS * agent_ttl, TEXT_AGE_SEC_MIN * USEC_PER_SEC),
        };
}

/* The grace stays that of the default TTL, because it is for machines without a pulse. */
Timing timing_of_quick(Usec margin, unsigned drift) {
        Timing timing = timing_of_ttl(AGENT_TTL_DEFAULT, margin, drift);
        Usec ttl;

        assert(drift < 1000);
        ttl = (QUICK_ENDURANCE + timing.partition.margin) / (1000 - drift) * 1000;
        timing.partition.ttl = (ttl / USEC_PER_SEC + 1) * USEC_PER_SEC;
        timing.lease_ttl = PULSE_TTL; /* if both end with one machine, the next engine is there when it is needed */
        return timing;
}
