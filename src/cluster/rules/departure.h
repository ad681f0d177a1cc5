#pragma once
/* What fleet keeps about a machine that leaves, or is removed. */
#include "cluster/rules/census.h"

/* What it costs the cluster if a machine goes. Zeroed is empty. */
typedef struct Departure {
        Buffer facts, risk, downtime, loss; /* as in SystemPlan */
        bool strands_data; /* the machine is a volume's home, or the only one with some copy or image */
} Departure;

void departure_deinit(Departure *departure);
#define _cleanup_departure_ _cleanup_(departure_deinit)

/* Adds a line to one of those parts. */
void departure_add_line(Buffer *part, const char *format, ...) _printf_(2, 3);

/* Adds what becomes of the machine's volumes, copies and images, and of the voters. `machine` is one of `census`. If that is
 * NULL, the cluster cannot be asked, and the lines have only what this machine's store knows about data. */
int departure_describe(System *system, const Census *census, const Machine *machine, Departure *departure,
                       Error *error);

/* A person always sees the plan, and a script only if it strands data. Only then must either agree, as in all releases, because
 * a script may have a terminal, too. With `is_agreed` nobody is asked. -ECANCELED with `error`: no. */
int departure_confirm(System *system, Departure *departure, bool is_agreed, Error *error);

/* Deletes fleet's keys about the machine with that ID. Its volumes keep their home, so that their units wait. */
int departure_forget(System *system, const char *at, const char *id, Error *error);

/* A part of that: deletes the note that the machine may have secrets. */
int departure_forget_secrets(System *system, const char *at, const char *id, Error *error);
