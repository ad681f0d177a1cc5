#pragma once
/* Derives the container engine's document (docs/formats/network.md) from a settled directory. Equal facts give equal texts. Pure. */
#include "fleet/network/role-checks.h"

/* A unit that is loaded on this machine. */
typedef struct OwnMember {
        char *unit;
        uint32_t address;
        UnitNetworking networking;
} OwnMember;

/* The first addresses of a machine's blocks, the oldest first. The array is the caller's. -ENOMEM. */
int document_list_blocks(const Registry *registry, const char *machine, uint32_t **ret, size_t *ret_count);

/* A machine's own address in the tunnel, in host byte order. 0: it has no part in the tunnel now. */
uint32_t document_tunnel_address(const Registry *registry, const char *machine);

/* `own` maps units to OwnMember. Returns 1 if a name still waits for its address, and else 0. -ENOMEM. */
int document_write(const Directory *directory, const RoleChecks *checks, const char *machine, const Map *own,
                   Buffer *to);
