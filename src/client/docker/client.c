/* Sends requests to a container engine, and reports its refusals in the words of the docker command. */
#include "client/docker/client.h"

#include <errno.h>

#include "base/unit-clients.h"

enum { ANSWER_MAX = 1 << 30 }; /* the list of all containers that an engine can have */

bool docker_in_unit(void) {
        /* the second is there for what stops a unit: with the engine that went before, nothing is left to wait for */
        return getenv("INVOCATION_ID") && !getenv("SERVICE_RESULT") && !isatty(STDIN_FILENO);
}

static void on_pause_closed(uv_handle_t *timer) {
        *(bool *)timer->data = true;
}

static void on_pause_over(uv_timer_t *timer) {
        uv_close((uv_handle_t *)timer, on_pause_closed);
}

void docker_pause(DockerClient *client, unsigned milliseconds) {
        uv_timer_t timer;
        bool over = false;

        (void)uv_timer_init(&client->loop, &timer);
        timer.data = &over;
        (void)uv_timer_start(&timer, on_pause_over, milliseconds, 0);
        while (!over)
                (void)uv_run(&client->loop, UV_RUN_ONCE);
}

int docker_ask(DockerClient *client, const char *method, const char *target, json_t *body, JsonAnswer *ret,
               Error *error) {
        _cleanup_free_ char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
        const HttpCallSpec spec = {
                .url = &client->endpoint,
                .method = method,
                .target = target,
                .body_limit = ANSWER_MAX,
                .headers = body ? "Content-Type: application/json\r\n" : NULL,
                .body = text                         ? slice_from(text)
                        : str_equals(method, "POST") ? slice_from("")
                                                     : (Slice){NULL, 0},
        };

        for (;;) {
                int r = json_call(&client->loop, client->http, &spec, ret, error);

                /* nobody has heard the request: it can be sent again */
                if ((r != -ECONNREFUSED && r != -ENOENT) || !docker_in_unit())
                        return r;
                if (!client->waited)
                        ui_complain(client->ui, UNIT_CLIENT_WAITS);
                client->waited = true;
                docker_pause(client, DOCKER_PAUSE_MSEC);
        }
}

int docker_complain(const DockerClient *client, const JsonAnswer *answer) {
        const char *message = json_text(answer->json, "message");

        ui_complain(client->ui, "Error response from daemon: %s", *message ? message : answer->body ?: "");
        return UI_FAILED;
}

int docker_complain_unreachable(const DockerClient *client, const Error *error) {
        if (client->asks_again)
                return UI_FAILED;
        ui_complain(client->ui,
                    "Cannot connect to the engine: %s. Is faering-containers running? --host selects another address",
                    error->text);
        return UI_FAILED;
}

int docker_request(DockerClient *client, const char *method, const char *target, json_t *body, JsonAnswer *ret) {
        Error error = ERROR_NONE;
        int code;

        if (docker_ask(client, method, target, body, ret, &error) < 0)
                return docker_complain_unreachable(client, &error);
        if (ret->status < 400)
                return 0;
        code = docker_complain(client, ret);
        json_answer_deinit(ret);
        return code;
}

char *docker_target(const char *kind, const char *name, const char *action) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "/%s/", kind);
        (void)url_encode(&target, URL_PATH, slice_from(name)); /* names of images have '/' */
        (void)buffer_append_string(&target, action);
        return buffer_failed(&target) ? NULL : buffer_steal_string(&target, NULL);
}

void docker_add_query(Buffer *target, const char *name, const char *value) {
        if (!value)
                return;
        (void)buffer_printf(target, "&%s=", name);
        (void)url_encode(target, URL_SEGMENT, slice_from(value));
}

int docker_ask_about(DockerClient *client, const char *method, const char *kind, const char *name, const char *action,
                     json_t *body, JsonAnswer *ret) {
        _cleanup_free_ char *target = docker_target(kind, name, action);
        Error error = ERROR_NONE;

        json_answer_deinit(ret);
        if (!target || docker_ask(client, method, target, body, ret, &error) < 0)
                return docker_complain_unreachable(client, &error);
        return ret->status < 400 || ret->status == 404 || ret->status == 409 ? 0 : docker_complain(client, ret);
}

int docker_client_init(DockerClient *client, const Ui *ui) {
        *client = (DockerClient){.ui = ui};
        return uv_loop_init(&client->loop);
}

void docker_client_deinit(DockerClient *client) {
        if (client->http)
                http_client_close(client->http);
        (void)uv_run(&client->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&client->loop);
        tls_files_deinit(&client->tls);
        free(client->endpoint_text);
}
