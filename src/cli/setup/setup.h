#pragma once
/* "faering setup". */

/* Returns only if the script cannot be run. */
int setup_main(const char *program, int argc, char **argv);
