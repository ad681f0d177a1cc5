#pragma once
/*
 * The WireGuard link to the other machines, with this machine's address and the route for the cluster network's range. It is the
 * kernel's, or else that of a wireguard-go, which outlives the engine. All calls block for some milliseconds.
 */
#include <uv.h>

#include "containers/network/cluster-document.h"

/* All is borrowed for the tunnel's life. */
typedef struct TunnelSettings {
        uv_loop_t *loop;
        const char *key_file; /* is made when it is first needed */
        /* Gives the open cgroup.procs files of a group that stays when the engine's is ended. */
        int (*find_group)(void *userdata, const int **ret_fds, size_t *ret_n, Error *error);
        /* wireguard-go has ended, and the link with it. tunnel_apply() makes both again. */
        void (*lost)(void *userdata);
        void *userdata;
} TunnelSettings;

typedef struct Tunnel Tunnel;

/* Changes nothing yet. */
int tunnel_new(const TunnelSettings *settings, Tunnel **ret, Error *error);

/* The link stays. */
Tunnel *tunnel_free(Tunnel *tunnel);

/* Takes the link away, which also ends wireguard-go. */
void tunnel_remove(Tunnel *tunnel);

/* Makes the link or takes over the one that is there, and sets what differs from the document. Other peers are not disturbed. */
int tunnel_apply(Tunnel *tunnel, const ClusterDocument *document, Error *error);

/* Whether the link is there and up, with the route for the document's range. */
bool tunnel_is_routed(const Tunnel *tunnel, const ClusterDocument *document);

/* -EADDRINUSE with `error`: the machine has a route or an address in the document's range that is not ours. */
int tunnel_check_range(const ClusterDocument *document, Error *error);

/* The public key; "" until tunnel_apply() has read or made it. */
const char *tunnel_key(const Tunnel *tunnel);

/* "kernel" or "wireguard-go". */
const char *tunnel_kind(const Tunnel *tunnel);
