#pragma once
/*
 * What of a plan cannot be had, once some of its steps have failed: the things themselves, and the units that need one of
 * them, because their file names it or because they require it.
 */
#include "host/boot/config/plan.h"

#define NEEDS_LOST_MAX ((size_t)1000) /* more are not followed */

typedef struct Lost {
        StringList names;  /* paths and units */
        StringList causes; /* of each: what it needs that is lost; "" when it failed itself */
} Lost;

void lost_deinit(Lost *lost);

/* Fills a zeroed `lost`; `failed` says of each step of the plan whether it could not be carried out. -ENOMEM. */
int needs_find_lost(const BootPlan *plan, const bool *failed, Lost *lost);

/* Why the unit cannot be started: what it needs, "" when it is lost itself, NULL when nothing is missing. Borrowed. */
const char *lost_cause(const Lost *lost, const char *unit);
