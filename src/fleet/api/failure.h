#pragma once
/* The body of the API's errors: {"error":{"code":N,"message":…}}, and where callers tell them apart, a cause. */
#include "base/buffer.h"
#include "base/fleet-causes.h"
#include "store/client/storeclient.h"

typedef struct FleetApiFailure {
        unsigned status;
        const char *message;
        const char *cause, *detail; /* may be NULL */
} FleetApiFailure;

/* The message is fleet 1.0's. */
#define FLEET_API_FAILURE_NO_STORE                                                                                     \
        ((FleetApiFailure){.status = 503,                                                                              \
                           .message = "fleet server unable to communicate with etcd",                                  \
                           .cause = FLEET_CAUSE_NO_STORE})

/* For a write that has failed. The result borrows from `reply` and from `room`. */
FleetApiFailure fleet_api_failure_of_write(const StoreReply *reply, Buffer *room);

int fleet_api_failure_write(const FleetApiFailure *failure, Buffer *to);
