/* Ends the calls that wait for an action. */
#include "containers/engine/call.h"

void container_tell_calls(List *calls, int r, const Error *error) {
        static const Error none = ERROR_NONE;

        /* a call may add others, or take others away with it */
        while (!list_is_empty(calls)) {
                EngineCall *call = container_of(calls->next, EngineCall, link);

                list_unlink(&call->link);
                call->done(call, r, error ? error : &none);
        }
}
