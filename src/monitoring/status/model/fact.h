#pragma once
/*
 * The facts from which "faering status" makes its report. They are one JSON object, which the dashboard passes between
 * processes. Beside its value, a fact can have a mark that says why the value is missing. So a failed read never looks like
 * a read that has found nothing. Pure.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"

typedef enum Fact {
        FACT_FLEET,   /* the answer of /faering/v1/overview */
        FACT_VOLUMES, /* this and the next five: the answer of the route of that name */
        FACT_EVENTS,  /* only the last few */
        FACT_NAMES,   /* also of machines that were removed */
        FACT_NETWORK,
        FACT_ENTRANCE,
        FACT_IMAGE_HOLDERS,
        FACT_CHANGES, /* application, verb, failed and canGoBack of each unfinished change that has no command */
        FACT_SHARING, /* the rows of app_list_harmful_writers() */
        FACT_ENDED,   /* the volumes of preview_find_ended_volumes() */
        FACT_DRILLS,  /* a row for each drill, with "stopped" if their unit is not launched */
        FACT_LOSSES,  /* the answer of /faering/v1/whatif/any-1 */
        FACT_BACKUP,  /* the value of BACKUP_RECORD_KEY */
        FACT_OFFSITE, /* the notes of data/offsite/notes.h */
        FACT_NOTIFY,  /* the records of monitoring/notify/records.h */
        FACT_GATES,   /* each voter's report on deploy keys, by its name */
        FACT_QUOTA,   /* the store's quota in "bytes", and how much is "used" */
        FACT_USAGE,   /* this and the rest are probes: each machine's answer, by its ID */
        FACT_WRITERS, /* only of the machines of report_list_homes() */
        FACT_TUNNELS,
        FACT_LINKS,
        FACT_PORTS, /* with the members of "knocks" and "firewalls". The ID "" is the computer of a context */
        FACT_COUNT,
} Fact;

typedef uint32_t FactSet;
#define FACT_BIT(fact) ((FactSet)1 << (fact))

typedef struct FactInfo {
        const char *name, *mark; /* the members for its value and its mark */
        const char *what;        /* completes "the state of …" */
        bool is_probe;           /* each machine is asked, which takes seconds if one is off */
} FactInfo;

typedef enum FactState {
        FACT_NOT_ASKED,
        FACT_KNOWN,       /* it may have no value, such as the note on backups in a cluster without them */
        FACT_NOT_OFFERED, /* by the daemon's release, or by a foreign store */
        FACT_WITHHELD,    /* this machine may not see it. This state and the next two have a reason */
        FACT_UNREADABLE,
        FACT_DAMAGED,
} FactState;

const FactInfo *fact_info(Fact fact);

FactState fact_state(const json_t *facts, Fact fact);

/* Borrowed, and "" if the state has none. */
const char *fact_reason(const json_t *facts, Fact fact);

/* Why machines have not answered a probe, by their IDs. Borrowed, and may be NULL. */
json_t *fact_failures(const json_t *facts, Fact fact);

/* `reason` and `failures` may be NULL, and are borrowed. -ENOMEM. */
int fact_mark(json_t *facts, Fact fact, FactState state, const char *reason, json_t *failures);

/* Replaces the values and marks of all probes by those of `from`, or removes them if that is NULL. */
void facts_replace_probes(json_t *facts, const json_t *from);

/* Adds the services of applications, for base/service-names.h. -ENOMEM. */
int facts_list_services(const json_t *facts, StringList *services);

/* Whether the store and fleet work. Otherwise the report has a problem that explains why other facts are missing. */
bool facts_are_expected(const json_t *facts);
