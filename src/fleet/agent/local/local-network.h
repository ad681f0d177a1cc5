#pragma once
/* The seam of fleet/network/host.h on this machine. */
#include "fleet/network/host.h"
#include "net/http-client.h"

typedef struct LocalNetwork {
        NetworkHost base;
        const char *state_dir;
        HttpClient *http;
        NetworkApplied applied;
        void *userdata;
} LocalNetwork;

/* Borrows both. Nothing is called back after `http` is closed. */
void local_network_init(LocalNetwork *network, const char *state_dir, HttpClient *http);

/* Asks this machine's container engine at /faering/network: GET, or PUT with a `document`. -ENOMEM. */
int local_network_call(HttpClient *http, Slice document, const HttpCallOps *ops, void *userdata, HttpCall **ret_call);

/* The engine's answer, which is the caller's. NULL with `error` unless it is a good one. The arguments are those of `done`. */
struct json_t *local_network_answer(HttpCall *call, int r, const Error *failure, Error *error);
