#pragma once
/* Whether a version that has just booted is good, from repeated observations of its daemons and its network. */
#include "base/clock.h"
#include "base/error.h"

enum { DAEMON_STORE, DAEMON_FLEET, DAEMON_CONTAINERS, DAEMONS_OF_CLUSTER, DAEMONS = 8 };

extern const char *const daemon_units[DAEMONS];

typedef enum DaemonState {
        DAEMON_OFF,      /* nobody has asked for it */
        DAEMON_STARTING, /* or waits for another one to start */
        DAEMON_UP,
        DAEMON_STOPPING,
        DAEMON_FAILING, /* has failed, or waits for its restart */
} DaemonState;

typedef struct Daemon {
        DaemonState state;
        uint64_t pid, restarts;
} Daemon;

typedef struct Observation {
        Daemon daemons[DAEMONS];
        bool contact;  /* the gateway or another machine answers */
        bool majority; /* enough other members listen for this machine's store to get ready */
} Observation;

typedef enum Verdict { VERDICT_OPEN, VERDICT_GOOD, VERDICT_BAD, VERDICT_UNTRIED } Verdict;

typedef struct BootCheck {
        Usec stable_time, timeout;
        DaemonState before[DAEMONS]; /* under the previous version */

        /* Zero at first. */
        Daemon last[DAEMONS];
        Usec changed[DAEMONS];
        Usec no_majority; /* when that was seen last */
        bool contact;
} BootCheck;

/* `elapsed`: since the trial began. Never OPEN from timeout + stable_time on. `why` is set for BAD and UNTRIED. */
Verdict boot_check_observe(BootCheck *check, const Observation *seen, Usec elapsed, Error *why);
