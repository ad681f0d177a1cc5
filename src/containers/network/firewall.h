#pragma once
/*
 * The rules of others. A packet has to pass all chains at a hook, so an accept in our own table is no help where ufw,
 * Docker or /etc/nftables.conf drop what they do not know. Such chains get rules of ours (firewall-plan.h), and
 * firewalld is asked to trust the bridges.
 */
#include <uv.h>

#include "containers/network/firewall-plan.h"

typedef struct Firewall Firewall;

/* `changed` hears of each change of the rules, whoever makes it, a little later and once for many. */
int firewall_new(uv_loop_t *loop, void (*changed)(void *userdata), void *userdata, Firewall **ret, Error *error);

/* The rules stay. The memory goes in a later turn. */
Firewall *firewall_free(Firewall *firewall);

/* Lets those of these networks through whose table exists, and takes away our rules for all others. Blocks for some
 * milliseconds, and longer if firewalld has to be asked. The error is that of the last table that refused. */
int firewall_update(Firewall *firewall, const FirewallOpening *openings, size_t n_openings, Error *error);
