#pragma once
/*
 * One time for the whole cluster: it stamps, shows and ends every time to live. It is the newest time in the log, and what has passed on the
 * monotonic clock since that came. Only the leader puts times into the log, so each entry tells all members what it says; a new leader
 * goes on from what it heard last. No member's wall clock matters while the cluster runs.
 *
 * A member that has just started does not know how long it was away. Others tell it as they connect to it (peers.c), and so before their
 * vote can reach it. Who leads and has heard nothing has no one to ask: the whole cluster was down, and the wall clock counts,
 * unless it is behind what the log says. Pure.
 */
#include "base/clock.h"
#include "base/util.h"

typedef struct ClusterTime {
        WallUsec base;
        Usec since; /* when the time was `base` */
        bool known; /* heard in this life, or set; otherwise it stood still while this member was away */

        WallUsec excess; /* how far it is ahead of what other members have told since the last entry */
} ClusterTime;

WallUsec cluster_time_at(const ClusterTime *time, Usec now);

/* An entry with the leader's time came into the log. */
void cluster_time_hear(ClusterTime *time, Usec now, WallUsec heard);

/* Another member connects and tells what time it is. */
void cluster_time_hear_member(ClusterTime *time, Usec now, WallUsec told);

/* This member leads. True: nobody had told it the time, and now it is the wall clock's. */
bool cluster_time_lead(ClusterTime *time, Usec now, WallUsec wall);
