#pragma once
/* The daemons of the machine on which the command runs. */
#include <jansson.h>

#include "base/clock.h"

#define PROBE_TIMEOUT (2 * USEC_PER_SEC)

/* It answers also where the store serves others only by TLS. One that was started by hand may have none. */
#define STORE_SOCKET "/run/faering/store/client.sock"

enum { STORE_PORT = 2379 };

/*
 * An object with "store", "fleet" and "containers", which the caller frees. Each has
 *
 *     up, why    whether it works, and why not
 *     answers    whether it answers at all, as it also does without a majority
 *     wanted     whether it is meant to run here, and this user may ask it
 */
json_t *daemons_look(void);

/* Leaves only "up" and "why" in such an object, for printing. */
void daemons_trim(json_t *found);
