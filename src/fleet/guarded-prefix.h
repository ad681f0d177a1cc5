#pragma once
/* Tells the store that another prefix than the usual one is fleet's, so that it guards those keys, too (docs/formats/store-guard.md). */
#include "store/client/storeclient.h"

/* Does nothing for the usual prefix. What comes of it is not waited for: etcd, and a store that guards nothing, have no use for it. */
void guarded_prefix_tell(StoreClient *client, const char *prefix);
