#include "cluster/http-link.h"

#include <errno.h>

#include "base/json.h"

#define CONNECT_TIMEOUT (3 * USEC_PER_SEC)
#define ANSWER_TIMEOUT (10 * USEC_PER_SEC) /* a change may have to wait for an election */

int http_link_open(HttpLink *link, const char *url, TlsContext *tls, Error *error) {
        const HttpClientConfig config = {.tls = tls, .server_name = link->server_name};
        int r = url_parse(url, 2379, &link->url, error);

        if (r < 0)
                return r;
        r = uv_loop_init(&link->loop);
        if (r < 0)
                return error_set_errno(error, r, "cannot connect to it");
        link->http = http_client_new(&link->loop, &config);
        if (link->http)
                return 0;
        (void)uv_loop_close(&link->loop);
        return error_set_errno(error, -ENOMEM, "cannot connect to it");
}

void http_link_close(HttpLink *link) {
        if (!link->http)
                return;
        http_client_close(link->http);
        (void)uv_run(&link->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&link->loop);
        link->http = NULL;
}

int http_link_send(HttpLink *link, const char *method, const char *target, const char *body, HttpAnswer *ret,
                   Error *error) {
        const HttpCallSpec spec = {
                .url = &link->url,
                .method = method,
                .target = target,
                .headers = body ? "Content-Type: application/json\r\n" : NULL,
                .body = body ? slice_from(body) : (Slice){NULL, 0},
                .connect_timeout = CONNECT_TIMEOUT,
                .head_timeout = ANSWER_TIMEOUT,
                .idle_timeout = ANSWER_TIMEOUT,
        };

        return http_client_wait(&link->loop, link->http, &spec, ret, error);
}

int http_link_do(HttpLink *link, const char *method, const char *target, const char *body, json_t **ret_json,
                 Error *error) {
        _cleanup_http_answer_ HttpAnswer answer = {0};
        json_auto_t *json = NULL;
        int r = http_link_send(link, method, target, body, &answer, error);

        if (r < 0)
                return r;
        json = json_loadb(answer.body, answer.length, 0, NULL);
        if (answer.status < 200 || answer.status > 299) {
                const char *message = json_text(json_object_get(json, "error") ?: json, "message"); /* fleet nests it */

                return error_set(error, -EREMOTEIO, "%s", *message ? message : "refused without a reason");
        }
        if (ret_json)
                *ret_json = take_ptr(json);
        return 0;
}
