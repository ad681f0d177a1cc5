#pragma once
/* machines/ID/paths: what a machine has at the paths of NeedsPath=. Its agent writes the key while a unit names any. */
#include "fleet/registry/registry.h"
#include "fleet/unit/path-findings.h"

/* Never NULL. Borrowed until the next event. */
const PathFindings *registry_paths(const Registry *registry, const char *machine);

bool registry_text_has_paths(const RegistryUnit *unit);

/* Adds the paths of all units, wanted or not, to the empty list. -ENOMEM. */
int registry_needed_paths(const Registry *registry, StringList *paths);

/* Without findings, it removes the key. */
int registry_put_paths(Registry *registry, const char *machine, const PathFindings *findings, RegistryDone done,
                       void *userdata);
