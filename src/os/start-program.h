#pragma once
/* Starts a program for a command that waits for it with waitpid(). Daemons use os/process.h. */
#include <sys/types.h>

/* argv[0] is looked for in PATH. `input` and `output` become its standard streams; -1 leaves it this process's own. The
 * program gets back SIGPIPE, which commands ignore. Returns 0 or a negative errno. */
int start_program(char *const *argv, char *const *environment, int input, int output, pid_t *ret);
