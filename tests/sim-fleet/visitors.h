#pragma once
/* The entrances of the machines in deploys.c, and their visitors. All functions do nothing in other seeds. */
#include "world.h"

/* Before any daemon starts, and after the last has ended. With `has_streams`, some requests never end by themselves. */
void visitors_begin(World *world, bool has_streams);
void visitors_end(World *world);

void visitors_routes_changed(Machine *machine);

/* The unit gets its signal; its state has changed; all units of the machine are gone. */
void visitors_watch_stop(Machine *machine, const char *name);
void visitors_watch_unit(Machine *machine, const char *name, const SupervisorState *state);
void visitors_watch_power_off(Machine *machine);
