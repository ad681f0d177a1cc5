#pragma once
/*
 * The WireGuard link to the other machines, with this machine's address and the route for the cluster network's range. It is the
 * kernel's, or else that of a wireguard-go, which outlives the engine. All calls block for some milliseconds.
 */
#include <uv.h>

#include "containers/network/cluster-document.h"

/* All is borrowed for the link's life. */
typedef struct WireGuardSettings {
        uv_loop_t *loop;
        const char *key_file; /* is made when it is first needed */
        /* Gives the open cgroup.procs files of a group that stays when the engine's is ended. */
        int (*find_group)(void *userdata, const int **ret_fds, size_t *ret_n, Error *error);
        /* wireguard-go has ended, and the link with it. wireguard_apply() makes both again. */
        void (*lost)(void *userdata);
        void *userdata;
} WireGuardSettings;

typedef struct WireGuard WireGuard;

/* Changes nothing yet. */
int wireguard_new(const WireGuardSettings *settings, WireGuard **ret, Error *error);

/* The link stays. */
WireGuard *wireguard_free(WireGuard *wireguard);

/* Takes the link away, which also ends wireguard-go. */
void wireguard_remove(WireGuard *wireguard);

/* Makes the link or takes over the one that is there, and sets what differs from the document. Other peers are not disturbed. */
int wireguard_apply(WireGuard *wireguard, const ClusterDocument *document, Error *error);

/* Whether the link is there and up, with the route for the document's range. */
bool wireguard_is_routed(const WireGuard *wireguard, const ClusterDocument *document);

/* What differs from the document in the link, its address or its route, as in "the tunnel was down". NULL: nothing. */
const char *wireguard_find_fault(const WireGuard *wireguard, const ClusterDocument *document);

/* The name of the link. */
const char *wireguard_link(const WireGuard *wireguard);

/* -EADDRINUSE with `error`: the machine has a route or an address in the document's range that is not ours. */
int wireguard_check_range(const ClusterDocument *document, Error *error);

/* The public key; "" until wireguard_apply() has read or made it. */
const char *wireguard_key(const WireGuard *wireguard);

/* "kernel" or "wireguard-go". */
const char *wireguard_kind(const WireGuard *wireguard);
