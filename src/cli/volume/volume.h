#pragma once
/* `faering volume`: the data that Volume= ties units to. It talks to fleet, and has that group's options. */
#include "cli/confirm.h"
#include "cli/fleet/transfers.h"
#include "cli/fleet/volumes.h"
#include "cli/volume/plan.h"
#include "client/fleet/copies.h"
#include "client/fleet/names.h"
#include "client/fleet/same-data.h"

extern const Verb volume_verbs[];

int volume_group_main(const char *program, int argc, char **argv);

VerbRun volume_verb_abandon;
VerbRun volume_verb_adopt;
VerbRun volume_verb_cancel;
VerbRun volume_verb_confirm;
VerbRun volume_verb_copies;
VerbRun volume_verb_copy;
VerbRun volume_verb_discard;
VerbRun volume_verb_drill;
VerbRun volume_verb_export;
VerbRun volume_verb_forget;
VerbRun volume_verb_import;
VerbRun volume_verb_list;
VerbRun volume_verb_move;
VerbRun volume_verb_recover;
VerbRun volume_verb_remove;
VerbRun volume_verb_rewind;

/* Sets "size" of each machine with data, and of the volume if its home is one of them. `known` keeps the machines' answers. */
void volume_add_sizes(FleetGroup *group, json_t *volume, json_t *known);

/* Appends such a size, which may be NULL. */
void volume_format_size(const json_t *size, Buffer *to);

/* Appends a line for each volume in the object `chosen`, with its size and what becomes of its copies. */
void volume_describe_removal(FleetGroup *group, const json_t *all, json_t *chosen, Buffer *facts);

/* Deletes the volume without a question, unless something uses it. 0, or the exit code after saying why. */
int volume_remove(FleetGroup *group, json_t *volume);

/* Empties the volume, keeps its files as a copy on its home, and says how to get them back or delete them. Returns likewise. */
int volume_set_aside(FleetGroup *group, const json_t *volume);

/* ---- command.c. Functions that return int give 0, or the exit code after saying why ---- */

typedef struct VolumeCommand {
        const StringList *arguments;
        bool yes;
        json_t *all;    /* the daemon's answer about volumes */
        json_t *volume; /* borrowed from it: the one that the first argument names */
        json_t *lone;   /* stands in as `volume` for one of which the cluster has only copies */
} VolumeCommand;

void volume_command_deinit(VolumeCommand *command);
#define _cleanup_volume_command_ _cleanup_(volume_command_deinit)

#define VOLUME_YES_OPTION(command) {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &(command).yes, NULL}

/* Each sets `all` and `volume`. The last two also take the title of volumes with the same data. All but the first fail if the
 * daemon's release does not know copies. The last also takes a volume that the cluster lacks, if there are copies of it; that
 * has only "name" and "copies". */
int volume_command_find(FleetGroup *group, VolumeCommand *command);
int volume_command_find_copies(FleetGroup *group, VolumeCommand *command);
int volume_command_find_data(FleetGroup *group, VolumeCommand *command);
int volume_command_find_lone(FleetGroup *group, VolumeCommand *command);

/* Fails if the name is that of an unused volume, and would otherwise be the title of volumes with the same data. */
int volume_check_namesake(FleetGroup *group, json_t *all, const char *name);

/* Such a stand-in for the volume, or NULL if it has no lone copies. The caller owns it. */
json_t *volume_of_lone_copies(const json_t *all, const char *name);

/* Puts the ID of the machine with that name into the order of a transfer. NULL changes nothing. */
int volume_order_machine(FleetGroup *group, char *machine, json_t *order);

/* As fleet_transfer_check(), but a refusal is a failure. */
int volume_order_check(FleetGroup *group, const json_t *order, json_t **ret_transfer);

/* copies_choose() at the present time. */
int volume_choose_copy(FleetGroup *group, const json_t *volume, const char *when, json_t **ret_copy);

/* Append "volumes a, b" for an array of names, and "the copy of TIME on m3, which is 12 min old". What a lost home came
 * back with gets the time of its recovery instead, and no age. */
void volume_name_several(const json_t *names, Buffer *to);
void volume_name_copy(const json_t *copy, Buffer *to);

/* Each appends a line, if there is something to say: the units of those volumes, the copy's warnings, and the volumes of the
 * group that the copy lacks. `what` says what becomes of them. */
void volume_name_units(json_t *all, const json_t *names, const char *what, Buffer *to);
void volume_warn_of_copy(const json_t *copy, Buffer *to);
void volume_name_lacking(const json_t *volume, const json_t *copy, const char *what, Buffer *to);

/* Appends "m2" for a transfer or its plan, or "m1, m2, m3" if it has parts. */
void volume_name_targets(const json_t *transfer, Buffer *to);

/* Appends "all 3 instances of shop.postgres" if the transfer has parts. Otherwise as volume_name_several(). */
void volume_name_subject(const json_t *volume, const json_t *transfer, Buffer *to);

/* Appends a line if the plan of a transfer has jobs that have run since the copy. */
void volume_name_lost_jobs(const json_t *plan, const json_t *copy, Buffer *to);

/* After a transfer: waits until the home has marked those volumes. */
int volume_wait_ready(FleetGroup *group, const json_t *names);

/* ---- starts.c ---- */

/* Waits until the units of these volumes work again, and says why if one does not. Stopped units do not count. */
int volume_wait_started(FleetGroup *group, const json_t *names);

/* The same for these units, once all data that they need is in place. Adds those that do not work to `failed`. */
int volume_wait_units(FleetGroup *group, const StringList *units, StringList *failed);
