#pragma once
/*
 * Certificates of machines do not expire, so a worker that was removed still has one that is good. The store knows who belongs to the cluster: a worker's
 * request waits until it has said so. So does a change that a client asks for, since the file of revoked keys follows the store a moment later.
 */
#include "net/http-server.h"
#include "store/client/storeclient.h"

typedef struct WorkerCheck {
        StoreClient *client; /* borrowed */
        void (*pass)(void *userdata, HttpRequest *request);
        void (*refuse)(HttpRequest *request, unsigned status, const char *why);
        void *userdata;
} WorkerCheck;

/* Passes the request on, now or later, or refuses it. */
void worker_check_handle(const WorkerCheck *check, HttpRequest *request);
