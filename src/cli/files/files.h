#pragma once
/* `faering files`, `faering registry`, and the verbs of `faering machine` about secrets. All of them talk to fleet. */
#include "cli/fleet/fleet.h"
#include "cli/listing.h"
#include "fleetclient/secrets.h"

extern const Verb files_verbs[];

int files_group_main(const char *program, int argc, char **argv);

VerbRun files_verb_allow_secrets;
VerbRun files_verb_disallow_secrets;

/* ---- files-request.c ---- */

/* 0 if fleet has done it. Otherwise it says why, and returns the exit code. `ret` may be NULL. */
int files_request(FleetGroup *group, const FilesRequest *request, JsonAnswer *ret);

/* A whole verb "list". The answer about `resource` has an array of the same name. */
int files_list(FleetGroup *group, const char *resource, const Column *columns, VerbCall *call);
