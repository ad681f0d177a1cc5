#pragma once
/* Who else is in an application's networks, and whether by a bridge or by the cluster network. See AppKnown. */
#include "app/deploy/app.h"

/* Sets the application's `on_bridge`, `off_bridge` and `foreign_names` from the versions of the other applications, which `heads` has. 0 or UI_FAILED. */
int neighbours_read(App *app, const Heads *heads);

/* Adds the project's own services that stay as they are, and the bridges that a person has made. 0 or UI_FAILED. */
int neighbours_add_project(App *app, const ComposeProject *project);

/* Warns of each external network that the version is the first to join, since its name may be mistyped. */
void neighbours_warn_of_new(const App *app, const ComposeProject *project, const Version *version);

/* Prints the plan's lines about the version's bridges, and warns of neighbours that it would not reach, or that have its names. */
void neighbours_describe(const App *app, const Version *version);
