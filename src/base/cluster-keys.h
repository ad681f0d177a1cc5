#pragma once
/* Keys of the store that describe the machines of a cluster, or work under way among them. A restored cluster begins without them. */

#define CLUSTER_MACHINE_KEYS                                                                                           \
        "/_faering/tokens", "/_faering/workers", "/_faering/machines", "/_faering/renewal", "/_faering/conversion",    \
                "/_faering/unfinished", "/_faering/command", "/_faering/founding", "/_faering/restart",                \
                "/_faering/containers", "/_faering/states", "/_faering/offsite/state", "/_faering/notify/state"
