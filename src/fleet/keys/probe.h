#pragma once
/* When a member of the store is probed, and what its answers mean. A probe is a read that a majority confirms. Pure. */
#include <stdbool.h>

#include "base/clock.h"

/* Zeroed, the member was never asked. */
typedef struct Probe {
        Usec asked;               /* when the last probe was sent */
        Usec confirmed, answered; /* when the last one that passed was sent, and when its answer came */
        Usec works_since;         /* when the first answer came after the last silence */
        bool is_pending, has_failed;
} Probe;

/* `wanted` is when the newest request came. `own` is the probe of the preferred member, and may be `probe` itself. */
bool probe_is_due(const Probe *probe, const Probe *own, Usec wanted, Usec now);

/* Whether the member works, and has every write that was confirmed before `since`. */
bool probe_vouches(const Probe *probe, Usec since, Usec now);

void probe_end(Probe *probe, bool has_passed, Usec now);

/* Whether the member has kept working for about a second. */
bool probe_is_steady(const Probe *probe, Usec now);
