#pragma once
/* `faering host install`: puts the host image on a disk. It runs only in the installer. */
#include "cli/verb.h"

/* Returns the exit code. */
int install_main(const Verb *verb, const char *program, int argc, char **argv);
