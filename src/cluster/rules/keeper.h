#pragma once
/*
 * The keeper runs on every machine of a cluster, as root, and keeps it in the cluster. While the store works, it copies the list
 * of machines and their keys to this machine's disk. When the store does not work, it asks the machines of that list what has
 * happened: the CA may have been replaced, machines may have moved, or this one may have been removed.
 */
#include "cluster/rules/system.h"

/* Zeroed at first. */
typedef struct Keeper {
        StringList hints;            /* further addresses at which machines of the cluster may be */
        Error said;                  /* the log has each trouble once */
        bool listens;                /* for voters that look for this worker */
        bool is_well;                /* in the last round the store worked, and nothing was left to do */
        size_t answers;              /* other machines that answered in the last round */
        unsigned rounds_in_vain;     /* in a row, in which a worker's proxy did not find members that work */
        unsigned moves, knocks_left; /* after members have moved, the others are called for some rounds */
        bool knows_hardware;
} Keeper;

void keeper_deinit(Keeper *keeper);

/* Looks once, and does what is needed. Returns the pause before the next round; 0: the machine belongs to no cluster. */
Usec keeper_round(System *system, Keeper *keeper);

/* Before a daemon starts: whether it may. If not, `error` says why, and the keeper starts it once it may. */
bool keeper_check(System *system, const char *unit, Error *error);
