#pragma once
/* Recovery by itself in the simulation. The group is that of transfers.h, with a third unit that has no data. */
#include "transfers.h"

enum { GUARDED_UNITS = 3 };

extern const char *const guarded_units[GUARDED_UNITS];

/* ---- recovery.c ---- */
void recovery_run(World *world, uint64_t seed, bool verbose);

/* ---- recovery-watch.c: each machine's kernel, and what must hold. The hooks do nothing in other seeds. ---- */
void guards_begin(World *world, Usec recover_after);
void guards_end(World *world);

void guards_daemon_starts(Machine *machine);
void guards_watch_store(World *world);
void guards_watch_load(Machine *machine, const char *name, Slice text);
void guards_watch_unit(Machine *machine, const char *name, const SupervisorState *state);
void guards_watch_power_off(Machine *machine);

/* Gives a mirror the roles: a fourth machine is a worker. */
void guards_tell_roles(World *world, Registry *registry);

/* How many of the group's units run on the machine, and could answer a client now. */
size_t guards_count_answering(const Machine *machine);

/* Whether the first of them runs there, with or without a lease. */
bool guards_database_runs(const Machine *machine);

/* Nothing may be recovered from the machine for 15 minutes, unless it gets a new lease. */
void guards_promise_patience(Machine *machine);

/* While this is set, the machine's clock has stood still, and only the other machines' documents fence it. */
void guards_excuse_sleeper(Machine *machine, bool is_excused);
void guards_check_sleeper_is_dropped(const Machine *sleeper);
