#pragma once
/* What an agent says of a unit on its machine, and the words in that which others act on. verdict.h judges it. */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* How every progress begins that is not the unit's own doing. */
#define PROGRESS_WAITING "waiting for "
#define PROGRESS_NETWORK PROGRESS_WAITING "the cluster network" /* a part of each start, and no trouble */
#define PROGRESS_CONTAINER PROGRESS_WAITING "the container engine to end its last container"
#define PROGRESS_GROUP PROGRESS_WAITING "its group to stop on the machine that it comes from"
#define PROGRESS_ROLE PROGRESS_WAITING "another instance to take its role, because its machine is ill"
#define PROGRESS_PULLING "pulling image "

/* The progress of a unit that has failed, while its agent looks for the reason. */
#define PROGRESS_READING_LOG "reading its log"

/* The sub-state of a unit that is "activating" while its agent holds its start back. */
#define SUB_WAITING "waiting"

/* The sub-state of a unit that is "deactivating" only because its container is not known to have ended. */
#define SUB_CONTAINER "stop-container"

/* The sub-state of a unit that counts as "inactive" and interrupted, although its client runs. Its text is one of the two. */
#define SUB_BY_HAND "stopped-by-hand"
#define STOPPED_BY_HAND "somebody has stopped its container"
#define REMOVED_BY_HAND "somebody has removed its container"

/* The sub-state of a timer that counts as "active", although it is stopped until its service has got a new text. */
#define SUB_PAUSED "paused"

/* The load state of a unit whose bundles its machine cannot get. Its progress says why. */
#define LOAD_WAITING "waiting"

/* Why a unit has ended that the supervisor did not run at all. */
#define ENDED_BY_CONDITION "one of its conditions is not met"

#define ENDED_CLEANLY "its program exited with status 0"
#define ENDED_FOR_MEMORY "it was killed for lack of memory"

enum { STATE_SLOW_SEC = 120 };

/* A unit as an agent sees it on its machine. */
typedef struct StateRecord {
        const char *load, *active, *sub;
        const char *hash; /* hexadecimal */
        const char *text; /* why it failed, or what it says of itself; may be "" */
        bool launched;    /* fleet has started it there */
        const char *
                health; /* what its HealthCheck= came to: "pending", "passing", "failing"; "" or NULL: it has none, or is not active */
        const char *health_text; /* why it is failing; may be "" */
        uint64_t failures;       /* within the unit's FailuresWithin=; told only of units with MoveAfterFailures= */
        const char *
                progress; /* what it does while it is not known yet whether its start has worked; "" or NULL: that is known */
        /* Why it last failed or was restarted since fleet started it, or else why its last run has failed. May be "" or NULL. */
        const char *ended;
        uint64_t retries;   /* attempts in a row that failed for want of an image or the engine; fleet makes another */
        bool interrupted;   /* it was started, and has been told to stop since */
        uint64_t restarts;  /* by the supervisor, since fleet started it */
        bool is_crashing;   /* it has crashed again and again, and has not run steadily since */
        bool is_slow;       /* it has had a progress for STATE_SLOW_SEC */
        bool was_cut_off;   /* it has ended without an error, but by a signal, or after a run too long for a set-up */
        uint64_t triggered; /* seconds since 1970 at which a run began that fleet has not started; 0: there is none */
        /* How often the kernel has killed a process of this run for lack of memory, and the second of the last time. */
        uint64_t memory_kills, memory_killed;
        /* Only of units with application keys: */
        const char *awaits;   /* the unit that its start waits for; may be "" or NULL */
        uint64_t since;       /* seconds since 1970 at which it became active; 0: not known, or it is not */
        uint64_t finished;    /* Once=: it has finished in round `finished` - 1 of its DoneRecord; 0: it has not */
        uint64_t round;       /* its run belongs to round `round` - 1 of its DoneRecord; 0: its agent does not say */
        uint16_t closed_port; /* a port of its Publish= that has accepted no connection in this run; 0: there is none */
        bool young;           /* its container has not been running for VERDICT_STEADY yet */
        bool spares_runs;     /* its agent lets a run that a timer has started finish before it loads a new text */
        const char *address;  /* of its container in the cluster network; may be "" or NULL */
        bool leaving;         /* it is about to be stopped, and takes no new connections */
        const char *question; /* to the entrances, whether it still has requests; may be "" or NULL */
        const char *roles; /* those of its Role= whose checks it passes, with blanks between them; may be "" or NULL */
        unsigned role_weight; /* the earlier the first of these stands in its file, the higher; 0: it holds none */
        /* That of its container, if the cluster has another on record; may be "" or NULL. */
        const char *host_name;
        char *room; /* what was read, and the strings lie in; NULL: they are somebody else's */
} StateRecord;

/* From a row of /faering/v1/states or /faering/v1/instances, or from NULL. The strings are the row's, and never NULL. */
StateRecord state_record_borrow(const json_t *row);

bool state_holds_role(const StateRecord *state, const char *role);
