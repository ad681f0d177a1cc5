#pragma once
/* The key machines/ID/disk-full, which a machine's agent keeps while a disk is nearly full. Its value is a sentence. */
#include "fleet/registry/registry.h"

/* Why the machine takes no new units, borrowed until the next event. NULL: it has room. */
const char *registry_disk_full(const Registry *registry, const char *machine);

/* `why` NULL removes the key. -ENOMEM. */
int registry_set_disk_full(Registry *registry, const char *machine, const char *why, RegistryDone done, void *userdata);
