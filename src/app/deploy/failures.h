#pragma once
/*
 * The last failed deploys of an application (docs/formats/applications.md). Their output may have secrets, so they are
 * sealed. Functions return a negative errno or a code of client/fleet, with `error`.
 */
#include "app/model/commit.h"
#include "client/fleet/client.h"

enum { FAILURES_KEPT = 10 };

/* All is borrowed. */
typedef struct Failure {
        WallUsec time;
        const char *by, *verb;
        unsigned version; /* that it has tried; 0: it has not come so far */
        Commit commit;
        const char *output;
} Failure;

/* Stores it, and removes the oldest ones. It needs no lock. */
int app_failures_add(FleetClient *fleet, const char *application, const Failure *failure, Error *error);

/* An array of their records, the oldest first, which the caller releases. */
int app_failures_load(FleetClient *fleet, const char *application, json_t **ret, Error *error);

int app_failures_remove(FleetClient *fleet, const char *application, Error *error);
