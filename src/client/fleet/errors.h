#pragma once
/* Why a request to fleet has failed: as a code for the caller, and in words for a person. */
#include <errno.h>

#include "base/fleet-causes.h"
#include "net/json-call.h"

typedef struct FleetClient FleetClient; /* client.h */

enum {
        FLEET_UNREACHABLE = -EHOSTUNREACH, /* no daemon has answered, so a change may or may not be made */
        FLEET_NO_STORE = -ENOLINK,         /* the daemon is not in touch with the store, or the store takes no writes */
        FLEET_TOO_OLD = -EPROTONOSUPPORT,  /* the daemon's release does not know the request */
        FLEET_FOREIGN = -EPROTO,           /* what has answered is not fleet */
        FLEET_REFUSED = -EREMOTE,          /* any other refusal */
};

/* Whether the same request may work a moment later, as after an upgrade or an election. */
static inline bool fleet_error_may_pass(int r) {
        return r == FLEET_UNREACHABLE || r == FLEET_NO_STORE;
}

/* The daemon's own sentence in a refusal, or "". Borrowed. */
const char *fleet_answer_message(const JsonAnswer *answer);

/* The word of base/fleet-causes.h that says why, or "". It is also known of the refusals of older daemons. Borrowed. */
const char *fleet_answer_cause(const JsonAnswer *answer);

/* Whether the answer cannot be one of fleet's API. */
bool fleet_answer_is_foreign(const JsonAnswer *answer);

/* These fill `error`, and return the code. `what` is as in a FleetRequest. `r` and `reason` are the connection's. */
int fleet_error_refused(const FleetClient *client, const char *what, const JsonAnswer *answer, Error *error);
int fleet_error_foreign(const FleetClient *client, const JsonAnswer *answer, Error *error);
int fleet_error_unanswered(const FleetClient *client, int r, const Error *reason, Error *error);
