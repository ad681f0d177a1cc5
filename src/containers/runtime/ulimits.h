#pragma once
/* A container's resource limits (--ulimit): what it gets of them on this host. Pure. */
#include <sys/resource.h>

#include "containers/runtime/spec.h"

/* The highest limits that the engine can give, by RLIMIT_…; RLIM_INFINITY: any. */
typedef struct UlimitCeilings {
        uint64_t hard[RLIM_NLIMITS];
} UlimitCeilings;

/* OCI's "rlimits". A limit above its ceiling is lowered to it. -EINVAL: a name is unknown. */
int ulimits_to_oci(const ContainerSpec *spec, const UlimitCeilings *ceilings, json_t **ret, Error *error);

/* Adds a sentence for each limit that is lowered. */
void ulimits_warn(const ContainerSpec *spec, const UlimitCeilings *ceilings, StringList *warnings);

/* The text of an OCI object that has "rlimits" in it. jansson cannot hold the number for "no limit", so this writes it.
 * The caller frees; NULL without memory. */
char *ulimits_dump_oci(const json_t *object);
