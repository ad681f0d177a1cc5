#pragma once
/* The API's part of mirrored volumes (docs/formats/mirrors.md). */
#include "base/json-write.h"
#include "fleet/registry/copies.h"

/* Writes the member "mirror" of a volume, if it has one or is to have one. -ENOMEM. */
int fleet_write_mirror(JsonWriter *json, const Registry *registry, const Picture *picture, const CopyGroup *group,
                       const char *volume);

/* Writes the member "mirror" of the usage, unless the disk does not answer. */
void fleet_write_offer(JsonWriter *json, const Registry *registry, const char *machine, const char *volumes_dir);

/* Writes the member "loneMirrors" of a machine, if it is the home of any that no partner could take over now. */
void fleet_write_lone_mirrors(JsonWriter *json, const Registry *registry, const char *machine);
