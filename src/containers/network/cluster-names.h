#pragma once
/* The names that a member of the cluster network knows, and their addresses (docs/units.md). Pure. */
#include "containers/network/cluster-document.h"

/* Before a service's name, this asks for the addresses of all its containers. */
#define TASKS_PREFIX "tasks."

typedef enum ClusterAnswer {
        CLUSTER_UNKNOWN, /* the name is none of ours */
        CLUSTER_FOREIGN, /* only other applications or units have it */
        CLUSTER_OWN,     /* the asker has it, or its application */
} ClusterAnswer;

typedef struct ClusterAsker {
        const ClusterDocument *document;
        const ClusterMember *member;
        const StringList *more_names; /* of its container */
} ClusterAsker;

/* Fills an empty list with the addresses of `name`, which is in lower case. A name that is known can have none. */
ClusterAnswer cluster_names_resolve(const ClusterAsker *asker, const char *name, StringList *addresses);

/* "NAME.NETWORK", which leads back to the address; the caller frees it. NULL: the asker does not know the address. */
char *cluster_names_find(const ClusterAsker *asker, uint32_t address);
