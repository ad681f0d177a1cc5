#pragma once
/* What would keep this machine from making or taking its next copy, or from its next regular backup. */
#include "base/json-write.h"

/* Writes the members "rsync" and "copyRoom", and those that begin with "backup", of the usage. */
void fleet_write_readiness(JsonWriter *json, const char *state_dir);
