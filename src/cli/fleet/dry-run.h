#pragma once
/*
 * --dry-run: says what a command would do, one sentence a line. The verbs make their usual checks first, and the machines come
 * from the daemon's scheduler. Functions return 0, or the exit code after they have said why.
 */
#include "cli/fleet/look.h"

/* Must be the last option, since under the name fleetctl it ends the table. */
#define DRY_RUN_OPTION(is_offered, dry)                                                                                \
        {(is_offered) ? "dry-run" : NULL, 0, OPTION_SWITCH, NULL, NULL, "only print what would happen", &(dry), NULL}

typedef struct DryRun {
        FleetGroup *group;
        size_t changes; /* sentences so far */
} DryRun;

/* Prints the sentence with a full stop, and with names for the IDs of machines. */
void dry_run_say(DryRun *run, const char *format, ...) _printf_(2, 3);

/* The sentence for a row of /faering/v1/plan or whatif. `runs`: the unit is to run, and not only to be loaded. */
void dry_run_say_row(DryRun *run, const json_t *row, bool runs);

/* The same for all rows but those of the units in `told`, an object that may be NULL. */
int dry_run_say_rows(DryRun *run, const json_t *rows, const json_t *told);

/* "UNIT would VERB on MACHINE", or what the unit would wait for. `entry` is of /faering/v1/instances. */
void dry_run_say_in_place(DryRun *run, const json_t *entry, const char *verb);

/* The sentence for a stop of that unit, unless it is stopped already. */
void dry_run_say_stop(DryRun *run, const json_t *entry);

/* Says so if nothing would change. */
void dry_run_end(const DryRun *run);

int dry_run_refuse(const FleetGroup *group, const char *option, const char *advice);

/* `verb` is drain, cordon or uncordon, and `state` is what it makes of the machines. */
int dry_run_machines(FleetGroup *group, const char *verb, const char *state, const StringList *ids);

/* ---- dry-run-units.c ---- */

int dry_run_start(FleetLook *look, const StringList *arguments);

/* The cluster has these units. */
int dry_run_stop(FleetGroup *group, const StringList *names, bool restarts);
