#pragma once
/* The verbs of "faering offsite" (docs/backups.md). They get a FleetGroup. */
#include "cli/fleet-group.h"
#include "data/offsite/offsite.h"
#include "data/offsite/settings.h"

extern const Verb offsite_verbs[];

int offsite_group_main(const char *program, int argc, char **argv);

static inline Offsite offsite_of_group(FleetGroup *group) {
        return (Offsite){.fleet = &group->client, .ui = &group->ui};
}

#define OFFSITE_IMAGE_OPTION(image)                                                                                    \
        {"image",  0,    OPTION_STRING,                                                                                \
         "IMAGE",  NULL, "run restic in this image if it is not installed (default: " OFFSITE_IMAGE_DEFAULT ")",       \
         &(image), NULL}

#define OFFSITE_CHOICE_OPTIONS(reading)                                                                                \
        {"cluster",                                                                                                    \
         0,                                                                                                            \
         OPTION_STRING,                                                                                                \
         "NAME",                                                                                                       \
         NULL,                                                                                                         \
         "the cluster whose snapshots to use, if several clusters share the repository",                               \
         &(reading).cluster,                                                                                           \
         NULL},                                                                                                        \
                {"at",                                                                                                 \
                 0,                                                                                                    \
                 OPTION_STRING,                                                                                        \
                 "TIME",                                                                                               \
                 NULL,                                                                                                 \
                 "take nothing later than this, such as \"yesterday 14:00\" or 3d",                                    \
                 &(reading).when,                                                                                      \
                 NULL},                                                                                                \
                OFFSITE_IMAGE_OPTION((reading).image)

#define OFFSITE_READING_OPTIONS(reading)                                                                               \
        {"env-file",                                                                                                   \
         0,                                                                                                            \
         OPTION_STRING,                                                                                                \
         "FILE",                                                                                                       \
         NULL,                                                                                                         \
         "the repository's variables (default: those that the cluster has)",                                           \
         &(reading).env_file,                                                                                          \
         NULL},                                                                                                        \
                OFFSITE_CHOICE_OPTIONS(reading)

#define OFFSITE_WRITER_OPTION(reading)                                                                                 \
        {"writer",                                                                                                     \
         0,                                                                                                            \
         OPTION_U64,                                                                                                   \
         "NUMBER",                                                                                                     \
         NULL,                                                                                                         \
         "if two clusters have saved under one name: the one that a warning has given this number",                    \
         &(reading).writer,                                                                                            \
         NULL}

/* Sets `at` from `when`. 0, or the exit code after saying why. */
int offsite_read_at(OffsiteReading *reading);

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
