#pragma once
/* How the engine reports the end of an action that takes time. */
#include "base/error.h"
#include "base/list.h"

/* Someone waits for an action to be done. The owner may unlink it before. */
typedef struct EngineCall EngineCall;
struct EngineCall {
        ListNode link;
        /* Unlinked already. r < 0 with the text in `error`. */
        void (*done)(EngineCall *call, int r, const Error *error);
};

/* Unlinks and ends each call of the list. `error` may be NULL. */
void container_tell_calls(List *calls, int r, const Error *error);
