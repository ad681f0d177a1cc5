#pragma once
/*
 * Gives the members of a cluster without certificates a CA and certificates, while it runs. One machine leads: all members ask for
 * a certificate, and then start their stores again, one after the other. From then on each takes TLS beside plain HTTP. What they
 * tell each other stands in the store, where in such a cluster everybody can write: it is as safe as the network.
 */
#include "cluster/rules/system.h"

#define CONVERSION_KEY "/_faering/conversion"
#define CONVERSION_DONE "yes" /* otherwise a machine says why not */

/* What a machine remembers between its steps. Zeroed at first. */
typedef struct ConversionFollower {
        Buffer request, key;
} ConversionFollower;

void conversion_follower_deinit(ConversionFollower *follower);

/* Takes the step that the store asks of this machine. 1: call it again after BOARD_PAUSE. 0: this machine is through. */
int conversion_follow(System *system, ConversionFollower *follower, Error *error);

/* -ENOENT with `error`: this machine has no certificates. Others: a member does not show its own. */
int conversion_check(System *system, Error *error);
