#pragma once
/* A request whose answer is JSON, and that runs beside others: its caller begins all of them, and then waits for each. */
#include <jansson.h>

#include "net/http-client.h"

/* It must stay in its place until it is done or deinitialized. */
typedef struct JsonRequest {
        HttpCall *call; /* NULL: it is over, or has not begun */
        bool done;
        int r;           /* -EREMOTEIO: the status is 400 or more. Any other negative errno: nobody has answered */
        Error error;     /* says why, in the server's words if it has any */
        unsigned status; /* of the answer */
        json_t *json;    /* owned; NULL: the body is not JSON */
} JsonRequest;

/* A request that cannot be sent is done at once. */
void json_request_begin(JsonRequest *request, HttpClient *http, const HttpCallSpec *spec);

/* Runs the loop until the request is over. Returns request->r. */
int json_request_await(const JsonRequest *request, uv_loop_t *loop);

/* Cancels a request that is not over. */
void json_request_deinit(JsonRequest *request);
#define _cleanup_json_request_ _cleanup_(json_request_deinit)
