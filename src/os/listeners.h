#pragma once
/* The TCP sockets on which a process listens, as /proc shows them. */
#include <sys/types.h>

#include "base/str.h"

/*
 * Adds a name for each, which no other socket has meanwhile. A process that has ended has none, and only root sees those
 * of others. -ENOMEM.
 */
int listeners_list(pid_t pid, StringList *names);
