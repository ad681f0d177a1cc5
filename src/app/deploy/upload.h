#pragma once
/* Sends files that are too large for a bundle to a service's machine, into a volume from which seed.c takes them. */
#include "app/deploy/app.h"
#include "client/docker/client.h"

/* Gives an entry of "uploads" two names for that volume. "byContent" changes when the files do, and "byRights" also when their
 * owners or modes do. The caller sets "incoming" to one of them. */
int app_name_upload(const char *app, json_t *upload, Error *error);

/* Sends those uploads of a service whose volumes are not in the array `sent`, and adds them. 0 or UI_FAILED. */
int app_upload(App *app, const char *machine, const Service *service, const json_t *work, json_t *sent);
