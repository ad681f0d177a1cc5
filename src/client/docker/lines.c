#include "client/docker/lines.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/human.h"
#include "base/json.h"

enum { READ_SIZE = 65536, QUEUE_MAX = 1 << 20, LINE_MAX_BYTES = 1 << 20 };
enum { LOOK_MSEC = 100 }; /* how late the loop's timers may be while the file is silent */

void lines_deinit(Lines *lines) {
        buffer_deinit(&lines->rest);
        free(lines->failure);
}

/* ---- what comes ---- */

static void show_progress(const Lines *lines, const json_t *line) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const json_t *detail = json_object_get(line, "progressDetail");
        json_int_t total = json_int(detail, "total");

        if (!lines->terminal)
                return;
        human_size((uint64_t)json_int(detail, "current"), &text);
        if (total > 0) {
                (void)buffer_append_byte(&text, '/');
                human_size((uint64_t)total, &text);
        }
        (void)fprintf(lines->out, "\r\033[K%s: %s %s", json_text(line, "id"), json_text(line, "status"),
                      buffer_string(&text) ?: "");
}

static void show_line(Lines *lines, const json_t *line) {
        const char *error = json_text(line, "error"), *stream = json_text(line, "stream"), *id = json_text(line, "id"),
                   *image = json_text(json_object_get(line, "aux"), "ID");

        (void)snprintf(lines->last_status, sizeof(lines->last_status), "%s", json_text(line, "status"));
        if (*error) {
                free(lines->failure);
                lines->failure = strdup(error);
                lines->code = (int)json_int(json_object_get(line, "errorDetail"), "code");
        } else if (*image) {
                (void)snprintf(lines->id, sizeof(lines->id), "%s", image);
        } else if (lines->quiet || json_object_get(line, "aux")) {
                return;
        } else if (lines->hides_id && str_starts_with(stream, "sha256:")) {
                (void)snprintf(lines->id, sizeof(lines->id), "%.*s", (int)strcspn(stream, "\n"), stream);
        } else if (*stream) {
                lines->hides_id = false;
                (void)fputs(stream, lines->out);
        } else if (json_object_get(line, "progressDetail")) {
                show_progress(lines, line);
        } else {
                (void)fprintf(lines->out, "%s%s%s%s\n", lines->terminal ? "\r\033[K" : "", id, *id ? ": " : "",
                              json_text(line, "status"));
        }
        (void)fflush(lines->out);
}

static void on_piece(HttpCall *call, Slice bytes) {
        Lines *lines = http_call_userdata(call);
        const char *end;

        (void)buffer_append(&lines->rest, bytes.data, bytes.length);
        while (http_call_status(call) == 200 && buffer_length(&lines->rest) > 0 &&
               (end = memchr(buffer_data(&lines->rest), '\n', buffer_length(&lines->rest)))) {
                size_t length = (size_t)(end - buffer_data(&lines->rest)) + 1;
                json_t *line = json_loadb(buffer_data(&lines->rest), length, 0, NULL);

                if (line)
                        show_line(lines, line);
                json_decref(line);
                buffer_consume(&lines->rest, length);
        }
}

static void on_done(HttpCall *call, int r, const Error *error) {
        Lines *lines = http_call_userdata(call);

        lines->call = NULL;
        lines->done = true;
        lines->r = r;
        lines->error = *error;
        lines->status = http_call_status(call);
}

static int result(Lines *lines) {
        if (lines->r < 0)
                return docker_complain_unreachable(lines->client, &lines->error);
        if (lines->status >= 400) {
                _cleanup_json_answer_ JsonAnswer answer = {
                        .status = lines->status, .json = json_loads(buffer_string(&lines->rest) ?: "", 0, NULL)};

                return docker_complain(lines->client, &answer);
        }
        if (lines->failure) {
                ui_complain(lines->client->ui, "%s", lines->failure);
                return lines->code ? lines->code : UI_FAILED;
        }
        return 0;
}

/* ---- what is sent ---- */

static void announce(const Lines *lines) {
        _cleanup_buffer_ Buffer size = BUFFER_INIT;

        human_size(lines->sent, &size);
        (void)fprintf(lines->out, "Sending build context to Docker daemon  %s\n%s", buffer_string(&size) ?: "",
                      lines->terminal ? "" : "\n");
        (void)fflush(lines->out);
}

/* Waits until the file or the loop has something to do, and returns whether the file has. A read that blocked would hold up the
 * connection, and hide the engine's refusal. */
static bool wait_for_file(const Lines *lines) {
        struct pollfd waits[] = {{.fd = lines->file, .events = POLLIN},
                                 {.fd = uv_backend_fd(&lines->client->loop), .events = POLLIN}};

        return poll(waits, ARRAY_SIZE(waits), LOOK_MSEC) > 0 && waits[0].revents != 0;
}

static void send_piece(Lines *lines) {
        char bytes[READ_SIZE];
        const ssize_t n = read(lines->file, bytes, sizeof(bytes));

        if (n > 0) {
                lines->sent += (uint64_t)n;
                (void)http_call_write(lines->call, (Slice){bytes, (size_t)n}); /* on_done() hears of a failure */
        } else if (n == 0) {
                lines->finished = true;
                if (lines->announces)
                        announce(lines);
                (void)http_call_finish(lines->call);
        } else if (errno != EINTR && errno != EAGAIN) {
                /* Without the body's end, the engine does not take a part for the whole. */
                ui_complain(lines->client->ui, "cannot read the archive: %s", strerror(errno));
                http_call_cancel(take_ptr(lines->call));
                lines->done = lines->unreadable = true;
        }
}

int lines_post(Lines *lines, const char *target, const char *headers) {
        static const HttpCallOps ops = {.body = on_piece, .done = on_done};
        bool sends = lines->file >= 0;
        const HttpCallSpec spec = {.url = &lines->client->endpoint,
                                   .method = lines->method ?: "POST",
                                   .target = target,
                                   .headers = headers,
                                   .body = sends ? (Slice){NULL, 0} : slice_from(""),
                                   .stream_body = sends};

        lines->rest = BUFFER_INIT_LIMIT(LINE_MAX_BYTES);
        lines->finished = !sends;
        if (http_client_call(lines->client->http, &spec, &ops, lines, &lines->call) < 0)
                return UI_FAILED;
        if (sends && lines->before.length > 0 && http_call_write(lines->call, lines->before) >= 0)
                lines->sent += lines->before.length;
        while (!lines->done) {
                const bool wants_more = !lines->finished && http_call_queued(lines->call) < QUEUE_MAX;

                if (wants_more && wait_for_file(lines))
                        send_piece(lines);
                (void)uv_run(&lines->client->loop, wants_more ? UV_RUN_NOWAIT : UV_RUN_ONCE);
        }
        return lines->unreadable ? UI_FAILED : result(lines);
}
