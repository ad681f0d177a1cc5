#pragma once
/*
 * Which certificate each host gets, and what is to be signed, ordered or forgotten. Pure. A `state` is all records of
 * the entrance in one object, and `routes` are fleet's (docs/formats/entrance.md). Times are seconds since 1970.
 */
#include <jansson.h>

#include "base/str.h"

typedef struct EntranceChoice {
        const char *source;        /* "own", "acme", "local" or "none" */
        const json_t *certificate; /* borrowed; NULL with "none" */
} EntranceChoice;

EntranceChoice entrance_choose(const json_t *state, const char *host, int64_t now);

typedef struct EntrancePlan {
        bool redates;    /* the local CA or its certificate for unknown names is not valid now */
        StringList sign; /* hosts that need a certificate of the local CA */
        StringList drop; /* hosts whose records are of no more use */
        char *order;     /* the host whose order has been due for longest, or NULL */
        int64_t next;    /* when the plan or a choice changes by itself; INT64_MAX: never */
} EntrancePlan;

void entrance_plan_deinit(EntrancePlan *plan);

/* Fills a zeroed plan. -ENOMEM. */
int entrance_plan(const json_t *state, const json_t *routes, int64_t now, EntrancePlan *plan);

/* Note the end of an order in a host's record. `acme` is the setting that it was made with. -ENOMEM. */
int entrance_note_success(json_t *record, const json_t *acme, const json_t *certificate);
int entrance_note_failure(json_t *record, const json_t *acme, const char *problem, int64_t now);

/* Makes an order due at once. -ENOENT: the host gets its certificate in another way; -ENOMEM. */
int entrance_note_renewal(json_t *record, const json_t *state, const char *host, int64_t now);

/* What people may see of the state: no keys and no hashes. NULL without memory. */
json_t *entrance_summarize(const json_t *state, const json_t *routes, int64_t now);
