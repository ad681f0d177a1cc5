#pragma once
/*
 * The name server of one container, at 127.0.0.11 in its own network namespace, over UDP and TCP, as Docker has it. It
 * knows the names of the containers that share a network with this one, and forwards the other questions.
 */
#include <uv.h>

#include "base/error.h"
#include "base/str.h"
#include "containers/network/dns-servers.h"

typedef struct ResolverNames {
        /* Adds the addresses of a name. False: it is none of ours. */
        bool (*find)(void *owner, const char *name, StringList *addresses);
        /* The name of an address; the caller frees. NULL: it is none of ours. */
        char *(*find_name)(void *owner, const char *address);
} ResolverNames;

typedef struct Resolver Resolver;

/* `network_namespace`: its path. `names` and `owner` are borrowed. It forwards nothing until it has servers. */
int resolver_new(uv_loop_t *loop, const char *network_namespace, const ResolverNames *names, void *owner,
                 Resolver **ret, Error *error);

/* The memory goes in a later turn. */
Resolver *resolver_free(Resolver *resolver);

void resolver_set_servers(Resolver *resolver, const DnsServers *servers);

/* Restores the rules that lead to it, and the container's loopback link. 1: they needed that. */
int resolver_mend(Resolver *resolver, Error *error);

/* Leads the clients of an earlier resolver in this namespace to this one. It takes some milliseconds. */
void resolver_take_over(const Resolver *resolver);
