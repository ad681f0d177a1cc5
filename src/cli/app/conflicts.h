#pragma once
/* Warns of files in a relative folder that have changed both in the project and on the service's machine. */
#include "app/deploy/app.h"

/* Asks the container of that instance, unless the service has the same files as in `before`, which may be NULL. */
void app_name_conflicts(App *app, const Version *before, const Service *service, const Instance *instance);
