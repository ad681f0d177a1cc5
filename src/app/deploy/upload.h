#pragma once
/* Sends files that are too large for a bundle to a service's machine, into a volume from which seed.c takes them. */
#include "app/deploy/app.h"
#include "app/draft/owners.h"
#include "client/docker/client.h"

/*
 * Gives an entry of "uploads" three names for that volume. "byContent" changes when the files do, "byModes" also when their
 * modes differ by more than a umask, and "byRights" with any owner or mode. The caller sets "incoming" to one of them, or to
 * the name in the running version, and then "isRunning". "chosen" is a digest of the owners other than `checkout`, or "".
 */
int app_name_upload(const char *app, json_t *upload, Owner checkout, Error *error);

/* Sends those uploads of a service whose volumes are not in the array `sent`, and adds them. 0 or UI_FAILED. */
int app_upload(App *app, const char *machine, const Service *service, const json_t *work, json_t *sent);
