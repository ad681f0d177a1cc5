#pragma once
/*
 * The document that describes the cluster network (docs/formats/network.md), read and checked. Addresses are in host byte
 * order, and all texts belong to the document's JSON. Pure.
 */
#include <jansson.h>

#include "base/error.h"
#include "base/map.h"
#include "containers/network/address-pool.h"

enum { CLUSTER_DOCUMENT_MAX = 8 * 1024 * 1024, CLUSTER_VALUES_MAX = 250000, CLUSTER_KEY_LENGTH = 44 };

typedef struct ClusterPeer {
        const char *name, *key, *address;
        const json_t *blocks;       /* at least one, each as "10.210.2.0/24" */
        uint32_t own;               /* the machine's address in the range */
        const json_t *mirror_ports; /* of this machine, which it may reach through the tunnel; numbers, or NULL */
} ClusterPeer;

typedef struct ClusterMember {
        uint32_t address;
        const json_t *networks; /* strings */
        const char *unit;       /* NULL: it is on another machine */
        const json_t *names;    /* strings; may be NULL */
        bool internal;
        bool is_guarded; /* its link needs a lease */
        /* These are "" unless it is an instance of an application. */
        const char *application, *container, *host_name;
        const char *instance; /* the name in its networks that it alone has */
        const char *calls_as; /* the name from whose address its connections arrive; "": they come from its own */
} ClusterMember;

typedef struct ClusterAddresses {
        uint32_t *items;
        size_t length;
} ClusterAddresses;

/* The containers behind a name. */
typedef struct ClusterOffer {
        const char *application;    /* that all of them belong to, or "" */
        ClusterAddresses instances; /* that get new connections */
        ClusterAddresses tasks;     /* all that run */
        bool is_direct;             /* the name has their addresses in place of its own */
        bool is_role;               /* the connections to one that leaves `tasks` are reset */
} ClusterOffer;

typedef struct ClusterService {
        uint32_t address;
        const char *network, *name;
        ClusterOffer *offers; /* the first has all containers. If an application shares the name, its own follow */
        size_t n_offers;
} ClusterService;

typedef struct ClusterDocument {
        json_t *json;
        const char *range; /* "10.210.0.0/16" */
        uint32_t first;    /* of the range */
        unsigned prefix, port, mtu;
        uint32_t own;         /* this machine's address */
        const json_t *blocks; /* as those of a peer */
        ClusterPeer *peers;
        ClusterMember *members;
        ClusterService *services; /* sorted by network and name */
        size_t n_peers, n_members, n_services;
        ClusterAddresses outdated; /* of other machines' containers whose data was recovered elsewhere */
        Map by_address, by_unit;   /* of members */
} ClusterDocument;

/* -EINVAL with `error`; -ENOMEM. */
int cluster_document_parse(Slice text, ClusterDocument **ret, Error *error);
ClusterDocument *cluster_document_free(ClusterDocument *document);

CLEANUP_DEFINE(ClusterDocument, cluster_document_free)

/* Takes NULL. */
bool cluster_document_has_mirrors(const ClusterDocument *document);

/* These three return NULL if there is none. */
const ClusterMember *cluster_document_member(const ClusterDocument *document, uint32_t address);
const ClusterMember *cluster_document_unit(const ClusterDocument *document, const char *unit);
const ClusterService *cluster_document_service(const ClusterDocument *document, const char *network, const char *name);

/* Whether `document` still allows all connections that an earlier document allowed this member. */
bool cluster_document_keeps(const ClusterDocument *document, const ClusterMember *earlier);

bool cluster_member_is_in(const ClusterMember *member, const char *network);

/* What the name leads to for a container of that application, which may be "". Never NULL. */
const ClusterOffer *cluster_service_offer(const ClusterService *service, const char *application);

bool cluster_addresses_have(const ClusterAddresses *addresses, uint32_t address);

/* Returns `room`. */
const char *cluster_address_format(uint32_t address, char room[static ADDRESS_TEXT]);
