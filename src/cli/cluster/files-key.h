#pragma once
/* The key of the sealed files, around a command that gives the cluster a new CA. */
#include "base/error.h"

/* Before: the store has the key sealed for the CA of now, so this machine's disk must have it before that is gone. fleet
 * sees to that as well, but it may not be running. */
void files_key_keep(void);

/* After: seals all with a new key, if the CA is new and the cluster has sealed files. */
int files_key_replace(Error *error);
