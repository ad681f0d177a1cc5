#pragma once
/*
 * The reboot lock. A machine takes a place in its group's semaphore. A voter also takes the voters' semaphore: two
 * voters of different groups would otherwise each count on the other to keep the majority.
 *
 * The lock does not expire. A machine that does not come back stops the update until somebody has looked at it.
 */
#include "host/update/rules/system.h"

#define LOCK_FOLDER "/coreos.com/updateengine/rebootlock"

enum { LOCK_TAKEN, LOCK_BUSY, LOCK_NO_MAJORITY };

/* `group`: "" for the default one. A holder may ask again. Unless LOCK_TAKEN, `error` says why, and the machine may
 * hold a part of the lock until lock_release(). */
int lock_take(System *system, const char *group, Error *error);

/* Success also if it is not held. */
int lock_release(System *system, const char *group, Error *error);

/* Removes any machine from the semaphore at `key`. */
int lock_remove_holder(System *system, const char *key, const char *id, Error *error);
