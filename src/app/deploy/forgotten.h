#pragma once
/*
 * A restore forgets the applications that are younger than its backup, but their volumes stay on the machines. A new
 * volume of such a name would take their data.
 */
#include "app/deploy/app.h"

/*
 * Asks the machines that are on for volumes named "APP.…" that the cluster knows neither by name nor by their application.
 * *ret gets a list of objects with "name", "application" and "machine", which the caller owns. Only those of app->name
 * count, unless that is NULL. `all` is fleet's answer about volumes. Returns 0, or UI_FAILED after it has said why.
 */
int forgotten_find(const App *app, json_t *all, json_t **ret);

/* Fails if app->name has such volumes. It names them, and the command that deletes them. `outcome` is a sentence. */
int forgotten_refuse(const App *app, const char *outcome);
