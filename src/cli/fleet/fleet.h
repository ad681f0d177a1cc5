#pragma once
/* What the verbs of `faering fleet` (and fleetctl) share: units by name, their files, and waiting for them. */
#include "cli/fleet-group.h"
#include "cli/table.h"

extern const Verb fleet_verbs[];

int fleet_group_main(const char *program, int argc, char **argv);

typedef struct FleetLook FleetLook; /* look.h */

/* Makes each unit known to the cluster that is not: from a file, a template in the cluster, or a template file. `verb`:
 * submit, load or start; `replace`: also those whose text differs. 0 or the exit code. `names` gets the units' names. */
int fleet_submit_units(FleetLook *look, const char *verb, bool replace, const StringList *arguments, StringList *names);

/* Makes the same checks for a start, but only appends the new units to `units`, with "name" and "options". */
int fleet_gather_units(FleetLook *look, const StringList *arguments, StringList *names, json_t *units);

/* The file, or its template's file, that an argument names. *ret_found false: there is none. 0 or the exit code. */
int fleet_read_local(FleetGroup *group, const char *argument, const char *name, UnitFile *file, bool *ret_found);

/* A whole file. 0 or -errno: -EISDIR for a folder. */
int fleet_read_file(const char *path, char **ret_text);

/* The text of that file, and its path. 0, or -errno: -ENOENT when there is none. */
int fleet_read_local_text(const char *argument, const char *name, char **ret_text, char **ret_source);

/* As fleet_lint_before(), of one file. */
int fleet_lint_file(FleetGroup *group, const char *path);

/* Looks at the files that a verb is about to send: tells what is doubtful, and refuses what is wrong. `replace`: they are sent
 * also when the cluster has the unit. `starts`: the caller warns of data with fleet_warn_of_data(). 0 or the exit code. */
int fleet_lint_before(FleetLook *look, const StringList *arguments, bool replace, bool starts);

#define FLEET_LINT_OPTION(no_lint)                                                                                            \
        {"no-lint", 0, OPTION_SWITCH, NULL, NULL, "do not check the files for errors first", &(no_lint), NULL}

/* Whether the unit was made of that template. */
bool fleet_is_instance_of(const char *name, const char *template);

/* Adds "state" and "hostname" to machines of fleet's own list, which has neither. 0 or the exit code. */
int fleet_add_details(FleetGroup *group, json_t *machines);

/* Whether `wanted` is the beginning of its ID, or its name with or without the domain. */
bool fleet_machine_is(const json_t *machine, const char *wanted);

/* IDs of the machines that arguments name so, or by the address. 0 or the exit code. */
int fleet_find_machines(FleetGroup *group, const StringList *arguments, StringList *ids);

/* Asks /faering/v1/whatif/QUESTION about these machines. 0 or the exit code. */
int fleet_ask_whatif(FleetGroup *group, const char *question, const StringList *ids, JsonAnswer *ret);

/* The unit that an argument names. 0 with *ret_unit, or the exit code after "Unit NAME `complaint`". */
int fleet_show_unit(FleetGroup *group, const char *argument, const char *complaint, char **ret_name, json_t **ret_unit);

/* Those words alone. */
void fleet_complain_no_unit(const FleetGroup *group, const char *name, const char *complaint);

/* What waiting verbs share. */
typedef struct FleetWaiting {
        bool no_block;
        uint64_t attempts; /* of two seconds each; 0: no end */
        bool yes;          /* to a question about volumes */
        const char *application; /* that the unit belongs to, or NULL */
} FleetWaiting;

#define FLEET_WAITING_OPTIONS(waiting)                                                                                        \
        {"no-block", 0, OPTION_SWITCH, NULL, NULL, "do not wait for the result", &(waiting).no_block, NULL},            \
                {"block-attempts", 0, OPTION_U64, "N", NULL, "wait at most N times two seconds (0: no limit)", &(waiting).attempts, NULL}

/* Waits until the unit has reached `desired`, and says where. `action`: for global units, "start". 0 or the exit code. */
int fleet_wait_state(FleetLook *look, const char *name, const char *desired, const char *action, const FleetWaiting *waiting);

/* The first half of a restart: asks for "loaded", and waits until the unit has stopped. 0 or the exit code. */
int fleet_stop_for_restart(FleetGroup *group, json_t *unit, const FleetWaiting *waiting);

/* Before a start: stops those of the units that are launched and do not run. *ret_stuck is set if that cannot help one.
 * With `dry`, they are only added to that list. 0 or the exit code. */
int fleet_revive_units(FleetLook *look, const StringList *names, const FleetWaiting *waiting, StringList *dry, bool *ret_stuck);

bool fleet_unit_is_oneshot(json_t *unit);

/* Waits until a started unit is active, and complains when it will not be. */
int fleet_wait_active(FleetLook *look, const char *name);

/* Looks once more at units that were just seen active: a simple service is so until its program is found to be missing, or to have
 * failed at once. 0 or the exit code, told. */
int fleet_check_settled(FleetLook *look, const StringList *names);

/* Waits until nothing of a global unit is active anywhere. */
int fleet_wait_stopped(FleetGroup *group, const char *name, const FleetWaiting *waiting);

/* Waits until no machine has the unit. */
int fleet_wait_unloaded(FleetLook *look, const char *name, const FleetWaiting *waiting);

/* Waits until the unit is neither in the registry nor on any machine. */
int fleet_wait_destroyed(FleetLook *look, const char *name, const FleetWaiting *waiting);

/* Says so if the unit waits for a container engine to end its container, and returns whether it does. */
bool fleet_tell_if_engine_is_awaited(FleetGroup *group, const char *name);

VerbRun fleet_verb_cat;
VerbRun fleet_verb_cordon;
VerbRun fleet_verb_destroy;
VerbRun fleet_verb_drain;
VerbRun fleet_verb_explain;
VerbRun fleet_verb_fd_forward;
VerbRun fleet_verb_journal;
VerbRun fleet_verb_lint;
VerbRun fleet_verb_list_machines;
VerbRun fleet_verb_list_unit_files;
VerbRun fleet_verb_list_units;
VerbRun fleet_verb_load;
VerbRun fleet_verb_plan;
VerbRun fleet_verb_rebalance;
VerbRun fleet_verb_restart;
VerbRun fleet_verb_ssh;
VerbRun fleet_verb_start;
VerbRun fleet_verb_status;
VerbRun fleet_verb_stop;
VerbRun fleet_verb_submit;
VerbRun fleet_verb_top;
VerbRun fleet_verb_uncordon;
VerbRun fleet_verb_unload;
VerbRun fleet_verb_update;
VerbRun fleet_verb_whatif;
VerbRun fleet_verb_verify;
