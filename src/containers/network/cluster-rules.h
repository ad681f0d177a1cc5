#pragma once
/* The nftables rules of the cluster network, and the commands that lead from one document's rules to the next one's. Pure. */
#include "base/buffer.h"
#include "containers/network/cluster-document.h"
#include "containers/network/rules.h"

/* Zeroed: there are none. */
typedef struct ClusterRules {
        char *chains;        /* commands that write the table in place, and leave its sets empty */
        StringList elements; /* sorted; each is the name of a set or map, a blank, and the element */
        json_t *numbers;     /* of the networks that have a member on this machine, by name */
} ClusterRules;

void cluster_rules_deinit(ClusterRules *rules);
#define _cleanup_cluster_rules_ _cleanup_(cluster_rules_deinit)

/* Fills the zeroed *ret, which the caller releases also after a failure. -ENOMEM. */
int cluster_rules_make(const ClusterDocument *document, ClusterRules *ret);

/* Appends commands for one transaction, and none if nothing differs. If `before` is zeroed, they rewrite the table. -ENOMEM. */
int cluster_rules_format_change(const ClusterRules *before, const ClusterRules *rules, Buffer *to);
