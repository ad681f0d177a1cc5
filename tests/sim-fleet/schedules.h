#pragma once
/* The timer of the service "report" in deploys.c, and what must hold of its runs. */
#include "world.h"

typedef struct Schedule {
        Random chance;
        Timer tick;
        bool is_guarded;    /* nothing has happened that may end a run */
        bool has_long_runs; /* some last longer than a command waits */
        uint32_t guarded;   /* bits by machine: a run is under way that began while `is_guarded`, and must finish */
        Usec last_end;      /* of the long runs */
} Schedule;

void schedule_begin(Schedule *schedule, World *world);

/* After `false`, the runs under way may be ended, and those that begin until the next `true`. */
void schedule_guard(Schedule *schedule, bool is_guarded);

/* A run begins. Returns how long it lasts. */
Usec schedule_run_begins(Schedule *schedule, Machine *machine);

/* It has ended by itself, or was told to stop. */
void schedule_run_ends(Schedule *schedule, Machine *machine, bool by_itself);

/* After a stop or a removal has succeeded: no run may be under way, or still be stopping. */
void schedule_check_is_over(World *world);

/* Once its unit is gone, no command could see a run. So a machine must not be able to begin one then. */
void schedule_check_is_seen(World *world);
