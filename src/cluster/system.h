#pragma once
/* The real side of cluster/rules/system.h: this machine, its systemd and its network. */
#include "cluster/rules/system.h"

/* The files of a client's folder. */
#define CLIENT_FILE_AUTHORITY "ca.pem"
#define CLIENT_FILE_CERTIFICATE "cert.pem"
#define CLIENT_FILE_KEY "key.pem"
#define CLIENT_FILE_ROSTER "machines.json"

typedef struct SystemConfig {
        /* NULL on a machine of the cluster. Otherwise the System is a client's: the files of this folder stand in for
         * the machine's certificates and roster, and no other file can be read. */
        const char *folder;
        const char *voter;   /* with `folder`: the address of STORE_HERE; NULL: no voter answers */
        const char *silence; /* without `voter`: why none does */
        const char *store;   /* URL of STORE_HERE; NULL: the store's unix socket */
        bool logs;           /* system_say() writes to the log, not to standard output */
        /* Does the work of system_confirm(). NULL: the answer is always no. */
        int (*confirm)(void *userdata, const char *facts, Error *error);
        /* The same for system_propose(). NULL: there is never a person. */
        int (*propose)(void *userdata, const SystemPlan *plan, Error *error);
        void *userdata;
} SystemConfig;

/* The texts of `config` are borrowed. NULL without memory. A System is used by one thread at a time. */
System *system_new(const SystemConfig *config);
System *system_free(System *system); /* NULL is allowed; returns NULL */
CLEANUP_DEFINE(System, system_free)

/* -EPERM with `error`: the caller is not root. -ENOENT: the daemons or the store's user are missing. */
int system_check_root(Error *error);

/* Makes this process the only one that changes the machine, until system_unlock() or its end. Without `wait`, -EBUSY if another
 * one is. */
int system_lock(System *system, bool wait, Error *error);
void system_unlock(System *system);

/* Follows a directory of this machine's store for as long as the process lives; `key` is borrowed for so long. Reads of
 * it with READ_LOCAL are then answered from memory. `changed` may be NULL. Another thread calls it with the keys, at
 * first and after each change. */
typedef int (*KeysChanged)(const Keys *keys, Error *error);
int system_follow(System *system, const char *key, KeysChanged changed, Error *error);

/* Whether the member at `address` runs a version that knows read-only and revoked clients. 1, 0, or an error. */
int system_knows_clients(System *system, const char *address, Error *error);

/* The text of /metrics of STORE_HERE, which the caller frees. */
int system_read_metrics(System *system, char **ret, Error *error);

/* Starts "faering cluster keep" as the transient unit MACHINE_KEEPER_UNIT unless that runs, and does not wait for it. */
int system_start_keeper(Error *error);
