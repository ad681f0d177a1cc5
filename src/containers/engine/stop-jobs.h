#pragma once
/*
 * Works out which units systemd stopped because a service was stopped, from the output of journalctl and systemctl. Pure.
 *
 * systemd numbers its jobs as it makes them: first the stop that was asked for, then the stops that follow from it. So a
 * unit that somebody had stopped before has a lower number, however shortly before that was. The journal has the numbers.
 * It also has the units' names, which systemd itself forgets when a unit ends well and nothing else refers to it.
 */
#include "base/str.h"

/* What the functions below need from `systemctl show` about the service, about other units, and from the journal. */
#define STOP_JOBS_OWN_PROPERTIES "ActiveState,ActiveExitTimestampMonotonic"
#define STOP_JOBS_PROPERTIES "Id,Requires,Requisite,BindsTo,PartOf"
#define STOP_JOBS_FIELDS "UNIT,JOB_TYPE,JOB_ID"

typedef struct StopJob {
        uint64_t id;
        Slice cursor; /* of its last message; borrowed from the messages */
} StopJob;

/* When a service that is starting was last active (microseconds, monotonic). 0: never, or it is not starting. */
uint64_t stop_jobs_left_at(Slice service);

/* Finds the stop job that was under way at or after `left`. `messages` are about one service, newest first, in the
 * journal's export format. */
bool stop_jobs_find(Slice messages, uint64_t left, StopJob *ret);

/* Adds the unit of each job in `messages` whose number is above `id`, once. -ENOMEM. */
int stop_jobs_after(Slice messages, uint64_t id, StringList *ret);

/* Adds those of `units` that systemd stops with `service`, directly or through others of them. -ENOMEM. */
int stop_jobs_caused_by(Slice units, const char *service, StringList *ret);
