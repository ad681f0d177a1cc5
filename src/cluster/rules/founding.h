#pragma once
/* What the commands share by which a machine comes into a cluster: init, restore and join. */
#include "cluster/rules/machine.h"

/* `name` "": the cluster gets a random one. */
int founding_make_authority(System *system, const char *name, unsigned generation, Buffer *ret_certificate,
                            Buffer *ret_key, Error *error);

typedef enum Arrival {
        ARRIVAL_FREE,    /* nothing of any cluster is here */
        ARRIVAL_SCRAPS,  /* an attempt was cut short before a daemon could start */
        ARRIVAL_WRITTEN, /* an attempt has written all files; starting the daemons finishes it */
} Arrival;

/* Where `verb` stands on this machine. Changes nothing. An error says why it cannot be run. */
int arrival_check(System *system, const char *verb, Arrival *ret, Error *error);

/* Notes that `verb` is under way, and removes the scraps of an earlier attempt. */
int arrival_begin(System *system, const char *verb, Arrival arrival, Error *error);

/* One round of the keeper, whose own unit waits while a command runs. */
void arrival_run_keeper(System *system);

/* The daemons run. Records this machine's key and the roster at once, since it may be switched off in the next moment. */
int arrival_end(System *system, Error *error);

/* Makes the machine free again. Data that a store has served is set aside. */
int arrival_undo(System *system, bool has_served, Error *error);

/* -EADDRNOTAVAIL with `error`: a member could not listen at its address. */
int arrival_check_address(System *system, const Identity *identity, Error *error);
