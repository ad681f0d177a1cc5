#pragma once
/*
 * Which certificate each host gets, and what is to be signed, ordered or forgotten. Pure. A `state` is all records of
 * the entrance in one object, and `routes` are fleet's (docs/formats/entrance.md). Times are seconds since 1970.
 */
#include <jansson.h>

#include "base/error.h"
#include "fleet/entrance/rules/acme-failure.h"

typedef struct EntranceChoice {
        const char *source;        /* "own", "acme", "local" or "none" */
        const json_t *certificate; /* borrowed; NULL with "none" */
} EntranceChoice;

EntranceChoice entrance_choose(const json_t *state, const char *host, int64_t now);

/* A name whose trusted certificate would give way to this own one, which browsers distrust. NULL if there is none. */
const char *entrance_find_displaced(const json_t *state, const json_t *certificate, int64_t now);

typedef struct EntrancePlan {
        bool redates;     /* the local CA or its certificate for unknown names is not valid now */
        StringList sign;  /* hosts that need a certificate of the local CA */
        StringList drop;  /* hosts whose records are of no more use */
        StringList judge; /* keys of records whose certificate lacks "trusted" */
        char *order;      /* the subject whose order has been due for longest, or NULL */
        int64_t next;     /* when the plan or a choice changes by itself; INT64_MAX: never */
} EntrancePlan;

void entrance_plan_deinit(EntrancePlan *plan);

/* Fills a zeroed plan. -ENOMEM. */
int entrance_plan(const json_t *state, const json_t *routes, int64_t now, EntrancePlan *plan);

/* The order for a subject (see domain.h): "host", the "names" to ask for, and the settings "acme" and "dns". */
json_t *entrance_describe_order(const json_t *state, const char *subject);

/* Note the end of such an order in the subject's record. A distrusted certificate does not replace a trusted one. -ENOMEM. */
int entrance_note_success(json_t *record, const json_t *order, const json_t *certificate, int64_t now);
int entrance_note_failure(json_t *record, const json_t *order, const char *problem, int64_t now);
int entrance_note_wait(json_t *record, const json_t *order, AcmeWait wait, int64_t now);

/* Makes an order due at once, in the record of the host's subject. With `forces` its result is used even if browsers
 * distrust it. -EINVAL: the host gets its certificate in another way; -EBUSY: the CA has asked to wait; -ENOMEM. */
int entrance_note_renewal(json_t *record, const json_t *state, const char *host, bool forces, int64_t now,
                          Error *error);

/* What people may see of the state: no keys and no hashes. NULL without memory. */
json_t *entrance_summarize(const json_t *state, const json_t *routes, int64_t now);
