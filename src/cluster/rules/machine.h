#pragma once
/*
 * What makes this machine one of its cluster: certificates in /etc/faering/cluster, settings of the daemons in /etc/faering/NAME.env, and
 * the daemons themselves. Sets it up whole or not at all.
 */
#include <sys/types.h>

#include "cluster/rules/authority.h"
#include "cluster/services.h"
#include "net/url.h"

#define MACHINE_FOLDER "/etc/faering/cluster"
#define MACHINE_AUTHORITY MACHINE_FOLDER "/ca.pem"
#define MACHINE_AUTHORITY_KEY MACHINE_FOLDER "/ca-key.pem"
#define MACHINE_CERTIFICATE MACHINE_FOLDER "/machine.pem"
#define MACHINE_KEY MACHINE_FOLDER "/machine-key.pem"
#define MACHINE_ENGINE_SETTINGS MACHINE_FOLDER "/containers.env"
#define MACHINE_STORE_UNIT "faering-store.service"
#define MACHINE_ASSEMBLE_UNIT "faering-assemble.service" /* starts at a boot, and ends by itself */
#define MACHINE_STORE_DATA "/var/lib/faering/store"

typedef struct MachineHost {
        const char *root;  /* "", or a folder that stands for "/" */
        gid_t store_group; /* may read the machine's key; (gid_t)-1: nobody but root */
        const Services *services;
} MachineHost;

typedef struct MachineSetup {
        Authority authority; /* of workers without key */
        Slice certificate, key;
        const char *cluster; /* its name */
        const char *members; /* JoinAnswer.members */
        bool joins;          /* the cluster is there already */
} MachineSetup;

/* -EEXIST with `error`: it belongs to a cluster, or has data of one, and what to do. */
int machine_check_free(const MachineHost *host, Error *error);

/* Writes everything and starts the daemons. After an error the machine is as it was. */
int machine_set_up(const MachineHost *host, const MachineSetup *setup, Error *error);

/* The same in two steps, for a founder that waits for others: the first starts only the port for strangers, and after an error of the second
 * all stays, to be tried again. */
int machine_get_ready(const MachineHost *host, const MachineSetup *setup, Error *error);
int machine_start(const MachineHost *host, Error *error);

/* For a machine whose cluster has no certificates yet: writes them beside the settings that it has, and starts its store and fleet again. After an
 * error it is as it was. -EOPNOTSUPP with `error`: another unit runs its store. `setup`: members are not looked at. */
int machine_add_certificates(const MachineHost *host, const MachineSetup *setup, Error *error);

/* Whether its store has begun. */
bool machine_has_data(const MachineHost *host);

/* Whether all that machine_start() starts was started, since it does that in order. */
bool machine_is_complete(const MachineHost *host);

/* Stops what uses the store: fleet, whose units go to other machines, and the join port. Starts it again. */
int machine_stop_units(const MachineHost *host, Error *error);
int machine_start_units(const MachineHost *host, Error *error);

/* Daemons that do not look at changed certificates themselves start again. */
int machine_refresh(const MachineHost *host, Error *error);

/* The store of this machine goes on alone with its data; the others belong to the cluster no more. After an error it is as it was. */
int machine_recover(const MachineHost *host, Error *error);

/* Stops the daemons and removes all that machine_set_up() has made, and the store's data. The engine stays. */
int machine_take_down(const MachineHost *host, Error *error);

/* The engine, if it runs, starts again without what it had of the cluster. Containers go on. */
int machine_release_engine(const MachineHost *host, Error *error);

/* The URL of this machine's store for other members; for MachineSetup.members. */
void machine_peer_url(const Identity *identity, char url[static URL_TEXT_MAX]);
