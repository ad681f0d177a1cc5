#pragma once
/* "faering deploy" and the verbs of "faering app". All get a FleetGroup. */
#include "cli/fleet/fleet.h"

extern const Verb app_verbs[], deploy_verbs[];

int app_group_main(const char *program, int argc, char **argv);
int deploy_main(const char *program, int argc, char **argv);

/* Prints an array of objects. `columns` has a heading and a key for each column, and ends with NULL. The exit code. */
int app_print_rows(const json_t *rows, bool as_json, const char *const *columns);

VerbRun app_verb_deploy;
VerbRun app_verb_diff;
VerbRun app_verb_exec;
VerbRun app_verb_list;
VerbRun app_verb_logs;
VerbRun app_verb_ps;
VerbRun app_verb_remove;
VerbRun app_verb_restart;
VerbRun app_verb_rollback;
VerbRun app_verb_run;
VerbRun app_verb_scale;
VerbRun app_verb_start;
VerbRun app_verb_stop;
VerbRun app_verb_versions;
