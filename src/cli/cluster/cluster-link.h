#pragma once
/*
 * Speaks to a voter, by whatever address it is reached, with certificates that are in memory only: workers have certificates of the same authority,
 * and must not be told a token.
 */
#include "cluster/rules/authority.h"
#include "cluster/http-link.h"
#include "storeclient/store-link.h"

typedef struct MemoryFile {
        int fd;
        char path[32];
} MemoryFile;

/* The files are looked at again while it is spoken to. */
typedef struct ClusterLink {
        MemoryFile authority, certificate, key;
        TlsContext *tls;
        HttpLink http;   /* to its faering-join */
        StoreLink store; /* to its store */
} ClusterLink;

#define CLUSTER_LINK_INIT                                                                                              \
        ((ClusterLink){.authority = {.fd = -1},                                                                        \
                       .certificate = {.fd = -1},                                                                      \
                       .key = {.fd = -1},                                                                              \
                       .http = {.server_name = AUTHORITY_VOTER_HOST},                                                  \
                       .store = {.server_name = AUTHORITY_VOTER_HOST}})

void cluster_link_close(ClusterLink *link);
#define _cleanup_cluster_link_ _cleanup_(cluster_link_close)

/* Opens link->http, which shows no certificate. A link is opened once, by one of these two. */
int cluster_link_open(ClusterLink *link, const Url *voter, Slice authority, Error *error);

/* Opens link->store. `certificate` and `key` are those of this side. */
int cluster_link_open_store(ClusterLink *link, const Url *voter, Slice authority, Slice certificate, Slice key,
                            Error *error);
