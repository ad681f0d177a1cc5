#include "net/grpc/connection.h"

#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>

#include "base/encode.h"
#include "net/grpc/frame.h"
#include "net/http-server.h"

enum { WINDOW = 1024 * 1024, STATUS_MAX = 16 };

struct GrpcConnection {
        Stream *stream;
        nghttp2_session *session;
        const GrpcConnectionEvents *events;
        void *userdata;
        List calls;
        bool busy;   /* in the library: it may not be entered again */
        bool closed; /* no call is to come */
};

/* ---- calls ---- */

static GrpcCall *call_new(GrpcConnection *connection, int32_t stream) {
        GrpcCall *call = calloc(1, sizeof(*call));

        if (!call)
                return NULL;
        *call = (GrpcCall){
                .connection = connection,
                .stream = stream,
                .status = GRPC_UNAVAILABLE,
                .message_max = GRPC_MESSAGE_MAX,
                .input = BUFFER_INIT_LIMIT(GRPC_MESSAGE_MAX + 65536),
        };
        list_append(&connection->calls, &call->link);
        return call;
}

static void call_free(GrpcCall *call) {
        list_unlink(&call->link);
        for (size_t i = 0; i < ARRAY_SIZE(call->trailers); i++)
                free(call->trailers[i]);
        string_list_deinit(&call->headers);
        buffer_deinit(&call->input);
        buffer_deinit(&call->output);
        free(call->status_text);
        free(call->path);
        free(call);
}

static void call_close(GrpcCall *call, GrpcStatus status, const char *text) {
        call->over = true;
        if (call->events)
                call->events->closed(call, status, text);
        call_free(call);
}

const char *grpc_header(const GrpcCall *call, const char *name) {
        size_t length = strlen(name);

        for (size_t i = 0; i < call->headers.length; i++)
                if (strncmp(call->headers.items[i], name, length) == 0 && call->headers.items[i][length] == ':')
                        return call->headers.items[i] + length + 2;
        return NULL;
}

/* ---- output ---- */

static void write_frames(GrpcConnection *connection) {
        const uint8_t *bytes;
        ssize_t n;

        stream_cork(connection->stream);
        while (!connection->closed && (n = nghttp2_session_mem_send(connection->session, &bytes)) > 0)
                if (stream_write(connection->stream, (const char *)bytes, (size_t)n) < 0)
                        break;
        stream_uncork(connection->stream);
}

/* Lets calls go on that have said all so far. False: none has more to say. */
static bool ask_for_more(GrpcConnection *connection) {
        bool more = false;

        list_foreach (&connection->calls, node) {
                GrpcCall *call = container_of(node, GrpcCall, link);

                if (!call->waits || call->ending || call->over || !call->events || !call->events->drained)
                        continue;
                call->events->drained(call);
                more |= buffer_length(&call->output) > 0 || call->ending || call->over;
        }
        return more && !connection->closed;
}

static void flush(GrpcConnection *connection) {
        if (connection->busy || connection->closed)
                return;
        connection->busy = true;
        do
                write_frames(connection);
        while (stream_queued(connection->stream) < WINDOW && ask_for_more(connection));
        connection->busy = false;
        if (stream_queued(connection->stream) > GRPC_OUTPUT_MAX ||
            (!nghttp2_session_want_read(connection->session) && !nghttp2_session_want_write(connection->session)))
                grpc_connection_close(connection);
}

static void on_drained(Stream *stream) {
        flush(stream->owner);
}

static nghttp2_nv header(const char *name, const char *value) {
        return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                            .value = (uint8_t *)(uintptr_t)value,
                            .namelen = strlen(name),
                            .valuelen = strlen(value)};
}

static ssize_t read_output(nghttp2_session *session, int32_t stream, uint8_t *room, size_t length, uint32_t *flags,
                           nghttp2_data_source *source, void *userdata) {
        GrpcCall *call = source->ptr;
        size_t n = min_of(length, buffer_length(&call->output));
        nghttp2_nv trailers[ARRAY_SIZE(call->trailers) / 2];
        size_t count = 0;

        (void)userdata;
        if (n > 0)
                memcpy(room, buffer_data(&call->output), n);
        buffer_consume(&call->output, n);
        if (buffer_length(&call->output) > 0 || !call->ending) {
                call->waits = n == 0;
                return n > 0 ? (ssize_t)n : NGHTTP2_ERR_DEFERRED;
        }
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        for (; count < ARRAY_SIZE(trailers) && call->trailers[2 * count]; count++)
                trailers[count] = header(call->trailers[2 * count], call->trailers[2 * count + 1]);
        if (count > 0) {
                *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
                if (nghttp2_submit_trailer(session, stream, trailers, count) < 0)
                        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
        }
        return (ssize_t)n;
}

static void resume(GrpcCall *call) {
        if (call->waits) {
                call->waits = false;
                (void)nghttp2_session_resume_data(call->connection->session, call->stream);
        }
        flush(call->connection);
}

int grpc_send(GrpcCall *call, Slice message) {
        int r = call->ending || call->connection->closed ? -EPIPE : grpc_frame_append(&call->output, message);

        if (r < 0)
                return r;
        if (buffer_length(&call->output) > GRPC_OUTPUT_MAX) {
                grpc_connection_close(call->connection);
                return -ENOBUFS;
        }
        resume(call);
        return 0;
}

void grpc_end(GrpcCall *call) {
        call->ending = true;
        resume(call);
}

void grpc_finish(GrpcCall *call, GrpcStatus status, const char *text, Slice details) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT, more = BUFFER_INIT;

        if (call->ending)
                return;
        call->ending = true;
        call->trailers[0] = strdup("grpc-status");
        call->trailers[1] = str_printf("%d", status);
        if (text[0] && grpc_text_encode(&message, text) >= 0) {
                call->trailers[2] = strdup("grpc-message");
                call->trailers[3] = buffer_steal_string(&message, NULL);
        }
        if (details.length > 0 && encode_base64(&more, BASE64_STANDARD, details.data, details.length) >= 0) {
                call->trailers[4] = strdup("grpc-status-details-bin");
                call->trailers[5] = buffer_steal_string(&more, NULL);
        }
        for (size_t i = 0; i < ARRAY_SIZE(call->trailers); i += 2)
                if (call->trailers[i] && !call->trailers[i + 1]) {
                        grpc_connection_close(call->connection);
                        return;
                }
        resume(call);
}

void grpc_answer(GrpcCall *call, Slice message) {
        int r = grpc_send(call, message);

        grpc_finish(call, r < 0 ? GRPC_INTERNAL : GRPC_OK, r < 0 ? strerror(-r) : "", (Slice){NULL, 0});
}

void grpc_cancel(GrpcCall *call) {
        call->over = true;
        (void)nghttp2_submit_rst_stream(call->connection->session, NGHTTP2_FLAG_NONE, call->stream, NGHTTP2_CANCEL);
        flush(call->connection);
}

GrpcCall *grpc_call(GrpcConnection *connection, const char *path, const StringList *headers,
                    const GrpcCallEvents *events, void *userdata) {
        const nghttp2_nv usual[] = {header(":method", "POST"),
                                    header(":scheme", "http"),
                                    header(":path", path),
                                    header(":authority", "localhost"),
                                    header("content-type", "application/grpc"),
                                    header("te", "trailers")};
        _cleanup_free_ nghttp2_nv *all = calloc(ARRAY_SIZE(usual) + (headers ? headers->length / 2 : 0), sizeof(*all));
        GrpcCall *call = connection->closed || !all ? NULL : call_new(connection, 0);
        nghttp2_data_provider output = {.source.ptr = call, .read_callback = read_output};
        size_t count = ARRAY_SIZE(usual);

        if (!call)
                return NULL;
        memcpy(all, usual, sizeof(usual));
        for (size_t i = 0; headers && i + 1 < headers->length; i += 2)
                all[count++] = header(headers->items[i], headers->items[i + 1]);
        call->events = events;
        call->userdata = userdata;
        call->stream = nghttp2_submit_request(connection->session, NULL, all, count, &output, call);
        if (call->stream < 0) {
                call_free(call);
                return NULL;
        }
        flush(connection);
        return call;
}

/* ---- input ---- */

static GrpcCall *find_call(nghttp2_session *session, int32_t stream) {
        return stream > 0 ? nghttp2_session_get_stream_user_data(session, stream) : NULL;
}

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *userdata) {
        GrpcConnection *connection = userdata;
        GrpcCall *call;

        if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
                return 0;
        call = call_new(connection, frame->hd.stream_id);
        if (!call)
                return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
        return nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, call);
}

static void take_status(GrpcCall *call, const char *name, Slice value) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint64_t status;

        if (str_equals(name, "grpc-status") && str_parse_u64(value, STATUS_MAX, &status) >= 0)
                call->status = (GrpcStatus)status;
        if (!str_equals(name, "grpc-message"))
                return;
        free(call->status_text);
        call->status_text = url_decode(&text, value, false, NULL) >= 0 ? buffer_steal_string(&text, NULL) : NULL;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_length,
                     const uint8_t *value, size_t value_length, uint8_t flags, void *userdata) {
        GrpcCall *call = find_call(session, frame->hd.stream_id);
        Slice text = {(const char *)value, value_length};

        (void)userdata;
        (void)flags;
        if (!call)
                return 0;
        if (str_equals((const char *)name, ":path")) {
                call->path = slice_dup(text);
                return call->path ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
        }
        take_status(call, (const char *)name, text);
        if (name_length == 0 || name[0] == ':' || call->headers.length >= GRPC_HEADERS_MAX)
                return 0;
        return string_list_take(&call->headers,
                                str_printf("%s: %.*s", (const char *)name, (int)text.length, text.data)) < 0
                       ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE
                       : 0;
}

static int begin_answer(nghttp2_session *session, GrpcCall *call) {
        const nghttp2_nv headers[] = {header(":status", "200"), header("content-type", "application/grpc")};
        const nghttp2_data_provider output = {.source.ptr = call, .read_callback = read_output};

        if (call->path)
                call->connection->events->called(call->connection->userdata, call);
        return nghttp2_submit_response(session, call->stream, headers, ARRAY_SIZE(headers), &output);
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *userdata) {
        GrpcCall *call = find_call(session, frame->hd.stream_id);
        int r = 0;

        (void)userdata;
        if (!call || (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
                return 0;
        if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
                r = begin_answer(session, call);
        if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) && call->events && call->events->input_end && !call->over)
                call->events->input_end(call);
        return nghttp2_is_fatal(r) ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

static size_t input_of_all(const GrpcConnection *connection) {
        size_t sum = 0;

        list_foreach (&connection->calls, node)
                sum += buffer_length(&container_of(node, GrpcCall, link)->input);
        return sum;
}

/* The buffer of a call that lives on must not stay as large as its largest message. */
static void drop_input(GrpcCall *call) {
        buffer_deinit(&call->input);
        call->input = BUFFER_INIT_LIMIT(GRPC_MESSAGE_MAX + 65536);
}

/* Only the side that was called can give a reason. */
static void refuse_input(GrpcCall *call, const char *what, size_t most) {
        char text[320];

        call->over = true;
        drop_input(call);
        if (!call->connection->events->called) {
                (void)nghttp2_submit_rst_stream(call->connection->session, NGHTTP2_FLAG_NONE, call->stream,
                                                NGHTTP2_INTERNAL_ERROR);
                return;
        }
        (void)snprintf(text, sizeof(text), "the request for %.200s is too large: %s may have at most %zu bytes",
                       call->path, what, most);
        grpc_finish(call, GRPC_RESOURCE_EXHAUSTED, text, (Slice){NULL, 0});
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *bytes, size_t length,
                   void *userdata) {
        GrpcCall *call = find_call(session, stream);
        Slice message;
        int r;

        (void)flags;
        (void)userdata;
        if (!call || !call->events || call->over)
                return 0;
        r = buffer_append(&call->input, bytes, length);
        while (r >= 0 && !call->over && grpc_frame_length(&call->input) <= call->message_max &&
               (r = grpc_frame_next(&call->input, &message)) > 0) {
                call->events->message(call, message);
                grpc_frame_done(&call->input, message);
        }
        if (r < 0)
                (void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_INTERNAL_ERROR);
        else if (grpc_frame_length(&call->input) > call->message_max)
                refuse_input(call, "a message", call->message_max);
        else if (input_of_all(call->connection) > GRPC_INPUT_MAX)
                refuse_input(call, "the unfinished messages of a connection", GRPC_INPUT_MAX);
        else if (call->input.capacity > WINDOW && buffer_length(&call->input) == 0)
                drop_input(call);
        return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t code, void *userdata) {
        GrpcConnection *connection = userdata;
        GrpcCall *call = find_call(session, stream);
        bool called = call && connection->events->called;

        if (!call)
                return 0;
        (void)nghttp2_session_set_stream_user_data(session, stream, NULL);
        if (called)
                call_close(call, code == NGHTTP2_NO_ERROR && call->ending ? GRPC_OK : GRPC_CANCELLED, "");
        else if (code != NGHTTP2_NO_ERROR)
                call_close(call, GRPC_CANCELLED, "the client cancelled the request");
        else
                call_close(call, call->status, call->status_text ?: "");
        return 0;
}

/* ---- the stream ---- */

static void on_input(Stream *stream, const char *bytes, size_t length) {
        GrpcConnection *connection = stream->owner;
        ssize_t n;

        if (connection->closed)
                return;
        connection->busy = true;
        n = nghttp2_session_mem_recv(connection->session, (const uint8_t *)bytes, length);
        connection->busy = false;
        if (n < 0 || connection->closed)
                grpc_connection_close(connection);
        else
                flush(connection);
}

static void on_input_end(Stream *stream) {
        grpc_connection_close(stream->owner);
}

static void on_failed(Stream *stream, int r) {
        (void)r;
        grpc_connection_close(stream->owner);
}

static void on_closed(Stream *stream) {
        GrpcConnection *connection = stream->owner;

        while (!list_is_empty(&connection->calls))
                call_close(container_of(connection->calls.next, GrpcCall, link), GRPC_CANCELLED, "the client is gone");
        connection->events->closed(connection->userdata);
        nghttp2_session_del(connection->session);
        http_upgraded_free(stream);
        free(connection);
}

void grpc_connection_close(GrpcConnection *connection) {
        connection->closed = true;
        stream_close(connection->stream);
}

/* ---- its beginning ---- */

static int open_session(GrpcConnection *connection, bool calls) {
        const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, GRPC_CALLS_MAX},
                                                   {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW}};
        nghttp2_session_callbacks *callbacks;
        nghttp2_option *option;
        int r = nghttp2_session_callbacks_new(&callbacks);

        if (r < 0)
                return -ENOMEM;
        if (nghttp2_option_new(&option) < 0) {
                nghttp2_session_callbacks_del(callbacks);
                return -ENOMEM;
        }
        nghttp2_option_set_max_send_header_block_length(option, GRPC_OUTPUT_MAX); /* a whole .dockerignore goes there */
        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
        nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
        r = calls ? nghttp2_session_client_new2(&connection->session, callbacks, connection, option)
                  : nghttp2_session_server_new(&connection->session, callbacks, connection);
        nghttp2_option_del(option);
        nghttp2_session_callbacks_del(callbacks);
        if (r >= 0)
                r = nghttp2_submit_settings(connection->session, NGHTTP2_FLAG_NONE, settings, ARRAY_SIZE(settings));
        if (r >= 0)
                r = nghttp2_session_set_local_window_size(connection->session, NGHTTP2_FLAG_NONE, 0, WINDOW);
        return r < 0 ? -ENOMEM : 0;
}

void grpc_drop(Stream *stream) {
        static const StreamEvents events = {.closed = http_upgraded_free};

        stream_set_events(stream, &events, NULL);
        stream_close(stream);
}

int grpc_connection_new(Stream *stream, Slice early, bool calls, const GrpcConnectionEvents *events, void *userdata,
                        GrpcConnection **ret) {
        static const StreamEvents stream_events = {.input = on_input,
                                                   .input_end = on_input_end,
                                                   .drained = on_drained,
                                                   .failed = on_failed,
                                                   .closed = on_closed};
        GrpcConnection *connection = calloc(1, sizeof(*connection));
        int r = connection ? open_session(connection, calls) : -ENOMEM;

        if (r < 0) {
                if (connection)
                        nghttp2_session_del(connection->session);
                free(connection);
                grpc_drop(stream);
                return r;
        }
        connection->stream = stream;
        connection->events = events;
        connection->userdata = userdata;
        list_init(&connection->calls);
        stream_set_events(stream, &stream_events, connection);
        *ret = connection;
        if (early.length > 0)
                on_input(stream, early.data, early.length);
        else
                flush(connection);
        if (!connection->closed && stream_start_reading(stream) < 0)
                grpc_connection_close(connection);
        return 0;
}
