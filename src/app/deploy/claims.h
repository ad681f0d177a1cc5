#pragma once
/* Holds the names of a project's volumes and networks against those of the other applications. */
#include "app/deploy/app.h"
#include "app/deploy/project.h"

/*
 * A volume whose name another application has gets another one. An external network takes the settings of the application
 * that defines it, and an external volume must exist. The project is drafted again if any of this changes it. 0 or UI_FAILED.
 */
int app_settle_claims(App *app, Project *project);

/* Notes in the head that the application's volume `name` is called "APP.volume.KEY" in the cluster. -ENOMEM. */
int app_rename_volume(App *app, const char *name);
