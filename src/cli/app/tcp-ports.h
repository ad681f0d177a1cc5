#pragma once
/* Whether the entrance serves an application's published TCP ports. `entrance` is of entrance_read(), and may be NULL. */
#include "app/deploy/app.h"

/* Why no machine serves the published name. NULL: one does, it is no TCP port, or the cluster cannot tell. */
const char *app_port_problem(const json_t *entrance, const char *name);

/* Fails if the version has a new port that sshd wants on each machine of the entrance. 0 or the exit code. */
int app_check_new_ports(const App *app, const Version *version);

/*
 * After a switch from `before`, which may be NULL: waits for the new ports, and names and lists all that no machine serves.
 * It fails for a new one of sshd, which nobody can know before the entrance runs. 0 or the exit code.
 */
int app_await_ports(App *app, const Version *before, StringList *unserved);
