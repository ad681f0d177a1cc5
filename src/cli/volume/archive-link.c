/*
 * The machine speaks in lines of JSON. One with "piece" is followed by that many bytes of the archive, and any other is
 * the result. The local file is read and written with blocking calls, which also holds the other side back.
 */
#include "cli/volume/archive-link.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/json.h"
#include "client/fleet/names.h"
#include "net/stream.h"
#include "os/caller-output.h"

enum { HEAD_SEC = 20, LINE_MAX_BYTES = 16384, BLOCK = 128 * 1024, QUEUE_MAX = 256 * 1024, LOOK_MSEC = 100 };

typedef struct Link {
        FleetGroup *group;
        const char *machine, *name;
        int to; /* where the pieces go, or -1 */
        Stream *stream;
        bool over;
        Buffer line;
        uint64_t left;  /* of the piece */
        json_t *result; /* NULL after a failure */
        Error error;
} Link;

static bool has_outcome(const Link *link) {
        return link->over || link->result || link->error.text[0];
}

/* The file may be a pipe that another program has made non-blocking. */
static int write_all(int fd, const char *bytes, size_t length) {
        if (fd == ARCHIVE_TO_CALLER)
                return caller_output_write((Slice){bytes, length});
        while (length > 0) {
                ssize_t n = write(fd, bytes, length);

                if (n < 0 && errno == EAGAIN)
                        (void)poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
                else if (n < 0 && errno != EINTR)
                        return -errno;
                bytes += max_of(n, (ssize_t)0);
                length -= (size_t)max_of(n, (ssize_t)0);
        }
        return 0;
}

static void take_line(Link *link) {
        json_auto_t *json = json_loadb(buffer_text(&link->line).data, buffer_length(&link->line), 0, NULL);
        const json_int_t piece = json_int(json, "piece");

        buffer_clear(&link->line);
        if (piece > 0 && link->to != -1)
                link->left = (uint64_t)piece;
        else if (*json_text(json, "problem"))
                (void)error_set(&link->error, 0, "%s: %s", fleet_machine_label(link->machine).text,
                                json_text(json, "problem"));
        else if (json_flag(json, "done"))
                link->result = json_incref(json);
        else
                (void)error_set(&link->error, 0, "the answer of %s is not understood",
                                fleet_machine_label(link->machine).text);
}

static void on_input(Stream *stream, const char *bytes, size_t length) {
        Link *link = stream->owner;

        while (length > 0 && !has_outcome(link)) {
                const char *end = link->left > 0 ? NULL : memchr(bytes, '\n', length);
                size_t used = end ? (size_t)(end + 1 - bytes) : length;

                if (link->left > 0) {
                        int r;

                        used = (size_t)min_of(link->left, (uint64_t)length);
                        link->left -= used;
                        r = write_all(link->to, bytes, used);
                        if (r < 0)
                                (void)error_set_errno(&link->error, r, "cannot write to %s", link->name);
                } else if (buffer_append(&link->line, bytes, used) < 0 || end) {
                        take_line(link);
                }
                bytes += used;
                length -= used;
        }
}

static void on_failed(Stream *stream, int r) {
        (void)r;
        stream_close(stream);
}

static void on_closed(Stream *stream) {
        Link *link = stream->owner;

        link->over = true;
        http_call_stream_free(take_ptr(link->stream));
}

static void on_upgraded(HttpCall *call, Stream *stream, Slice early) {
        static const StreamEvents events = {
                .input = on_input, .input_end = stream_close, .failed = on_failed, .closed = on_closed};
        Link *link = http_call_userdata(call);

        link->stream = stream;
        stream_set_events(stream, &events, link);
        on_input(stream, early.data, early.length);
        if (stream_start_reading(stream) < 0)
                stream_close(stream);
}

static void on_refused(HttpCall *call, int r, const Error *error) {
        Link *link = http_call_userdata(call);
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        const char *message;

        fleet_names_apply(answer);
        message = json_text(json_object_get(answer, "error"), "message");
        link->over = true;
        (void)error_set(&link->error, r, "%s",
                        r < 0                           ? error->text
                        : http_call_status(call) == 404 ? (*message ? message : COPIES_UNKNOWN)
                                                        : message);
}

/* Returns when there is a stream or an outcome. */
static void link_open(Link *link, const json_t *request) {
        static const HttpCallOps ops = {.upgraded = on_upgraded, .done = on_refused};
        _cleanup_free_ char *body = json_dumps(request, JSON_COMPACT);
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        HttpCallSpec spec = {.url = &link->group->client.endpoint,
                             .method = "POST",
                             .headers = "Connection: Upgrade\r\nUpgrade: tcp\r\n",
                             .body = slice_from(body ?: ""),
                             .want_upgrade = true,
                             .head_timeout = HEAD_SEC * USEC_PER_SEC};

        link->line = BUFFER_INIT_LIMIT(LINE_MAX_BYTES);
        (void)buffer_append_string(&target, "/faering/v1/copy-archive?machine=");
        (void)url_encode(&target, URL_SEGMENT, slice_from(link->machine));
        spec.target = buffer_string(&target);
        if (!body || !spec.target || http_client_call(link->group->client.http, &spec, &ops, link, NULL) < 0)
                (void)error_set(&link->error, 0, "out of memory");
        while (!link->stream && !has_outcome(link))
                (void)uv_run(&link->group->client.loop, UV_RUN_ONCE);
}

/* Waits for the outcome, and tells a failure. */
static int link_finish(Link *link) {
        while (!has_outcome(link))
                (void)uv_run(&link->group->client.loop, UV_RUN_ONCE);
        if (link->stream)
                stream_close(link->stream);
        while (link->stream)
                (void)uv_run(&link->group->client.loop, UV_RUN_ONCE);
        buffer_deinit(&link->line);
        if (link->result)
                return 0;
        if (link->error.text[0])
                fleet_complain(link->group, "%s", link->error.text);
        else
                fleet_complain(link->group, "the connection to %s broke before the archive was complete",
                               fleet_machine_label(link->machine).text);
        return CLI_FAILED;
}

int archive_ask(FleetGroup *group, const char *machine, const json_t *request, json_t **ret_result) {
        Link link = {.group = group, .machine = machine, .to = -1};
        int code;

        link_open(&link, request);
        code = link_finish(&link);
        *ret_result = link.result;
        return code;
}

int archive_download(FleetGroup *group, const char *machine, const json_t *request, int fd, const char *name) {
        Link link = {.group = group, .machine = machine, .name = name, .to = fd};
        int code;

        link_open(&link, request);
        code = link_finish(&link);
        json_decref(link.result);
        return code;
}

static void send_file(Link *link, int fd) {
        while (!has_outcome(link)) {
                const bool is_full = stream_queued(link->stream) > QUEUE_MAX || stream_is_closing(link->stream);
                char block[BLOCK];
                ssize_t n;

                (void)uv_run(&link->group->client.loop, is_full ? UV_RUN_ONCE : UV_RUN_NOWAIT);
                if (is_full || has_outcome(link) ||
                    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, LOOK_MSEC) <= 0)
                        continue;
                n = read(fd, block, sizeof(block));
                if (n == 0) {
                        stream_end(link->stream);
                        return;
                }
                if (n < 0 && errno != EINTR && errno != EAGAIN)
                        (void)error_set_errno(&link->error, -errno, "cannot read %s", link->name);
                if (n > 0 && stream_write(link->stream, block, (size_t)n) < 0)
                        stream_close(link->stream);
        }
}

int archive_upload(FleetGroup *group, const char *machine, const json_t *request, int fd, const char *name,
                   json_t **ret_result) {
        Link link = {.group = group, .machine = machine, .name = name, .to = -1};
        int code;

        link_open(&link, request);
        send_file(&link, fd);
        code = link_finish(&link);
        *ret_result = link.result;
        return code;
}
