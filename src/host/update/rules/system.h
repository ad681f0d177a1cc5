#pragma once
/*
 * The seam between the rules of updating and a machine with its cluster. host/update/host.c is the real one, fake-system.c
 * the one of tests. Calls block. One that fails sets `error`, and may have had its effect all the same.
 */
#include "base/buffer.h"
#include "host/update/rules/entries.h"
#include "host/update/rules/history.h"

/* How far the machine is on its way to a reboot. */
typedef enum Phase { PHASE_WAIT, PHASE_DRAIN, PHASE_STOP, PHASE_REBOOT, PHASES } Phase;

/* The store's members that vote. The numbers are only known where this machine is one of them. */
typedef struct Voters {
        bool votes;
        size_t count, others_healthy;
        char lone_mirror[130]; /* a volume whose last writes only this machine has; "": none */
} Voters;

enum { UNITS_DONE, UNITS_BUSY, UNITS_NO_FLEET };
enum { SYSTEM_KEY_CHANGED = 1 };

typedef struct System System;

typedef struct SystemOps {
        /* Changes by these four survive a loss of power. A machine without a history has an empty one. */
        int (*read_entries)(System *system, Entries *ret, Error *error);
        int (*rename_entry)(System *system, const Entry *from, const Entry *to, Error *error);
        int (*read_history)(System *system, UpdateHistory *ret, Error *error);
        int (*write_history)(System *system, const UpdateHistory *history, Error *error);

        /* The phase outlives the agent, and is PHASE_WAIT after each boot. */
        Phase (*read_phase)(System *system);
        int (*write_phase)(System *system, Phase phase, Error *error);

        /* Reads through a majority. *ret_index: of the key's last change; 0: it does not exist. */
        int (*get_key)(System *system, const char *key, Buffer *value, uint64_t *ret_index, Error *error);
        /* Writes the key, or removes it (NULL), if `index` still holds; otherwise SYSTEM_KEY_CHANGED. */
        int (*swap_key)(System *system, const char *key, const char *value, uint64_t index, Error *error);
        int (*count_voters)(System *system, Voters *ret, Error *error);
        /* Brings up to date what can be found out now. */
        void (*survey)(System *system, Baseline *baseline);

        /* Sets or removes the machine's own cordon. UNITS_BUSY: it is set, and units have yet to move or to end.
         * UNITS_NO_FLEET: fleet does not run here, and nothing was changed. */
        int (*drain)(System *system, bool on, Error *error);
        /* Stops fleet and its units here, or kills them. UNITS_BUSY until all have ended. */
        int (*stop_units)(System *system, bool kill, Error *error);
        int (*start_units)(System *system, Error *error);
        /* Returns when the reboot was ordered. */
        int (*reboot)(System *system, Error *error);
} SystemOps;

struct System {
        const SystemOps *ops;
        uint64_t version; /* that runs; 0: not the host image */
        char id[33], name[65];
        bool has_cluster; /* it is meant to have a store, whether or not that answers */
};
