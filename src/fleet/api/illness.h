#pragma once
/* The member "illness" of a machine in the overview (docs/formats/illness.md). */
#include "base/json-write.h"
#include "fleet/registry/registry.h"

/* Writes nothing for a machine that is neither ill nor recovering. -ENOMEM. */
int fleet_write_illness(JsonWriter *json, const Registry *registry, const Picture *picture,
                        const RegistryMachine *machine);
