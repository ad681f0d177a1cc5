#pragma once
/* Who a machine is: its name, its address and its role, as its certificate says them. */
#include "base/error.h"
#include "cluster/invitation/address.h"

#define MACHINE_NAME_MAX 57 /* a CN has at most 64 characters, and that of a worker also a mark */
#define MACHINE_ID_MAX 33   /* of /etc/machine-id, with NUL */
#define HOST_TEXT_MAX 256

typedef enum MachineRole {
        MACHINE_VOTER,  /* member of the store, and signs certificates itself */
        MACHINE_WORKER, /* runs units; the store's guard knows it by its CN, NAME.worker */
        MACHINE_CLIENT, /* a person's computer: serves nothing */
} MachineRole;

const char *machine_role_name(MachineRole role);

/* -EINVAL: no machine can have it. */
int machine_role_parse(const char *name, MachineRole *ret);

typedef struct Identity {
        char name[MACHINE_NAME_MAX + 1];
        char address[MACHINE_ADDRESS_MAX]; /* numeric; "" for clients */
        char host[HOST_TEXT_MAX];          /* its full DNS name; "": it has none */
        MachineRole role;
        bool read_only; /* only a client can be */
} Identity;

/* -EINVAL with `error`: letters, digits and inner hyphens only, and not "localhost". */
int machine_name_check(const char *name, Error *error);

/* Whether a certificate may have this full DNS name: two or more labels of letters, digits and hyphens. Names below "faering"
 * and "localhost" mean something else. */
bool machine_host_is_valid(const char *host);

/* Whether it has 32 lower-case hexadecimal digits, as machine-id(5) says. */
bool machine_id_is_valid(const char *id);
