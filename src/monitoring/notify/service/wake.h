#pragma once
/* What ends the sleep of the service: a change of its keys, a change in fleet, or a thread that has finished. */
#include <jansson.h>

#include "cluster/system.h"

int wake_begin(Error *error);

/* Starts the threads that follow the store and fleet. They live as long as the process. */
int wake_follow(System *system, Error *error);

/* Any thread may call it. */
void wake_up(void);

void wake_sleep(int64_t seconds);

/* Only the sender follows fleet closely. */
void wake_set_sender(bool sends);

/* Whether fleet has reported a change. Further ones wake the service only after wake_take_change(). */
bool wake_has_change(void);

/* Returns the units that have failed for a moment since the last call: name → its trouble in fleet's overview. May be NULL. */
json_t *wake_take_change(void);
