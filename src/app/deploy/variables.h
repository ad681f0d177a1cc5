#pragma once
/*
 * The variables that the cluster keeps sealed for an application's deploys (docs/formats/deploy-keys.md). Functions return a
 * negative errno or a code of client/fleet, with `error`.
 */
#include "client/fleet/client.h"

/* Zeroed is empty. */
typedef struct AppVariables {
        json_t *values; /* name → text; may be NULL */
        json_int_t serial;
        bool reach_env_file; /* one was set after 0.4.0, so no service goes on without them in its env_file */
} AppVariables;

void app_variables_deinit(AppVariables *variables);
#define _cleanup_app_variables_ _cleanup_(app_variables_deinit)

/* Fills the zeroed `variables`. An application that does not exist can have some, too. */
int app_variables_load(FleetClient *fleet, const char *application, AppVariables *variables, Error *error);

/* Replaces those that were loaded. The caller holds the application's lock. */
int app_variables_store(FleetClient *fleet, const char *application, const AppVariables *variables, Error *error);
