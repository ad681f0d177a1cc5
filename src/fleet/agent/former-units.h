#pragma once
/*
 * The names of the units that this machine has had, in a file of fleet's state directory. systemd's journal also has the
 * logs of the machine's own services, and this list tells those that fleet may show from those that it may not.
 */
#include "base/error.h"

/* Notes the name. The oldest names are dropped when the file has grown too large. */
int former_units_add(const char *state_dir, const char *name, Error *error);

bool former_units_contain(const char *state_dir, const char *name);
