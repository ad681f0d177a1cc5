#pragma once
/* The leading side of a renewal (renewal.h), for the commands that end with one. */
#include "cluster/rules/census.h"

/* -EBUSY with `error`: by these keys below UNFINISHED_KEY, some members have no certificate yet. */
int renewal_check_certificates(const Keys *unfinished, Error *error);

/* Names the machines that do not answer and would not come back by themselves, and asks. `without` may be NULL. */
int renewal_confirm(System *system, const Census *census, const Machine *without, Error *error);

/* The caller has the turn, and has written a key below UNFINISHED_KEY. A renewal finishes all such commands, and deletes their
 * keys. After an error the cluster works with both CAs. */
int renewal_lead(System *system, const Self *self, Error *error);

/* Names of keys below UNFINISHED_KEY. */
#define UNFINISHED_RENEW "renew"
#define UNFINISHED_RECOVER "recover"
#define UNFINISHED_SECURE "secure"
