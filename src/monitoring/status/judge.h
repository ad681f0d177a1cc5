#pragma once
/* What the files that make the report share. */
#include <jansson.h>

#include "base/machine-names.h"
#include "monitoring/status/model/problem.h"

typedef struct Judge {
        const json_t *facts, *cluster, *fleet, *machines;
        bool has_majority;
        size_t voters, answering;
        MachineNames names;
        StringList services;
        json_t *problems, *notes, *images, *pinned_images, *recoveries;
        bool lacks_memory;
} Judge;

/* Takes `text` and `next`, and puts the names of machines and services into them. */
void judge_add_problem(Judge *judge, ProblemKind kind, const char *subject, char *text, char *next);
void judge_add_note(Judge *judge, const char *format, ...) _printf_(2, 3);

/* Replaces the impact of the problem that was added last, where only its author knows better than its kind's row. */
void judge_amend_impact(Judge *judge, Impact impact);

/* Borrowed from the facts, or NULL. */
const json_t *judge_find_volume(const Judge *judge, const char *name);

/* Whether the volume's home is away, or cannot read the data. */
bool judge_is_data_lost(const json_t *volume);

/* Adds a problem for each ill machine, and a note for each that recovers. */
void judge_ill_machines(Judge *judge);

/* Decides from the facts whether each problem affects visitors and needs a person. It comes after all that add problems. */
void judge_impacts(Judge *judge);

/* Marks the problems that follow from an illness, and puts them after it. It comes after judge_impacts(). */
void judge_consequences(Judge *judge);

/* Whether both units are instances of one template, or the same unit. */
bool judge_is_same_service(const char *unit, const char *other);

/* Whether visitors notice that the unit does not work. `row` has its "unit" and "application". */
bool judge_is_missed(const Judge *judge, const json_t *row);

/* Why a machine that seems to work has not answered at fleet's port. Empty if it has, or if its absence is reported. */
const char *judge_why_unreached(const Judge *judge, const json_t *machine);

/* Adds a problem or a note for each fact that could not be read. */
void judge_gaps(Judge *judge);

/* Adds the problems and notes about volumes, their copies and their transfers. */
void judge_data(Judge *judge);

/* Adds those about recovery by itself, and the report's "recoveries". `group` names the volume's group for people. */
void judge_recovery(Judge *judge, const json_t *volume, const char *group, bool is_transferred);

/* Likewise about its mirror. `spoken` notes the mirrors that have been judged. */
void judge_mirror(Judge *judge, const json_t *volume, const char *group, json_t *spoken);
void judge_mirrors_aside(Judge *judge);
/* Whether the volume is not ready, and belongs to a preview that has expired or is being removed. */
bool judge_has_ended(const Judge *judge, const json_t *volume);
/* What comes next for such a volume, or for one whose home is away and that has a copy. A heap string; NULL without memory. */
char *judge_advise_on_lost_home(const Judge *judge, const json_t *volume);

/* The command that brings data or images back from the off-site repository. It has "--all" in a restored cluster. */
const char *judge_restore_command(const Judge *judge);

/* A volume of the unit whose data another instance has, which works. Borrowed. NULL: there is none. */
const json_t *judge_find_spare_volume(const Judge *judge, const char *unit);
/* Adds the problem of a unit that only misses such a volume's machine. Returns false if its trouble is another. */
bool judge_missing_instance(Judge *judge, const json_t *trouble);
/* Adds a note about the instances that hold the same data, and have no copy. */
void judge_uncopied_same_data(Judge *judge);

/* The report's "costs". NULL without memory. */
json_t *judge_list_costs(const Judge *judge);

/* These add a problem if the next copy of the volume's group would fail, or a machine's next regular backup. */
void judge_next_copy(Judge *judge, const json_t *volume, const char *group);
void judge_next_backup(Judge *judge);

/* Adds those about drills. */
void judge_drills(Judge *judge);

/* Adds those about other containers that write to volumes of applications. */
void judge_writers(Judge *judge);

/* Adds those about the images of applications. Sets `images` and `pinned_images`, which the caller releases. */
void judge_images(Judge *judge);

/* A full disk is the first problem if it may have stopped a daemon of its machine. */
typedef enum DiskChoice { DISKS_WITHOUT_DAEMON, DISKS_WITH_DAEMONS } DiskChoice;

/* Adds those about the disks of these machines, and about the memory of all. */
void judge_disks(Judge *judge, DiskChoice choice);
void judge_memory(Judge *judge);

/* Adds a problem if ordinary keys take nine tenths of the store's quota. */
void judge_quota(Judge *judge);

/* These add those of units, and of their roles. */
void judge_units(Judge *judge);
void judge_roles(Judge *judge);

/* Adds the problems of the cluster network. */
void judge_network(Judge *judge);

/* Only those of single machines, and of the tunnel between them. */
void judge_tunnels(Judge *judge);

/* Adds those about closed ports. It comes after judge_network(). */
void judge_firewalls(Judge *judge);
void judge_untried_firewalls(Judge *judge);

/* Adds those that keep the entrance from serving. judge_entrance() includes them. */
void judge_entrance_outage(Judge *judge);

/* Adds those about the entrance and its certificates. */
void judge_entrance(Judge *judge);
void judge_entrance_addresses(Judge *judge);

/* Adds those of names whose visitors keep getting errors, unless a problem of their units says why. */
void judge_entrance_errors(Judge *judge);

/* Adds those of names that nobody serves yet. */
void judge_starts(Judge *judge);

/* The report's "volumes". NULL without memory. */
json_t *judge_list_volumes(const Judge *judge);
