#pragma once
/* Says of each role who holds it, and in which networks nobody does. docs/formats/network.md has the form. Pure. */
#include <jansson.h>

#include "fleet/network/role-checks.h"

/*
 * Maps "NAME of APPLICATION" to a role of the launched units. It goes by this machine's `checks`. With NULL, it goes by
 * what the instances' own machines report. Returns NULL without memory.
 */
json_t *role_report(const Directory *directory, const RoleChecks *checks);
