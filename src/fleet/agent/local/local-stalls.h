#pragma once
/* Notices when the whole machine has stood still, whatever the daemon was doing then. */
#include "base/clock.h"

typedef struct StallWatch StallWatch;

/* Starts its thread. NULL without memory. */
StallWatch *stall_watch_new(void);

/* The thread ends by itself soon after. Takes NULL, and returns NULL. */
StallWatch *stall_watch_free(StallWatch *watch);

/* For how long the machine has certainly stood still since the last call. */
Usec stall_watch_take(StallWatch *watch);
