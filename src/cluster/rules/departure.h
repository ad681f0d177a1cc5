#pragma once
/* What fleet keeps about a machine that leaves, or is removed. */
#include "cluster/rules/census.h"

/* Sentences that name the volumes whose home the machine is, what becomes of them, and the copies that only it has. *ret is
 * NULL if there are none. */
int departure_describe_volumes(System *system, Freshness freshness, const Machine *machine, char **ret, Error *error);

/* Deletes fleet's keys about the machine with that ID. Its volumes keep their home, so that their units wait. */
int departure_forget(System *system, const char *at, const char *id, Error *error);

/* A part of that: deletes the note that the machine may have secrets. */
int departure_forget_secrets(System *system, const char *at, const char *id, Error *error);
