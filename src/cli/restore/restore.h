#pragma once
/* "faering restore": starts a cluster from a backup. */
#include "cli/verb.h"

int restore_main(const char *program, int argc, char **argv);
