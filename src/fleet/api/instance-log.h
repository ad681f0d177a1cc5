#pragma once
/*
 * What the containers of an application's unit have written on this machine: the present one and the removed ones, from
 * the engine's files. So it works while the engine is away. Any other unit has no such containers. Reading blocks for
 * one piece of a local file.
 */
#include "containers/log/log-read.h"
#include "units/supervisor/supervisor.h"

typedef struct InstanceSource InstanceSource;

/* The owner sets the first group of members, and zeroes the rest. */
typedef struct InstanceLog {
        const char *unit;   /* borrowed */
        const char *folder; /* borrowed; may be NULL. The log that fleet writes for the unit, which has no containers */
        WallUsec since, until;
        /* Gets each line, without a pid. One of SUPERVISOR_STREAM_GAP says how many are missing at its place. */
        void (*line)(void *userdata, const SupervisorLogLine *line);
        void *userdata;

        InstanceSource *sources; /* one for each container, oldest first */
        size_t n_sources, capacity, at;
        uint64_t in_tail; /* entries that the wanted tail had at the opening */
        Buffer pieces[2]; /* the beginning of a long line, for output and for errors */
        WallUsec last;    /* the time of the last entry that was read */
        uint64_t n_read;  /* entries, with that one */
} InstanceLog;

/* `tail`: how many of the last entries are wanted; UINT64_MAX: all. After a failure the log has what was found until
 * then, and must be closed all the same. */
int instance_log_open(InstanceLog *log, uint64_t tail, Error *error);
void instance_log_close(InstanceLog *log);

/* Adds the containers that were created since. */
int instance_log_refresh(InstanceLog *log, Error *error);

/* Whether the unit's container of that time has a log here. The supervisor's log then has only copies of its lines. */
bool instance_log_covers(const InstanceLog *log, WallUsec at);

/* Reads one piece. 1: there may be more at once; 0: at the end, for now. */
int instance_log_step(InstanceLog *log);
