#pragma once
/* Compares networks with what the kernel has, and restores what differs. Routes and rules of others are only reported. */
#include "containers/network/mending.h"
#include "containers/network/network.h"

/* For the bridges and the tables of all networks. It clears `rules_were_touched` once those are written. */
void network_mend_all(ContainerNetwork *first, Mending *mending);

typedef struct MendedContainer {
        const char *id, *name;
        bool minds_its_links; /* it may change its side of the links, so that is left alone */
} MendedContainer;

/* For one container's link and ports. Of `place`, it needs `no_route`, `more` and `mac`. */
void network_mend_member(ContainerNetwork *network, const MendedContainer *container, const NetworkPlace *place,
                         Mending *mending);

/* Switches one of the link's IPv4 settings on, if it is off. */
void network_mend_setting(const char *link, const char *name, Mending *mending);

/* Whether this machine's packets for `address` would not take that link. */
bool network_is_diverted(const char *address, const char *link);
void network_report_diverted(Mending *mending, const char *address, const char *link);
