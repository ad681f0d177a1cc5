#pragma once
/*
 * Finds out from HAProxy's answers which instances are still in use. After a reload, each old worker finishes its own
 * requests, so all workers must be asked. Pure.
 */
#include <jansson.h>

#include "base/str.h"

/* Adds the process IDs of the old workers in the master's answer to "show proc". -EBADMSG: it is no such answer; -ENOMEM. */
int haproxy_list_old_workers(const char *answer, StringList *to);

/* `uses` is an object with a number for each ADDRESS:PORT. This adds one worker's requests and TCP connections to it, from its
 * answer to "show stat". Idle connections that HAProxy keeps for later requests are not among them. In the current worker, a
 * server that still takes new requests counts as one more. -EBADMSG: it is no such answer; -ENOMEM. */
int haproxy_count_uses(const char *stats, bool is_current, json_t *uses);

/* Takes the WebSockets in the same worker's later answer to "show sess" off again, since they do not end by themselves. */
void haproxy_discount_tunnels(const char *sessions, json_t *uses);

/* Whether the instance that a question names has any uses. A question has the words NUMBER ADDRESS PORT…. */
bool haproxy_is_in_use(const json_t *uses, const char *question);
