#pragma once
/*
 * The FleetLock protocol, by which Zincati and others ask for the reboot lock. It has no credentials, so the ID in a
 * request proves nothing: the holder is always the machine that this runs on.
 */
#include "host/update/rules/system.h"

typedef struct FleetlockRequest {
        Slice method, path, body;
        Slice protocol, origin; /* the fields fleet-lock-protocol and Origin; empty: absent */
} FleetlockRequest;

typedef struct FleetlockAnswer {
        unsigned status;
        const char *kind; /* of the error; NULL: success */
        Error text;
} FleetlockAnswer;

void fleetlock_handle(System *system, const FleetlockRequest *request, FleetlockAnswer *ret);
