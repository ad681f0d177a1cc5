#pragma once
/* `faering files`, and the verbs of `faering machine` about secrets. All of them talk to fleet. */
#include "cli/files-request.h"

extern const Verb files_verbs[];

int files_group_main(const char *program, int argc, char **argv);

VerbRun files_verb_allow_secrets;
VerbRun files_verb_disallow_secrets;
