#pragma once
/* "faering status" and "faering machine": the cluster as a whole, and its machines. */
#include "cli/verb.h"

/* argv[0] is the verb. */
int status_main(const char *program, int argc, char **argv);
VerbRun status_list_machines;
