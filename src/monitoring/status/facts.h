#pragma once
/* Finds out what report.h needs, from this machine or through a context. It needs no majority and changes nothing. */
#include <jansson.h>
#include <stdbool.h>

#include "base/error.h"

/* The facts for which each machine is asked. A machine that is off makes them take seconds. */
typedef enum FactsProbes {
        FACTS_USAGE = 1 << 0,   /* with the containers that write to volumes */
        FACTS_TUNNELS = 1 << 1, /* with the links and the published ports */
        FACTS_ALL = FACTS_USAGE | FACTS_TUNNELS,
        FACTS_LOSSES = 1 << 2, /* no probe, but the daemon must run its scheduler once for each machine */
} FactsProbes;

/*
 * `host` is of daemons_look(), or NULL with a context. The result is the caller's. A part that does not answer is a fact, too.
 * Errors come with `error`. With `host`, -ENOENT says that there is no cluster here, or none that this user may look at.
 */
int facts_gather(json_t *host, FactsProbes probes, json_t **ret, Error *error);

/*
 * Whether this machine is ill, and its fleet is in touch with a majority all the same, as it is through another machine's
 * store when its own has failed with the disk. False if fleet does not answer within two seconds.
 */
bool facts_is_own_illness_known(void);
