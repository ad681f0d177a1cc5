#pragma once
/*
 * Machines by their names, for all verbs that talk to fleet. The names are asked for once, after the daemon's first answer, and
 * belong to the process. fleetctl never asks, so it goes on printing IDs.
 */
#include "base/machine-names.h"
#include "client/fleet/client.h"
#include "client/fleet/copies.h"

/* Asks unless that was done. `machines` may be NULL; if this list of the API has a machine that is new, it asks again. */
void fleet_names_load(FleetClient *client, const json_t *machines);
void fleet_names_forget(void);

const MachineNames *fleet_names(void);

/* Machines that have left do not count, although they keep their names. False if the names are not known. */
bool fleet_has_one_machine(void);

/* "m1", or "2c1f9a40..." for a machine without a name of its own. */
static inline MachineLabel fleet_machine_label(const char *id) {
        return machine_names_label(fleet_names(), id);
}

static inline MachineLabel fleet_place_label(const json_t *place) {
        return copies_place(fleet_names(), place);
}

/* Puts the names into the sentences of an answer. Its fields with IDs stay as they are. */
void fleet_names_apply(json_t *answer);

/* Formats a sentence, and puts the names into it. The caller frees it. NULL without memory. */
char *fleet_names_format(const char *format, va_list args) _printf_(1, 0);
