/* links: what is wrong with the networks of a machine's containers, after its engine has restored what it can; ?machine=ID. */
#include <errno.h>
#include <sys/socket.h>

#include "base/json.h"
#include "containers/shim/engine-files.h"
#include "fleet/agent/local/local-containers.h"
#include "fleet/api/handlers.h"

#define ANSWER_TIME (2 * USEC_PER_SEC) /* less than "faering status" waits for a machine */

/* One request. An engine that refuses the connection gets the same time as one that hangs, since it may be restarting. */
typedef struct Inquiry {
        HttpRequest *request;
        HttpCall *call;
        uv_timer_t timer;
} Inquiry;

static void on_closed(uv_handle_t *handle) {
        free(handle->data);
}

static void inquiry_close(Inquiry *inquiry) {
        if (inquiry->call)
                http_call_cancel(inquiry->call);
        uv_close((uv_handle_t *)&inquiry->timer, on_closed);
}

static void respond(HttpRequest *request, const char *json) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        (void)buffer_append_string(&body, json);
        fleet_respond_json(request, &body);
}

static void finish(Inquiry *inquiry, const char *json) {
        http_request_set_gone(inquiry->request, NULL, false);
        respond(inquiry->request, json);
        inquiry_close(inquiry);
}

static void on_gone(HttpRequest *request) {
        inquiry_close(http_request_data(request));
}

static void on_late(uv_timer_t *timer) {
        finish(timer->data, "{\"silent\":true}");
}

/* An engine of release 0.3.0 answers 404, until it is restarted. */
static void on_answer(HttpCall *call, int r, _unused_ const Error *error) {
        Inquiry *inquiry = http_call_userdata(call);

        inquiry->call = NULL;
        if (r >= 0)
                finish(inquiry, http_call_status(call) == 200 ? http_call_body(call).data ?: "{}" : "{}");
}

static int is_running(_unused_ void *userdata, _unused_ const char *id, int folder, _unused_ json_t *record) {
        return engine_files_is_running(folder);
}

void fleet_links_handle(FleetApi *api, HttpRequest *request, _unused_ const char *path) {
        static const HttpCallOps ops = {.done = on_answer};
        static const Url engine = {.scheme = URL_UNIX, .host = OWN_SOCKET};
        const HttpCallSpec spec = {.url = &engine, .target = "/faering/links"};
        Inquiry *inquiry;

        if (fleet_relay_if_named(api, request, "the state of the links is"))
                return;
        if (engine_files_walk(is_running, NULL) <= 0) { /* the question would start an engine that was stopped */
                respond(request, "{}");
                return;
        }
        inquiry = calloc(1, sizeof(*inquiry));
        if (!inquiry || http_client_call(api->http, &spec, &ops, inquiry, &inquiry->call) < 0) {
                free(inquiry);
                fleet_fail(request, 500, "out of memory");
                return;
        }
        inquiry->request = request;
        inquiry->timer.data = inquiry;
        (void)uv_timer_init(http_request_loop(request), &inquiry->timer);
        (void)uv_timer_start(&inquiry->timer, on_late, ANSWER_TIME / USEC_PER_MSEC, 0);
        http_request_set_data(request, inquiry);
        http_request_set_gone(request, on_gone, false);
}
