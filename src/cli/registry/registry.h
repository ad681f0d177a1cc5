#pragma once
/* "faering registry": the log-ins of all machines. */
#include "cli/verb.h"

extern const Verb registry_verbs[];

int registry_group_main(const char *program, int argc, char **argv);
