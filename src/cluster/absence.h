#pragma once
/* Tells a computer that has no cluster, such as a laptop, from a machine whose daemons are only down. */
#include <stdbool.h>

#include "base/error.h"
#include "cluster/rules/no-cluster.h"

/* Whether this computer has neither the files nor the daemons of a cluster. It works for any user. */
bool cluster_is_absent(void);

/* If so, -ENOENT with `error`, which says what to do. */
int cluster_check_present(Error *error);
