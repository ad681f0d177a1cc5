#pragma once
/* "faering machine": the machines of the cluster. */
#include "cli/verb.h"

extern const Verb machine_group_verbs[];

int machine_group_main(const char *program, int argc, char **argv);
