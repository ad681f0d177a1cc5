#pragma once
/* Words for the member "cause" of fleet's errors (docs/formats/fleet-api.md). Older daemons send none. */

#define FLEET_CAUSE_NO_STORE "no-store"           /* the daemon is not in touch with the store */
#define FLEET_CAUSE_STORE_TIMEOUT "store-timeout" /* of a write; "detail" may have the store's sentence */
#define FLEET_CAUSE_WORKER "worker"               /* the store refuses the write; "detail" is its sentence */
#define FLEET_CAUSE_NOT_SERVED "not-served"       /* the machine that has the answer lacks --serve-logs */
#define FLEET_CAUSE_NO_MACHINE "no-machine"       /* no present machine has the ID in the query */
#define FLEET_CAUSE_BUSY "busy"                   /* too many clients wait for changes */

/* Not of an error: why the answer of "verify" has no verdict. */
#define FLEET_CAUSE_NEEDS_HTTPS "needs-https"
