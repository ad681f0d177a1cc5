#pragma once
/* This machine's store, for commands that need more of it than cluster/rules/system.h has. */
#include "store/client/store-link.h"

/* Opens it where it lets the cluster be changed. */
int this_machine_store(StoreLink *ret, Error *error);
