#pragma once
/*
 * The kinds of problems that "faering status" reports. A kind causes a notification unless its row says why not.
 * test_docs.py holds docs/status.md to the table. Pure.
 */
#include "monitoring/status/model/fact.h"

typedef enum ProblemKind {
        PROBLEM_ILL,
        PROBLEM_NO_MAJORITY,
        PROBLEM_MACHINE_DOWN,
        PROBLEM_DAEMON,
        PROBLEM_NO_MARGIN,
        PROBLEM_UNREADABLE,
        PROBLEM_DISK_FULL,
        PROBLEM_MEMORY,
        PROBLEM_DEPLOY_KEYS,
        PROBLEM_QUOTA,
        PROBLEM_NETWORK,
        PROBLEM_TUNNEL,
        PROBLEM_MTU,
        PROBLEM_LINKS,
        PROBLEM_HOME_AWAY,
        PROBLEM_COPY,
        PROBLEM_RECOVERY,
        PROBLEM_MIRROR,
        PROBLEM_MIRROR_FULL,
        PROBLEM_TRANSFER,
        PROBLEM_WRITER,
        PROBLEM_DRILL,
        PROBLEM_ROLE,
        PROBLEM_IMAGE,
        PROBLEM_FAILED,
        PROBLEM_ENDED,
        PROBLEM_UNHEALTHY,
        PROBLEM_PAUSED,
        PROBLEM_UNPLACED,
        PROBLEM_WAITING,
        PROBLEM_INSTANCE,
        PROBLEM_HELD,
        PROBLEM_STARTING,
        PROBLEM_ENTRANCE,
        PROBLEM_FIREWALL,
        PROBLEM_CERTIFICATE,
        PROBLEM_UNFINISHED,
        PROBLEM_MIXED_VERSIONS,
        PROBLEM_BACKUP,
        PROBLEM_OFFSITE,
        PROBLEM_NOTIFY,
        PROBLEM_KIND_COUNT,
} ProblemKind;

/* When a problem is likely to end by itself, so that its message waits for NOTIFY_PLANNED_SEC. */
typedef enum ProblemExcuse {
        EXCUSE_NONE,
        EXCUSE_ITS_REBOOT, /* its subject is a machine that reboots for an update */
        EXCUSE_ANY_REBOOT,
        EXCUSE_ITS_UPDATE, /* its subject is a unit whose "faering fleet update" may still be running */
        EXCUSE_ALWAYS,
} ProblemExcuse;

/* What a problem means for people. */
typedef enum Impact {
        IMPACT_NONE = 0,
        IMPACT_VISITORS = 1 << 0, /* visitors are affected */
        IMPACT_PERSON = 1 << 1,   /* a person must act */
        IMPACT_BOTH = IMPACT_VISITORS | IMPACT_PERSON,
} Impact;

typedef struct ProblemInfo {
        const char *name;
        const char *topic;      /* of monitoring/notify/select-problems.c. NULL: the topic "other" */
        const char *why_silent; /* NULL: the receivers get a message */
        FactSet rests_on;       /* while one of these facts is missing, the problem does not count as over */
        ProblemExcuse excuse;
        Impact impact;     /* unless the facts say more: see monitoring/status/impact.c */
        bool is_announced; /* fleet's stream of changes shows its end, so the dashboard need not poll */
} ProblemInfo;

const ProblemInfo *problem_info(ProblemKind kind);

/* The row for one of the report's problems. A kind that is not in the table gets a row with all defaults. */
const ProblemInfo *problem_info_of(const json_t *problem);

/* PROBLEM_KIND_COUNT: the kind is not in the table. */
ProblemKind problem_kind(const json_t *problem);

bool problem_is(const json_t *problem, ProblemKind kind);

/* Makes a problem as docs/status.md has it. Takes `text` and `next`. NULL without memory. */
json_t *problem_make(ProblemKind kind, const char *subject, json_t *text, json_t *next);

/* These read and write the members "visitorsAffected" and "needsPerson" of a problem or a message. -ENOMEM. */
Impact impact_read(const json_t *object);
int impact_write(json_t *object, Impact impact);

/* Whether the object has these members. What an earlier release has written lacks them. */
bool impact_is_stated(const json_t *object);
