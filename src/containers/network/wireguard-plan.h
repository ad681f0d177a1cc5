#pragma once
/* What wg has to change in the tunnel between the machines. Pure. */
#include "containers/network/cluster-document.h"

/* Adds the arguments for `wg set LINK` that lead from `dump`, the output of `wg show LINK dump`, to the document's port and
 * peers. Peers that are right already are not named. `later` gets those of a second call, which begins the handshakes that
 * the other machine should have begun by then. -ENOMEM. */
int wireguard_plan_peers(const ClusterDocument *document, const char *own_key, Slice dump, StringList *arguments,
                         StringList *later);
