/* Keeps the outcome of an HTTP call. Faering's daemons give the reason of a refusal as "error": {"message": …}. */
#include "net/json-request.h"

#include <errno.h>

#include "base/json.h"

static void on_done(HttpCall *call, int r, const Error *error) {
        JsonRequest *request = http_call_userdata(call);
        const Slice body = http_call_body(call);
        const char *message;

        *request = (JsonRequest){.done = true, .r = r, .error = *error, .status = http_call_status(call)};
        if (r < 0)
                return;
        request->json = json_loadb(body.data ?: "", body.length, 0, NULL);
        if (request->status < 400)
                return;
        message = json_text(json_object_get(request->json, "error"), "message");
        request->r = *message ? error_set(&request->error, -EREMOTEIO, "%s", message)
                              : error_set(&request->error, -EREMOTEIO, "HTTP status %u", request->status);
}

void json_request_begin(JsonRequest *request, HttpClient *http, const HttpCallSpec *spec) {
        static const HttpCallOps ops = {.done = on_done};
        int r;

        *request = (JsonRequest){0};
        r = http_client_call(http, spec, &ops, request, &request->call);
        if (r >= 0)
                return;
        request->done = true;
        request->r = error_set_errno(&request->error, r, "cannot send the request");
}

int json_request_await(const JsonRequest *request, uv_loop_t *loop) {
        while (request->call)
                (void)uv_run(loop, UV_RUN_ONCE);
        return request->r;
}

void json_request_deinit(JsonRequest *request) {
        if (request->call)
                http_call_cancel(request->call);
        json_decref(request->json);
        *request = (JsonRequest){0};
}
