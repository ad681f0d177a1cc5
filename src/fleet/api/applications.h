#pragma once
/*
 * Keeps the records of "faering deploy" in the store, for a client that can reach only this API. The daemon does not
 * look into them, and does not mirror them. docs/formats/applications.md has the routes.
 */
#include "fleet/api/api.h"

void fleet_applications_handle(FleetApi *api, HttpRequest *request, const char *name);
void fleet_application_versions_handle(FleetApi *api, HttpRequest *request, const char *name);
void fleet_application_locks_handle(FleetApi *api, HttpRequest *request, const char *name);
void fleet_deploy_keys_handle(FleetApi *api, HttpRequest *request, const char *name);
void fleet_preview_keys_handle(FleetApi *api, HttpRequest *request, const char *name);

/* Lists the applications that have keys of their own in the store, or deletes all keys of one. */
void fleet_application_keys_handle(FleetApi *api, HttpRequest *request, const char *name);

/* Lists the machines whose engines serve their images to the others. */
void fleet_image_servers_handle(FleetApi *api, HttpRequest *request, const char *name);

/* Lists what those engines say about the images that no registry has. */
void fleet_image_holders_handle(FleetApi *api, HttpRequest *request, const char *name);

/* The records of docs/formats/drills.md. */
void fleet_drills_handle(FleetApi *api, HttpRequest *request, const char *name);
