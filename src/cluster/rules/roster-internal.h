#pragma once
/* What roster.c and roster-store.c share: a machine has the same JSON in the file and in its record. */
#include "cluster/rules/roster.h"

enum { ROSTER_VERSION = 1 };

json_t *machine_to_json(const Machine *machine); /* NULL without memory */

/* -EBADMSG, or -ENOTSUP for a later version, with `error`. */
int machine_from_json(const json_t *json, Machine *ret, Error *error);
