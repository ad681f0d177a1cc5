#pragma once
/* `faering files`, `faering registry`, and the verbs of `faering machine` about secrets. All of them talk to fleet. */
#include "cli/fleet/fleet.h"
#include "fleetclient/secrets.h"

extern const Verb files_verbs[], registry_verbs[];

int files_group_main(const char *program, int argc, char **argv);
int registry_group_main(const char *program, int argc, char **argv);

VerbRun files_verb_allow_secrets;
VerbRun files_verb_disallow_secrets;

/* ---- files-request.c ---- */

/* 0 if fleet has done it. Otherwise it says why, and returns the exit code. `ret` may be NULL. */
int files_request(FleetGroup *group, const FilesRequest *request, JsonAnswer *ret);

typedef struct FilesListing {
        const char *resource; /* its answer has an array of the same name */
        const char *const *header;
        size_t columns;
        void (*add_row)(Table *table, const json_t *item);
} FilesListing;

/* A whole verb "list". */
int files_list(FleetGroup *group, const FilesListing *listing, VerbCall *call);
