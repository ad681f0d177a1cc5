#pragma once
/*
 * Attempts to start a unit that uses containers. The supervisor calls such a unit active as soon as the docker client
 * runs, and gives up on it as on any other. attempt-watch.c follows an attempt until the container runs.
 * attempt-retry.c finds out why one has failed, and repeats it if waiting may help.
 */
#include "fleet/agent/agent-internal.h"
#include "fleet/agent/transient.h"

typedef enum RetryPhase {
        RETRY_NONE,
        RETRY_WAITING,  /* the unit is stopped until `again` */
        RETRY_DUE,      /* it is unloaded and loaded, which clears a start limit */
        RETRY_RELOADED, /* its start comes next */
} RetryPhase;

/* How an attempt has failed, and which lines of the log are its own. */
typedef struct AttemptEnd {
        SupervisorState state;
        WallUsec from;
        WallUsec until; /* 0: no later attempt has begun */
} AttemptEnd;

struct Attempt {
        AgentUnit *unit;
        ListNode link; /* in agent->attempts */
        ContainerUse use;
        WallUsec begun; /* the latest attempt wrote nothing before this */

        bool starting;  /* the container is not known to run yet */
        char *progress; /* what happens meanwhile; NULL: nothing special */
        Usec look_at;   /* 0: no look is planned */
        Usec steady_at; /* when the container will have run for VERDICT_STEADY; 0: it has, or it does not run */
        Usec watched_since;
        Usec client_seen;    /* when a client was last seen, or could first have been */
        Usec absent_since;   /* 0: the last look found the container */
        Usec engine_missed;  /* since when the client waits for the engine; 0: it does not */
        bool seen_running;   /* by the last look */
        ContainerLook *look; /* under way */

        AttemptEnd latest; /* of the last attempt that has failed */
        Usec read_at;      /* when to read its log; 0: that is not planned */
        AttemptEnd read;   /* of the attempt whose log is being read */
        bool undecided;    /* the reason for the failure is not known yet */
        WallUsec deferred; /* the verdict waits for the end of the attempt that was under way then; 0: it does not */
        bool knows_more;   /* the log has given a better reason than the supervisor */
        Transient transient;
        SupervisorLog *log; /* being read */

        RetryPhase phase;
        unsigned failed; /* attempts in a row that ended in a transient failure */
        Usec again;
        char *cause; /* of the last of them */
        char *text;  /* the cause and what comes next, for the unit's state */
};

/* Sets one of the attempt's times to `delay` from now, and has the agent run then. */
void attempt_plan(Attempt *attempt, Usec *at, Usec delay);

/* attempt-watch.c */
void attempt_begin_watch(Attempt *attempt);
void attempt_end_watch(Attempt *attempt);
void attempt_look(Attempt *attempt);

/* attempt-retry.c: the unit runs as it should. */
void attempt_succeed(Attempt *attempt);

/* attempt-retry.c: the attempt is over because the engine is down, although no command of the unit has failed. */
void attempt_miss_engine(Attempt *attempt);
