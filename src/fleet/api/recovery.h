#pragma once
/* The API's part of recovery by itself. docs/formats/recovery.md has the fields. */
#include "base/json-write.h"
#include "fleet/recovery/cost.h"

/* Writes the members "recovery" and "recovered" of a volume of the group, if it has them. -ENOMEM. */
int fleet_write_recovery(JsonWriter *json, const Registry *registry, const Picture *picture, const CopyGroup *group,
                         const char *name);

/* Writes the member "jobs": when each job of the volume's application has finished. */
void fleet_write_jobs(JsonWriter *json, const Registry *registry, const Picture *picture, const char *volume);

/* Writes the member "applications" of a loss, if it hits any. Changes the forecast as costs_find() does. -ENOMEM. */
int fleet_write_costs(JsonWriter *json, const Loss *loss, Forecast *forecast);

/* Whether the cluster can take a unit with RecoverAfter=. -EINVAL with the reason. */
int fleet_admit_guarded(const Registry *registry, const char *unit, Error *error);
