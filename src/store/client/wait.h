#pragma once
/* One request to a StoreClient that its caller waits for, while the loop goes on with all else that is under way. */
#include <uv.h>

#include "store/client/storeclient.h"

#define _cleanup_store_reply_ _cleanup_(store_reply_deinit)

/* Returns ret->r. *ret is written in every case, and is the caller's. Not within a callback of the same loop. */
int storeclient_wait(uv_loop_t *loop, StoreClient *client, const StoreRequest *request, StoreReply *ret);
