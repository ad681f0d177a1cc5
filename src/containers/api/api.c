/* What the handlers share: answers, parameters, bodies, filters. */
#include <errno.h>
#include <stdio.h>

#include "base/time-text.h"
#include "containers/api/handlers.h"

#define COMMON                                                                                                         \
        "Api-Version: " API_VERSION                                                                                    \
        "\r\nDocker-Experimental: false\r\nOstype: linux\r\nServer: Docker/" API_DOCKER_VERSION " (linux)\r\n"

const HttpServerLimits containers_api_limits = {
        .head_bytes = 64 * 1024,
        .connections = 16384,
        .queues_connections = true,
        .pipelined_bytes = 64 * 1024,
        .output_bytes = 16 * 1024 * 1024,
        .output_total = (size_t)512 * 1024 * 1024,
        .body_total = (size_t)512 * 1024 * 1024,
        .head_timeout = 10 * USEC_PER_SEC,
        .body_timeout = 60 * USEC_PER_SEC,
        .idle_timeout = 300 * USEC_PER_SEC,
        .handshake_timeout = 10 * USEC_PER_SEC,
        .handshakes = 100,
        .handshake_steps = 4,
};

/* ---- answers ---- */

void api_respond_json(HttpRequest *request, unsigned status, Buffer *text) {
        if (buffer_append_byte(text, '\n') < 0)
                http_respond(request, 500, COMMON API_JSON, slice_from("{\"message\":\"out of memory\"}\n"));
        else
                http_respond(request, status, COMMON API_JSON, buffer_slice(text));
}

void api_respond_empty(HttpRequest *request, unsigned status) {
        http_respond(request, status, COMMON, (Slice){"", 0});
}

void api_begin_stream(ContainersApi *api, HttpRequest *request, uv_timer_t *timer, void (*gone)(HttpRequest *request),
                      void *data) {
        (void)uv_timer_init(api->engine->loop, timer);
        timer->data = data;
        http_request_set_data(request, data);
        http_request_set_gone(request, gone, true);
        http_respond_begin(request, 200, API_JSON, UINT64_MAX);
}

void api_fail(HttpRequest *request, unsigned status, const char *message) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        json_field_string(&json, "message", message);
        json_end_object(&json);
        api_respond_json(request, status, &text);
}

static unsigned status_of(int r) {
        switch (r) {
        case -ENOENT:
        case -ENODEV:
                return 404;
        case -EPERM:
                return 403;
        case -EINVAL:
        case -EACCES:
        case -ENOTUNIQ:
        case -EBADMSG:
                return 400;
        case -EEXIST:
        case -EBUSY:
        case -ENOTCONN:
        case -ECANCELED:
                return 409;
        case -EOPNOTSUPP:
                return 501;
        default:
                return 500;
        }
}

void api_fail_errno(HttpRequest *request, int r, const Error *error) {
        api_fail(request, status_of(r), error && error->text[0] ? error->text : strerror(-r));
}

/* ---- requests ---- */

char *api_query(HttpRequest *request, const char *name) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        return url_query_get(http_request_query(request), name, &value) > 0 ? buffer_steal_string(&value, NULL) : NULL;
}

/* Docker takes all for true but these. */
bool api_query_bool(HttpRequest *request, const char *name, bool value_default) {
        static const char *const falses[] = {"", "0", "no", "false", "none", "False", "FALSE"};
        _cleanup_free_ char *value = api_query(request, name);

        if (!value)
                return value_default;
        for (size_t i = 0; i < ARRAY_SIZE(falses); i++)
                if (str_equals(value, falses[i]))
                        return false;
        return true;
}

int api_query_number(HttpRequest *request, const char *name, int64_t *ret) {
        _cleanup_free_ char *value = api_query(request, name);
        bool negative = value && value[0] == '-';
        char message[160];
        uint64_t number;

        if (!value || !value[0])
                return 0;
        if (str_parse_u64(slice_from(value + negative), INT32_MAX, &number) < 0) {
                (void)snprintf(message, sizeof(message), "the parameter %s is not a number: %.64s", name, value);
                api_fail(request, 400, message);
                return -EINVAL;
        }
        *ret = negative ? -(int64_t)number : (int64_t)number;
        return 0;
}

int api_query_list(HttpRequest *request, const char *name, StringList *ret) {
        return filters_query_list(http_request_query(request), name, ret);
}

json_t *api_body(HttpRequest *request) {
        Slice body = http_request_body(request);
        json_error_t problem;
        json_t *json = body.length > 0 ? json_loadb(body.data, body.length, 0, &problem) : json_object();
        char message[256];

        if (json)
                return json;
        (void)snprintf(message, sizeof(message), "invalid JSON: %.120s in line %d, column %d", problem.text,
                       problem.line, problem.column);
        api_fail(request, 400,
                 json_error_code(&problem) == json_error_premature_end_of_input ? "invalid JSON: unexpected EOF"
                                                                                : message);
        return NULL;
}

Container *api_container(ContainersApi *api, HttpRequest *request, const char *name) {
        Error error = ERROR_NONE;
        Container *container;
        int r = engine_find(api->engine, name, &container, &error);

        if (r < 0) {
                api_fail_errno(request, r, &error);
                return NULL;
        }
        return container;
}

typedef struct ApiCall {
        EngineCall call;
        HttpRequest *request;
        unsigned status;
        Buffer body;
} ApiCall;

static ApiCall *api_call_free(ApiCall *one) {
        buffer_deinit(&one->body);
        free(one);
        return NULL;
}

CLEANUP_DEFINE(ApiCall, api_call_free)

static void on_call_done(EngineCall *call, int r, const Error *error) {
        _cleanup_(api_call_freep) ApiCall *one = container_of(call, ApiCall, call);
        HttpRequest *request = one->request;

        http_request_set_gone(request, NULL, false);
        if (r == -EALREADY)
                api_respond_empty(request, 304);
        else if (r == -ENOENT)
                api_fail(request, 400, error->text); /* a command that is not there, not a container */
        else if (r < 0)
                api_fail_errno(request, r, error);
        else if (buffer_length(&one->body) > 0 || buffer_failed(&one->body))
                api_respond_json(request, one->status, &one->body);
        else
                api_respond_empty(request, one->status);
}

/* What was asked for goes on; nobody hears of it. */
static void on_call_gone(HttpRequest *request) {
        ApiCall *one = http_request_data(request);

        list_unlink(&one->call.link);
        api_call_free(one);
}

EngineCall *api_call(HttpRequest *request, unsigned status) {
        ApiCall *one = calloc(1, sizeof(*one));

        if (!one) {
                api_fail(request, 500, "out of memory");
                return NULL;
        }
        *one = (ApiCall){.call = {.done = on_call_done}, .request = request, .status = status};
        list_init(&one->call.link);
        http_request_set_data(request, one);
        http_request_set_gone(request, on_call_gone, false);
        return &one->call;
}

EngineCall *api_call_with_body(HttpRequest *request, unsigned status, Buffer *body) {
        EngineCall *call = api_call(request, status);

        if (call) {
                container_of(call, ApiCall, call)->body = *body;
                *body = BUFFER_INIT;
        }
        return call;
}

void api_format_time(WallUsec at, char text[static 40]) {
        if (at == 0) {
                (void)snprintf(text, 40, "0001-01-01T00:00:00Z");
                return;
        }
        (void)snprintf(text, 40, "%.21s.%06lld000Z", time_text_utc(at / (WallUsec)USEC_PER_SEC, "%FT%T").text, (long long)(at % (WallUsec)USEC_PER_SEC));
}

void api_write_json(JsonWriter *json, const char *key, const json_t *value) {
        _cleanup_free_ char *text = value ? json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;

        json_key(json, key);
        json_write_raw(json, slice_from(text ?: "null"));
}

int api_filters(HttpRequest *request, const char *const *known, json_t **ret) {
        _cleanup_free_ char *text = api_query(request, "filters");
        Error error = ERROR_NONE;
        int r = filters_parse(text, known, ret, &error);

        if (r >= 0)
                return 0;
        json_decref(*ret);
        *ret = NULL;
        api_fail_errno(request, r, &error);
        return r;
}

unsigned api_minor_version(HttpRequest *request) {
        Slice path = http_request_path(request);
        unsigned minor = 0;

        for (size_t i = 4; i < path.length && path.data[i] >= '0' && path.data[i] <= '9' && minor < 1000; i++)
                minor = 10 * minor + (unsigned)(path.data[i] - '0');
        return path.length > 4 && strncmp(path.data, "/v1.", 4) == 0 ? minor : API_MINOR_VERSION;
}
