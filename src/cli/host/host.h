#pragma once
/* `faering host`: this machine itself. The verbs' `userdata` is the program's name. */
#include "cli/verb.h"

#define HOST_NOT_IMAGE "this machine does not run the host image; its package manager updates it"

extern const Verb host_verbs[];

int host_group_main(const char *program, int argc, char **argv);

VerbRun host_verb_identity;
VerbRun host_verb_install;
VerbRun host_verb_rollback;
VerbRun host_verb_status;
VerbRun host_verb_unlock;
VerbRun host_verb_update;

/* Prints the message, as a complaint if r < 0. Returns the exit code. */
int host_verb_end(const char *program, int r, const Error *message);
