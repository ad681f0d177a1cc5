#pragma once
/* Applications in the simulation: groups, ports, order, jobs that run once, and trials. They have seeds of their own. */

#include "world.h"

/* Before any daemon starts. */
void applications_begin(World *world);
/* These do nothing in other seeds. The store has changed; an agent starts a unit; a unit's state has changed. */
void applications_watch_store(World *world);
void applications_watch_start(Machine *machine, const char *name);
void applications_watch_unit(Machine *machine, const char *name, const SupervisorState *state);
void applications_watch_load(Machine *machine, const char *name, Slice text);
/* As end_is_reached(). */
bool applications_are_settled(World *world, char *ret, size_t size);
