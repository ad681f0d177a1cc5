#pragma once
/* Asks the machines whether they have the programs that units run. */
#include "cli/fleet/look.h"

/* Whether every machine has said that it lacks the program. A machine that cannot be asked may have it. The answer is
 * kept in `look`. */
bool fleet_program_is_missing(FleetLook *look, const char *program);

/* Warns on standard error of the unit's programs that are on no machine, except those in `told`, and adds them to it. */
void fleet_warn_of_programs(FleetLook *look, json_t *unit, StringList *told);
