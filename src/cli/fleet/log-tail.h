#pragma once
/* The last lines of a unit's log, for commands that explain a failure. */
#include "cli/fleet/fleet.h"

enum { FLEET_TAIL_LINES = 10 };

/* Prints the last `lines` lines that the unit wrote on the machine with that ID, each after `indent`. With `machine`
 * NULL, it reads the machine where the unit is placed. If the log cannot be read, one line says why. */
void fleet_print_log_tail(FleetGroup *group, const char *unit, const char *machine, unsigned lines, const char *indent,
                          FILE *to);

/*
 * The same to standard error, without the lines of systemd, unless the unit has written none of its own. It adds the errors
 * of stack traces further up. If runs have begun within the last `span`, it leaves the earlier ones out.
 */
void fleet_print_own_lines(FleetGroup *group, const char *unit, const char *machine, unsigned lines, Usec span);
