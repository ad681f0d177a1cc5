#pragma once
/*
 * What people call machines. Keys, reasons and routes name a machine by its ID, which stays right when it is renamed. The names
 * are put in only where a person reads the text. A name that two machines share is never used, because it would mislead.
 */
#include "base/str.h"

enum { MACHINE_LABEL_MAX = 72 };

/* Zeroed is empty. */
typedef struct MachineNames {
        StringList ids, names; /* at the same positions */
} MachineNames;

void machine_names_deinit(MachineNames *names);
#define _cleanup_machine_names_ _cleanup_(machine_names_deinit)

/* Takes a host name without its domain. The first name of an ID counts, and a text that is no host name is left out. -ENOMEM. */
int machine_names_add(MachineNames *names, const char *id, const char *host_name);

/* NULL: the machine has no name of its own. Borrowed. */
const char *machine_names_find(const MachineNames *names, const char *id);

/* The ID of the machine with that name, or NULL. Borrowed. */
const char *machine_names_find_id(const MachineNames *names, const char *name);

/* For use within one expression: machine_names_label(names, id).text. */
typedef struct MachineLabel {
        char text[MACHINE_LABEL_MAX];
} MachineLabel;

/* The name, or else the start of the ID: "2c1f9a40...". */
MachineLabel machine_names_label(const MachineNames *names, const char *id);

/* A copy of a sentence with names in place of IDs and of their first eight digits. The caller frees it. NULL without memory. */
char *machine_names_apply(const MachineNames *names, const char *text);
