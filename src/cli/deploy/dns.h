#pragma once
/* "x-faering: dns:" of a Compose file, which does what "faering entrance dns" does. Functions return 0 or the exit code. */
#include "app/compose/compose.h"
#include "cli/deploy/variables.h"
#include "cli/fleet-group.h"

/* Reads the key and its files into an object of settings by domain, which the caller releases. It asks no cluster. */
int deploy_dns_read(const Ui *ui, const ComposeProject *project, DeployVariables *variables, json_t **ret);

/* Prints the plan's lines, and removes the domains that the cluster already has in this form. */
int deploy_dns_plan(FleetGroup *group, json_t *domains, bool *has_changes);

int deploy_dns_apply(FleetGroup *group, json_t *domains, bool yes);
