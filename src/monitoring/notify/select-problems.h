#pragma once
/*
 * Selects the problems that receivers are told from one look at the cluster. A selection is an object with these members:
 *
 *     problems   "TOPIC/ID" → an object with "subject", "text", "next", and "planned" if it is likely to end by itself.
 *                A unit of an application also has "service", its name for people. Each has the members of impact_read().
 *                An illness has its "title", and the report's problems that follow from it as "consequences". Where these
 *                have keys of their own, they have the key of the illness as "cause". A machine that is down has "down"
 *     unknown    "TOPIC" or "TOPIC/ID" → true, where the look cannot tell whether there is a problem
 *
 * The functions are pure, and return NULL without memory.
 */
#include <jansson.h>
#include <stdbool.h>

/* What the subjects of a topic's problems are. */
typedef enum NotifySubject {
        NOTIFY_ABOUT_NAME,
        NOTIFY_ABOUT_MACHINE,    /* a machine's name */
        NOTIFY_ABOUT_MACHINE_ID, /* a machine's ID, or "" for all */
        NOTIFY_ABOUT_ONE,        /* the topic stays one problem, whichever machine has tried last */
} NotifySubject;

/* The only topic whose problems have consequences. */
#define NOTIFY_TOPIC_ILL "ill"

typedef struct NotifyTopic {
        const char *name;
        NotifySubject subject;
        const char *before;        /* a headline consists of this, the subject, and one of the next two */
        const char *lasts, *ended; /* "is down", "was down". Without `ended` it is news: told at once, and never over */
} NotifyTopic;

/* The worst comes first. A row without a name ends the table. */
extern const NotifyTopic notify_topics[];

/* Finds the topic of "TOPIC/ID". NULL: this release does not know it. */
const NotifyTopic *notify_topic_of(const char *key);

/* `facts` and `report` are those of monitoring/status/report.h, and `machine` has gathered them. */
json_t *notify_select_cluster_problems(const json_t *facts, const json_t *report, const char *machine);

/* What a voter sees of its own majority. `why` is NULL while it has one. */
json_t *notify_select_voter_problems(const char *machine, const char *why);

/* Takes the place of that while the sender reports this voter's illness, of which the missing store is a consequence. */
json_t *notify_select_ill_voter_problems(void);

bool notify_selection_knows(const json_t *selection, const char *key);
