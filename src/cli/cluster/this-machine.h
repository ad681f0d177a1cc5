#pragma once
/* What the verbs of `faering cluster` know of the machine that they are run on. */
#include "cli/cluster/cluster.h"
#include "cluster/rules/admit.h"
#include "cluster/rules/machine.h"

/* Its place in a cluster, from /etc/faering/cluster. */
typedef struct ThisMachine {
        char cluster[MACHINE_NAME_MAX + 1];
        uint8_t authority[TOKEN_PART]; /* fingerprint */
        Identity identity;
        bool provisional; /* the founding token still counts */
} ThisMachine;

/* -ENOENT with `error`: it belongs to no cluster. */
int this_machine_read(ThisMachine *ret, Error *error);

/* For setting up and taking down. -EPERM with `error`: the caller is not root; -ENOENT: there is no user for the store. */
int this_machine_host(MachineHost *ret, Error *error);

/* Its name and address for a new identity: what was given, or the host's name and the address by which `towards` is reached (NULL: that
 * of the default route). */
int this_machine_identify(const char *name, const char *address, const char *towards, Identity *ret, Error *error);

/* A file of MACHINE_FOLDER. */
int this_machine_file(const char *path, Buffer *ret, Error *error);

/* This machine's store, where it lets the cluster be changed. */
int this_machine_store(StoreLink *ret, Error *error);

/* A TLS context of this machine's certificate. */
int this_machine_tls(TlsContext **ret, Error *error);

/* Whether a numeric address in its usual form is one of this machine's. */
bool this_machine_has(const char *address);

/* What is needed to join a cluster. */
typedef struct Invitation {
        const char *voter; /* address, also with a port */
        Token token;
        const char *name, *address; /* of this machine; NULL: this_machine_identify() */
} Invitation;

/* -EAGAIN with `error`: nobody answers there, or cannot admit a machine just now. */
int cluster_join(const ClusterGroup *group, const Invitation *invitation, Error *error);
