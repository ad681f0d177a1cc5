#pragma once
/* The verbs of "faering offsite" (docs/backups.md). They get a FleetGroup. */
#include "cli/fleet-group.h"
#include "data/offsite/offsite.h"

extern const Verb offsite_verbs[];

int offsite_group_main(const char *program, int argc, char **argv);

static inline Offsite offsite_of_group(FleetGroup *group) {
        return (Offsite){.fleet = &group->client, .ui = &group->ui};
}

#define OFFSITE_IMAGE_OPTION(image)                                                                                    \
        {"image",  0,    OPTION_STRING,                                                                                \
         "IMAGE",  NULL, "run restic in this image if it is not installed (default: " OFFSITE_IMAGE_DEFAULT ")",       \
         &(image), NULL}

#define OFFSITE_KEEP_REFUSAL "--keep \"%s\": %sexpected a time from 1d to 50y, such as 90d"

enum { OFFSITE_KEEP_MIN = 24 * 3600, OFFSITE_KEEP_MAX = 50 * 366 * OFFSITE_KEEP_MIN };

/* Brings the unit back, with the settings of the notes, if somebody has stopped or destroyed it. */
int offsite_revive_unit(Offsite *offsite, Error *error);

/* Prints what the machines have noted, and what needs attention. Returns how much that is, or -ENOMEM. */
int offsite_print_state(const Offsite *offsite);

VerbRun offsite_verb_check;
VerbRun offsite_verb_fetch;
VerbRun offsite_verb_list;
VerbRun offsite_verb_off;
VerbRun offsite_verb_prune;
VerbRun offsite_verb_restore;
VerbRun offsite_verb_run;
VerbRun offsite_verb_set;
VerbRun offsite_verb_show;
VerbRun offsite_verb_verify;
