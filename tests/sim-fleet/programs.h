#pragma once
/*
 * The programs in the containers of deploys.c, and what an agent can find out about them. The version of a unit's bundle
 * says how its program behaves, as in "Files=shop.web@crashes.7". All functions do nothing in other seeds.
 */
#include "schedules.h"
#include "world.h"

typedef enum Mood {
        MOOD_GOOD,
        MOOD_SLOW, /* it works, but only long after its health check has given up */
        /* These never work: */
        MOOD_CRASHES, /* within VERDICT_STEADY, although its health check may pass first */
        MOOD_ILL,     /* it runs, but is not healthy and does not listen */
        MOOD_QUITS,   /* with status 0 */
        MOODS,
} Mood;

extern const char *const mood_names[MOODS];

Mood mood_of_text(const char *text);

/* Before any daemon starts, and after the last has ended. */
void programs_begin(World *world);
void programs_end(World *world);

/* The machine's daemon is put together, or about to be taken apart. */
void programs_daemon_starts(Machine *machine);
void programs_daemon_ends(Machine *machine);

void programs_watch_load(Machine *machine, const char *name, Slice text, const char *hash);
void programs_watch_unit(Machine *machine, const char *name, const SupervisorState *state);
void programs_watch_power_off(Machine *machine);

/* How much longer than usual the unit's program takes to end, now that it is told to. That is 0 after a fault. */
Usec programs_stop_time(Machine *machine, const char *name);

/* While its container engine is away, a machine's containers do not start, and may outlive their units. */
void programs_set_engine(Machine *machine, bool is_away);

/* The unit of a container that runs without it, or lies on a machine that the unit has left. NULL: there is none. */
const char *programs_find_leftover(World *world);

/* One of the machine's programs exits with status 1. */
void programs_crash_one(Machine *machine);

/* systemd stops all units at the beginning of a reboot, and fleet's daemon among them. */
void programs_shut_down(Machine *machine);

/* When the unit last worked with that text, or finished as a job. 0: never. */
Usec programs_last_worked(const World *world, const char *name, const char *hash);

/* Whether the program of that unit accepts connections there. */
bool programs_accept(const Machine *machine, const char *unit);

/* Whether an instance of the web service accepts connections. */
bool programs_serve(const World *world);

/* Whether a program with MOOD_SLOW is still on its way, or a long run or a slow stop has yet to end. */
bool programs_are_slow(const World *world);

/* While this is set, it is a violation if none does. */
void programs_forbid_gaps(World *world, bool forbids);

Schedule *programs_schedule(const World *world);

/* The machine on which the database has first started, or NOBODY. */
int programs_first_home(const World *world);
