#pragma once
/* The routes and fields of copies and transfers. docs/formats/copies.md describes them. */
#include "fleet/api/handlers.h"
#include "fleet/registry/copies.h"

/* copies.c: the fields of one volume; and "loneCopies", those that have a volume which the cluster does not. -ENOMEM. */
int fleet_write_copies(JsonWriter *json, const Registry *registry, const Picture *picture, const char *name);
int fleet_write_lone_copies(JsonWriter *json, const Registry *registry);

/* transfers.c: an array of those with the volume that have not ended, or with NULL of all. -ENOMEM. */
int fleet_write_transfers(JsonWriter *json, const Registry *registry, const char *volume);
void fleet_transfers_handle(FleetApi *api, HttpRequest *request, const char *path);

/* copy-archive.c: export and import. */
void fleet_copy_archive_handle(FleetApi *api, HttpRequest *request, const char *path);

/* copy-intake.c: where another machine sends its data. */
void fleet_copy_intake_handle(FleetApi *api, HttpRequest *request, const char *path);
