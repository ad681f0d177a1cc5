#pragma once
/* "run --from FILE": makes the container of an application's instance as its container.json describes it. */
#include "cli/containers/containers.h"

/*
 * Provides the image, volumes, networks and files, and creates the container `name`, which ends with the instance's
 * number. A container of an earlier start is kept if nothing has changed. *ret_id is the caller's. 0 or the exit code.
 */
int instance_prepare(ContainersGroup *group, const char *name, const char *path, char **ret_id);
