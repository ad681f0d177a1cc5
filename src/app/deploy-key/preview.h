#pragma once
/*
 * Turns a project that was written for production into that of a preview. It only makes the usual file work, and guards
 * nothing: check.h judges the result like any other push. Pure.
 */
#include "app/compose/compose.h"
#include "app/model/deploy-key.h"

/* Changes the model before its first draft. Each thing that is left out or replaced gets a warning with its line. -ENOMEM. */
int preview_adapt(ComposeProject *project, const DeployBounds *bounds);
