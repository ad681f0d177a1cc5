#pragma once
/*
 * Which rules of ours belong in a table of somebody else, and where. Ours come behind all rules that can decide about
 * a packet, and only where the packet would otherwise be dropped by default: by a chain's policy, or by a rule that
 * drops everything. They are known by their comment. Pure.
 */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"

/* What is to pass for one network. */
typedef struct FirewallOpening {
        const char *bridge; /* or the beginning of several links' names, and a star */
        const char *table;  /* of the engine, in the family "ip". It guards what the opening lets through */
        bool ipv6;          /* its containers have such addresses */
        bool store;         /* they reach the machine's store */
        bool tunnel;        /* it is the cluster network, whose machines send each other echo requests */
        bool mirrors;       /* they also mirror volumes through the tunnel */
} FirewallOpening;

enum { FIREWALL_PLAN_BLOCKED = 1 };

/* `table` is nft's listing of one table in JSON: the array below "nftables". Appends the commands that put the table
 * right, and none if it is. FIREWALL_PLAN_BLOCKED with `error`: one chain has no fit place, and the commands are for
 * the others. -ENOMEM. */
int firewall_plan(const json_t *table, const FirewallOpening *openings, size_t n_openings, Buffer *commands,
                  Error *error);

/* Whether a rule that is not ours names the bridge. */
bool firewall_plan_is_named(const json_t *table, const char *bridge);
