#pragma once
/*
 * Replaces the cluster's CA while everything runs. One machine leads: first all trust the next CA beside the old one, then all get
 * certificates of the next for the keys that they have, and then nobody trusts the old one any more. The steps stand in the store
 * (docs/formats/cluster-join.md), and each machine follows them for the seconds that this takes. Machines that are off are left
 * behind; their keepers catch up later.
 */
#include "cluster/rules/system.h"

/* A renewal is under way as long as "trust" is there. */
#define RENEWAL_KEY "/_faering/renewal"

/* Takes the step that the store asks of this machine. 1: call it again after BOARD_PAUSE. 0: the renewal has ended. */
int renewal_follow(System *system, Error *error);
