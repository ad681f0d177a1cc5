/* The order of the acts is part of the protocol; docs/decisions/mirror.md has the reasons. */
#include "fleet/pair/jobs.h"

const PairJobPlan pair_jobs[PAIR_JOBS] = {
        [PAIR_JOB_NONE] = {"", {PAIR_ACT_END}},
        [PAIR_JOB_CREATE_FIRST] = {"create-first", {PAIR_ACT_CREATE_FIRST}},
        [PAIR_JOB_CREATE_BLANK] = {"create-blank", {PAIR_ACT_CREATE_BLANK}},
        /* A disk may have missed writes while it was not attached, so the old attachment must be gone by then. */
        [PAIR_JOB_ATTACH] = {"attach", {PAIR_ACT_NEW_ATTACHMENT, PAIR_ACT_READ_META, PAIR_ACT_ATTACH}},
        [PAIR_JOB_CONNECT] = {"connect", {PAIR_ACT_CONNECT}},
        [PAIR_JOB_CONNECT_DISCARDING] = {"connect-discarding", {PAIR_ACT_CONNECT_DISCARDING}},
        [PAIR_JOB_DISCONNECT] = {"disconnect", {PAIR_ACT_DISCONNECT}},
        [PAIR_JOB_PROMOTE] = {"promote", {PAIR_ACT_PROMOTE, PAIR_ACT_MOUNT}},
        [PAIR_JOB_RELEASE] = {"release", {PAIR_ACT_HIDE, PAIR_ACT_UNMOUNT, PAIR_ACT_DEMOTE}},
        /* The thaw reports frozen writes as successful, so nobody may be left to hear that. Those that have only
         * mapped a file can be found only after it. */
        [PAIR_JOB_ABORT] = {"abort",
                            {PAIR_ACT_HIDE, PAIR_ACT_KILL, PAIR_ACT_DISCONNECT, PAIR_ACT_THAW, PAIR_ACT_KILL,
                             PAIR_ACT_UNMOUNT, PAIR_ACT_DEMOTE}},
        [PAIR_JOB_DETACH] = {"detach", {PAIR_ACT_DISCONNECT, PAIR_ACT_DETACH}},
        [PAIR_JOB_ARRANGE] = {"arrange", {PAIR_ACT_ARRANGE}},
        [PAIR_JOB_SWEEP] = {"sweep", {PAIR_ACT_SWEEP}},
        [PAIR_JOB_ENLARGE] = {"enlarge", {PAIR_ACT_ENLARGE}},
        [PAIR_JOB_RESIZE] = {"resize", {PAIR_ACT_RESIZE}},
        [PAIR_JOB_FILL] = {"fill", {PAIR_ACT_FILL}},
        [PAIR_JOB_SEIZE] = {"seize", {PAIR_ACT_SEIZE}},
        [PAIR_JOB_GIVE_UP] = {"give-up", {PAIR_ACT_ARRANGE, PAIR_ACT_SWEEP, PAIR_ACT_GIVE_UP}},
};
