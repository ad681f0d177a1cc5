#pragma once
/* Whether this machine can have a mirror: its kernel, its programs and its disk. */
#include "fleet/pair/report.h"

/* As PairHost.offer. Only a daemon's main thread may call it. */
int pair_offer_find(const char *volumes_dir, PairOffer *ret);

/* Whether a release of Linux, as uname tells it, has all that a mirror needs. */
bool pair_kernel_is_fit(const char *release);
