#pragma once
/*
 * Decides what one receiver is told, and when. The ledger is a JSON object (docs/formats/notifications.md) that holds all
 * of the state, so any machine can go on with it. An empty object is a new ledger. Pure; times are seconds since 1970.
 * After -ENOMEM the ledger is half changed, and must be dropped.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "monitoring/status/model/problem.h"

enum {
        NOTIFY_PLANNED_SEC = 15 * 60, /* how long a reboot for an update may take */
        NOTIFY_LISTED_MAX = 50,       /* problems in one message; the others are counted */
        NOTIFY_CONSEQUENCES_MAX = 10, /* the same for those of one illness */
        NOTIFY_BURST = 10,            /* messages that are sent without a pause */
};

#define NOTIFY_NEVER INT64_MAX

typedef struct NotifyLook {
        const json_t *selection; /* see select-problems.h */
        int64_t now;
        int64_t watched; /* since when the cluster could be seen; the time before counts towards nothing */
        int64_t after;   /* how long a problem must last */
        const char *cluster, *machine;
        uint64_t random; /* becomes the ID of a new message */
        Impact only;     /* the receiver wants only problems with one of these; IMPACT_NONE: it wants all */
} NotifyLook;

/* Takes in a look, and may make a message. *ret_next: when to look again, even if nothing changes; or NOTIFY_NEVER. */
int notify_ledger_observe(json_t *ledger, const NotifyLook *look, int64_t *ret_next);

/* The message to send now, or NULL. Borrowed. Save the ledger first, so that a repeated message keeps its ID. */
const json_t *notify_ledger_due(const json_t *ledger, int64_t now);

typedef enum NotifyRefusal {
        NOTIFY_NOT_REFUSED,     /* it has arrived, or the failure may pass by itself */
        NOTIFY_REFUSED,         /* for a reason that may hold for any message, such as a wrong token */
        NOTIFY_REFUSED_CONTENT, /* for its length or its words */
} NotifyRefusal;

typedef struct NotifyOutcome {
        char id[17];         /* of the message */
        char failure[256];   /* "": it has arrived */
        bool has_answer;     /* the receiver was reached */
        int64_t retry_after; /* the seconds that the receiver has asked for, or 0 */
        NotifyRefusal refusal;
} NotifyOutcome;

/* Notes how an attempt has ended, unless another machine has delivered that message meanwhile. */
int notify_ledger_settle(json_t *ledger, const NotifyOutcome *outcome, const char *machine, int64_t now);

/* Notes how a test has ended. Its failure stays until a test or a message arrives. -ENOMEM. */
int notify_ledger_note_test(json_t *ledger, const NotifyOutcome *outcome, const char *machine);

/* The ledger of a heartbeat has no entries. Returns when the next call is due; `every` is their interval. */
int64_t notify_ledger_next_beat(const json_t *ledger, int64_t every, int64_t now);

/* Notes how the call that began at `began` has ended. -ENOMEM. */
int notify_ledger_settle_beat(json_t *ledger, const NotifyOutcome *outcome, const char *machine, int64_t began);

/* A message of "faering notify test". NULL without memory. */
json_t *notify_ledger_make_test(const NotifyLook *look);
