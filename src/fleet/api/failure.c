#include "fleet/api/failure.h"

#include <errno.h>

#include "base/json-write.h"

FleetApiFailure fleet_api_failure_of_write(const StoreReply *reply, Buffer *room) {
        FleetApiFailure failure = {.status = 500};

        (void)buffer_printf(room, "cannot write to the store: %s", reply->error.text);
        failure.message = buffer_string(room) ?: "";
        if (reply->reason == STORE_REASON_WORKER)
                failure.cause = FLEET_CAUSE_WORKER;
        else if (reply->reason == STORE_REASON_TIMEOUT || reply->r == -ETIMEDOUT)
                failure.cause = FLEET_CAUSE_STORE_TIMEOUT;
        failure.detail = failure.cause ? reply->cause : NULL;
        return failure;
}

int fleet_api_failure_write(const FleetApiFailure *failure, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_object(&json, "error");
        json_field_u64(&json, "code", failure->status);
        json_field_string(&json, "message", failure->message);
        if (failure->cause)
                json_field_string(&json, "cause", failure->cause);
        if (failure->detail)
                json_field_string(&json, "detail", failure->detail);
        json_end_object(&json);
        json_end_object(&json);
        return buffer_failed(to);
}
