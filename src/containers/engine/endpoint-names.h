#pragma once
/* The names that a container knows: those of the containers that share a network with it, and its links. Pure. */
#include "containers/engine/container.h"

/* Whether a container of the asker's application has the name in one of the asker's networks. It need not run. */
bool endpoint_names_is_own(const Container *asker, const char *name);

/* Fills an empty list with the addresses of "db", "tasks.db" or "db.NETWORK". If several of the asker's networks have the name, only
 * one of them answers, and always the same. A name of the asker's application leads to no other. False: the name is none of ours. */
bool endpoint_names_find(const Container *asker, const char *name, StringList *addresses);

/* "db.NETWORK" for an IPv4 or IPv6 address; the caller frees. NULL: the address is none of ours. */
char *endpoint_names_find_by_address(const Container *asker, const char *address);
