#pragma once
/*
 * What makes this machine one of its cluster: certificates in /etc/faering/cluster, settings of the daemons in
 * /etc/faering/NAME.env, and the daemons themselves. Every function here can be called again after an interruption.
 */
#include "cluster/rules/commands.h"
#include "cluster/rules/self.h"

typedef struct MachineSetup {
        const char *trusted, *authority_key; /* the key is "" for workers */
        const char *certificate, *key;
        const char *members;  /* JoinAnswer.members */
        const char *failover; /* JoinAnswer.failover, if it joins. A new cluster has quick failover */
        const Roster *roster; /* may be NULL */
        bool joins;           /* the cluster is there already */
        bool only_votes;
} MachineSetup;

/* Its name and address for a new certificate: what the user has given, or the host's name and the address by which `towards` is
 * reached (NULL: that of the default route). */
int machine_identify(System *system, const Newcomer *newcomer, const char *towards, Identity *ret, Error *error);

/* -EEXIST with `error`: it belongs to a cluster, or has data of one, and what to do. */
int machine_check_free(System *system, Error *error);

/* Writes all files, and starts nothing. */
int machine_write(System *system, const MachineSetup *setup, Error *error);

/* Starts the store, the engine, fleet and, on a voter, the join port, in this order. */
int machine_start(System *system, Error *error);

/* Stops what uses the store: fleet, whose units go to other machines, and the join port. Starts it again. */
int machine_halt_units(System *system, Error *error);
int machine_start_units(System *system, Error *error);

/* Writes the certificates that are not NULL, in an order that is safe at every step. Then restarts the join port, which has
 * copies of them; the other daemons read changed files themselves. */
int machine_replace_certificates(System *system, const Self *self, const char *trusted, const char *authority_key,
                                 const char *certificate, Error *error);

/* Stops the daemons and removes all that machine_write() has made. The engine stays. With `set_aside` the store's data is moved,
 * and the user is told where to; otherwise it is deleted. */
int machine_take_down(System *system, bool set_aside, Error *error);

/* Restarts the engine if it runs, so that it takes up what it has of a cluster now. Containers go on. */
int machine_refresh_engine(System *system, Error *error);

/* ---- machine-settings.c ---- */

int settings_write(System *system, const MachineSetup *setup, const Identity *identity, Error *error);

/* Makes this a machine that only votes, from fleet's next start on. */
int settings_set_vote_only(System *system, Error *error);

/* FLEET_FAILOVER of this machine's file; *ret is NULL if it has none. */
int settings_read_failover(System *system, char **ret, Error *error);

/* For a store that was set up without certificates: adds them to its settings and fleet's, or takes them out again. */
int settings_add_certificates(System *system, const Identity *identity, Error *error);
int settings_drop_certificates(System *system, Error *error);

/* Puts the machine's new address wherever the settings have an earlier one. */
int settings_move(System *system, const Self *self, Error *error);

/* Gives a worker's proxy the addresses of the roster's members for its next start. */
int settings_point_proxy(System *system, const Roster *roster, Error *error);
