#pragma once
/* What a drain takes out of service: the units that it stops with their data, and those that rely on them. Pure. */
#include "fleet/schedule/schedule.h"

/* Borrows the units from the picture. Zeroed is empty. */
typedef struct Outage {
        PictureUnits units; /* the stopped ones come first */
        size_t n_stopped;
} Outage;

void outage_deinit(Outage *outage);
#define _cleanup_outage_ _cleanup_(outage_deinit)

/*
 * Finds the units that wait for a cordoned home, and all that reach one of those through Needs= and MachineOf=. A unit
 * whose role goes on is left out, and so are those whose need the next holder meets. A job that has finished stays so,
 * and the picture does not know which have: the wait for a job counts only `with_jobs`. -ENOMEM.
 */
int schedule_find_outage(const Picture *picture, bool with_jobs, Outage *outage);

bool outage_has(const Outage *outage, const PictureUnit *unit);
