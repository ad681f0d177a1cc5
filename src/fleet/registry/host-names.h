#pragma once
/*
 * The host names of instances that are older than the names of fleet/unit/host-name.h: docs/formats/fleet-applications.md.
 *
 *     host-names/NAME              by the engine. It stays when its unit goes, since the unit's data does
 */
#include "fleet/registry/registry.h"
#include "fleet/unit/host-name.h"

/* The name that the unit's container must have. */
InstanceHost registry_host_name(const Registry *registry, const char *unit);

/* As the writes of registry.h. -EEXIST: a later release has written the record, which is left alone. */
int registry_put_host_name(Registry *registry, const char *unit, InstanceHost host, RegistryDone done, void *userdata);
