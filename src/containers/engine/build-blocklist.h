#pragma once
/*
 * Keeps the commands of a confined build away from this machine, its containers and the cluster (net/blocklist.h). The rules
 * are in the container's own network namespace. So they go with it, and a reload of the machine's firewall leaves them.
 * The container must have neither CAP_NET_ADMIN nor CAP_NET_RAW.
 */
#include "containers/engine/engine.h"

/* Replaces `fence` by what is to be blocked now: the machine, and the networks of containers. */
int fencing_list(const Engine *engine, StringList *fence, Error *error);

/* Writes the rules if the container `is_fenced`. Its network and its resolv.conf must be there. */
int fencing_apply(const Container *container, Error *error);

/* Call it when the machine has got another network. A container whose rules cannot be written is killed. */
void fencing_renew(Engine *engine);
