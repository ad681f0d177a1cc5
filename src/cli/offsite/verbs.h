#pragma once
/* The verbs of "faering offsite" (docs/offsite.md). They get a FleetGroup. */
#include "cli/fleet/fleet.h"
#include "offsite/offsite.h"

extern const Verb offsite_verbs[];

int offsite_group_main(const char *program, int argc, char **argv);

static inline Offsite offsite_of_group(FleetGroup *group) {
        return (Offsite){.fleet = &group->client, .ui = &group->ui};
}

#define OFFSITE_IMAGE_OPTION(image)                                                                                    \
        {"image",  0,    OPTION_STRING,                                                                                \
         "IMAGE",  NULL, "run restic in this image if it is not installed (default: " OFFSITE_IMAGE_DEFAULT ")",       \
         &(image), NULL}

int offsite_verb_fetch(void *group, int argc, char **argv);
int offsite_verb_list(void *group, int argc, char **argv);
int offsite_verb_off(void *group, int argc, char **argv);
int offsite_verb_restore(void *group, int argc, char **argv);
int offsite_verb_run(void *group, int argc, char **argv);
int offsite_verb_set(void *group, int argc, char **argv);
int offsite_verb_show(void *group, int argc, char **argv);
