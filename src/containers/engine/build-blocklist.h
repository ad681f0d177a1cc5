#pragma once
/*
 * Keeps the commands of a confined build away from this machine, its containers and the cluster (net/blocklist.h). The rules
 * are in the container's own network namespace. So they go with it, and a reload of the machine's firewall leaves them.
 * The container must have neither CAP_NET_ADMIN nor CAP_NET_RAW.
 */
#include "containers/engine/engine.h"

/* Replaces `blocklist` by what is to be blocked now: the machine, and the networks of containers. */
int build_blocklist_make(const Engine *engine, StringList *blocklist, Error *error);

/* Writes the rules if the container `has_blocklist`. Its network and its resolv.conf must be there. */
int build_blocklist_apply(const Container *container, Error *error);

/* Call it when the machine has got another network. A container whose rules cannot be written is killed. */
void build_blocklist_renew(Engine *engine);
