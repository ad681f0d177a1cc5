#pragma once
/* A member never advertises 0.0.0.0 or [::]: whoever connects there reaches itself. */
#include "store/settings.h"

/* Replaces such hosts in the advertised URLs and in --initial-cluster, and adds a text to `settings->warnings` for each
 * flag that had one. Needs the parsed lists of URLs, and comes before the bootstrap is made. -ENOMEM. */
int settings_advertise_settle(Settings *settings);
