#pragma once
/* What ends the sleep of the service: a change of its keys, a change in fleet, or a thread that has finished. */
#include "cluster/system.h"

int wake_begin(Error *error);

/* Starts the threads that follow the store and fleet. They live as long as the process. */
int wake_follow(System *system, Error *error);

/* Any thread may call it. */
void wake_up(void);

void wake_sleep(int64_t seconds);

/* Whether fleet has reported a change since the last call. Further changes wake the service only after this call. */
bool wake_take_change(void);
