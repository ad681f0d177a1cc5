#pragma once
/* "faering deploy": runs a Compose file on the cluster. */
#include "cli/verb.h"

int deploy_main(const char *program, int argc, char **argv);
