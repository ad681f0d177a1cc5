#pragma once
/* Speaks to the join port of a machine whose CA is in memory only. */
#include "cluster/http-link.h"
#include "cluster/rules/authority.h"

typedef struct MemoryFile {
        int fd;
        char path[32];
} MemoryFile;

/* The file is looked at again while the machine is spoken to. */
typedef struct ClusterLink {
        MemoryFile authority;
        TlsContext *tls;
        HttpLink http;
} ClusterLink;

#define CLUSTER_LINK_INIT ((ClusterLink){.authority = {.fd = -1}, .http = {.server_name = AUTHORITY_VOTER_HOST}})

void cluster_link_close(ClusterLink *link);
#define _cleanup_cluster_link_ _cleanup_(cluster_link_close)

/* Opens link->http, which shows no certificate. */
int cluster_link_open(ClusterLink *link, const Url *voter, Slice authority, Error *error);
