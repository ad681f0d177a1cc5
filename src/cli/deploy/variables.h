#pragma once
/*
 * Reads a project with its variables. Those of --env count first, then the shell's, then the cluster's, and then .env.
 * Functions return 0 or the exit code.
 */
#include "app/deploy/app.h"
#include "app/deploy/project.h"
#include "app/deploy/variables.h"
#include "cli/fleet-group.h"

/* Zeroed is empty. */
typedef struct DeployVariables {
        StringList given; /* NAME=VALUE */
        AppVariables stored;
        StringList waiting; /* the services whose env_file is drafted without the stored ones */
        StringList for_dns; /* the names that "x-faering: dns:" takes from .env */
} DeployVariables;

void deploy_variables_deinit(DeployVariables *variables);

/* project_read() with those. Without `asks_cluster`, the stored ones and the pinned editions are left out. */
int deploy_read_project(FleetGroup *group, bool asks_cluster, DeployVariables *variables, ComposeRequest *request,
                        Project *project);

/* Asks whether the stored ones are others by now. Then the project must be read again. */
int deploy_variables_look_again(DeployVariables *variables, const App *app, bool *ret_have_changed);

/* Before the project is read again. */
void deploy_variables_forget(DeployVariables *variables);

/*
 * Release 0.4.0 kept the stored variables out of env_file, and an upgrade must restart nothing. So the first function has
 * the next drafts do the same for the services that still run that way. The second ends that for those whose finished unit
 * has changed all the same, and then sets *redrafts. `only` has the services that the deploy concerns, or is empty for all.
 */
int deploy_variables_hold(DeployVariables *variables, const App *app, Project *project);
int deploy_variables_release(DeployVariables *variables, const App *app, Project *project, const StringList *only,
                             bool *redrafts);

/* variables-plan.c: prints the plan's lines about the stored variables. */
int deploy_variables_describe(const DeployVariables *variables, App *app, const Project *project);

/* `key` may be NULL. A preview never reads what is stored under its own name, which may be another application's. */
int deploy_load_stored(FleetClient *fleet, const DeployKey *key, const char *name, AppVariables *stored, Error *error);
