#include "containers/engine/attach.h"

#include <errno.h>
#include <unistd.h>

#include "containers/engine/past-output.h"
#include "net/http-server.h"

typedef struct AttachSession {
        Attachable *attachable; /* NULL: that is gone */
        ListNode link;
        ListNode all_link;
        ShimConnection shim;
        Stream *client; /* NULL: closed */
        PastOutput *past; /* comes first; NULL: it is over */
        bool past_only;
        Buffer input;   /* what came before the shim was there */
        uint8_t streams;
        bool tty;
        bool shim_open;
        bool waits; /* counted in unready */
        bool input_ended, output_ended, ending;
        DetachKeys keys;
        size_t matched; /* of them, which wait for what follows */
} AttachSession;

static void session_release(AttachSession *session) {
        if (session->shim_open || session->client)
                return;
        list_unlink(&session->all_link);
        buffer_deinit(&session->input);
        free(session);
}

static void session_ready(AttachSession *session) {
        Attachable *attachable = session->attachable;

        if (!session->waits)
                return;
        session->waits = false;
        if (attachable && --attachable->unready == 0 && attachable->live)
                attachable->all_ready(attachable);
}

static void session_unlink(AttachSession *session) {
        if (!session->attachable)
                return;
        list_unlink(&session->link);
        session->attachable->n_sessions--;
        session->attachable = NULL;
}

/* Nothing more is to come of either side. */
static void session_close(AttachSession *session) {
        session_ready(session);
        session_unlink(session);
        session->past = past_output_free(session->past);
        if (session->shim_open)
                shim_connection_close(&session->shim);
        if (session->client)
                stream_close(session->client);
}

/* All output is given: the client reads it and the end. */
static void session_end(AttachSession *session) {
        session_ready(session);
        session_unlink(session);
        if (session->shim_open)
                shim_connection_close(&session->shim);
        if (session->client && !session->ending) {
                session->ending = true;
                stream_end(session->client);
        }
}

/* ---- the shim's side ---- */

static void deliver(AttachSession *session, uint8_t type, Slice payload) {
        uint8_t header[SHIM_FRAME_HEADER];

        if (!session->client || session->ending)
                return;
        stream_cork(session->client);
        if (!session->tty) {
                shim_frame_header(header, type, (uint32_t)payload.length);
                (void)stream_write(session->client, (const char *)header, sizeof(header));
        }
        (void)stream_write(session->client, payload.data, payload.length);
        stream_uncork(session->client);
        if (session->client && stream_queued(session->client) > ATTACH_QUEUE_MAX && session->shim_open)
                shim_connection_pause(&session->shim, true);
}

/* Clients ask for the exit code as soon as their stream ends. The engine learns that code on another connection, and possibly
 * later, so the end waits for attachable_over(). */
static void on_output_end(AttachSession *session) {
        if (!session->attachable || !session->attachable->live || !session->shim.connected) {
                session_end(session);
                return;
        }
        session->output_ended = true;
        shim_connection_close(&session->shim);
        session_ready(session);
}

static void on_frame(ShimConnection *connection, uint8_t type, Slice payload) {
        AttachSession *session = container_of(connection, AttachSession, shim);

        switch (type) {
        case SHIM_ATTACHED:
                session_ready(session);
                break;
        case SHIM_STDOUT:
        case SHIM_STDERR:
                deliver(session, type, payload);
                break;
        case SHIM_EXITED:
                on_output_end(session);
                break;
        default:
                break;
        }
}

static void on_shim_ended(ShimConnection *connection, int r) {
        (void)r;
        on_output_end(container_of(connection, AttachSession, shim));
}

static void on_shim_drained(ShimConnection *connection) {
        AttachSession *session = container_of(connection, AttachSession, shim);

        if (session->client && !session->input_ended)
                (void)stream_start_reading(session->client);
}

static void on_shim_closed(ShimConnection *connection) {
        AttachSession *session = container_of(connection, AttachSession, shim);

        session->shim_open = false;
        session_release(session);
}

static const ShimConnectionEvents shim_events = {
        .frame = on_frame, .ended = on_shim_ended, .drained = on_shim_drained, .closed = on_shim_closed};

static void send_input(AttachSession *session, const char *bytes, size_t length) {
        while (length > 0) {
                size_t piece = min_of(length, (size_t)SHIM_PAYLOAD_MAX);

                (void)shim_connection_send(&session->shim, SHIM_STDIN, bytes, piece);
                bytes += piece;
                length -= piece;
        }
}

static void session_connect(AttachSession *session) {
        const char wanted = (char)session->streams;

        if (shim_connection_open(&session->shim, session->attachable->loop, session->attachable->directory, SHIM_ATTACH,
                                 (Slice){&wanted, 1}, &shim_events, NULL) < 0) {
                session_close(session);
                return;
        }
        session->shim_open = true;
        if (session->streams & SHIM_WANTS_STDIN) {
                send_input(session, buffer_data(&session->input), buffer_length(&session->input));
                buffer_deinit(&session->input);
                if (session->input_ended)
                        (void)shim_connection_send(&session->shim, SHIM_INPUT_END, NULL, 0);
        }
        if (session->client && !session->input_ended)
                (void)stream_start_reading(session->client);
}

/* ---- the client's side ---- */

int detach_keys_parse(const char *text, DetachKeys *ret, Error *error) {
        Slice rest = slice_from(text[0] ? text : "ctrl-p,ctrl-q"), key;

        *ret = (DetachKeys){.length = 0};
        while (slice_split(&rest, ',', &key)) {
                bool control = key.length == 6 && strncmp(key.data, "ctrl-", 5) == 0;
                char c = key.length > 0 ? key.data[key.length - 1] : '\0';

                if (ret->length == sizeof(ret->bytes) || (!control && key.length != 1) ||
                    (control && !(c >= 'a' && c <= 'z') && !strchr("@[\\]^_", c)))
                        return error_set(error, -EINVAL, "invalid detach keys: %.64s", text);
                ret->bytes[ret->length++] = control ? (char)(c & 0x1f) : c;
        }
        return 0;
}

static void pass_on(Stream *stream, const char *bytes, size_t length);

/* Keys that are the beginning of the sequence wait; when another follows, they were meant for the container. */
static void on_input(Stream *stream, const char *bytes, size_t length) {
        AttachSession *session = stream->owner;
        size_t from = 0;

        if (session->keys.length == 0 || !(session->streams & SHIM_WANTS_STDIN)) {
                pass_on(stream, bytes, length);
                return;
        }
        for (size_t i = 0; i < length; i++) {
                if (bytes[i] == session->keys.bytes[session->matched]) {
                        if (session->matched == 0) {
                                pass_on(stream, bytes + from, i - from);
                                from = i;
                        }
                        if (++session->matched == session->keys.length) {
                                if (session->attachable && session->attachable->detached)
                                        session->attachable->detached(session->attachable);
                                session_end(session);
                                return;
                        }
                        from = i + 1;
                } else if (session->matched > 0) {
                        size_t held = session->matched;

                        session->matched = 0;
                        pass_on(stream, session->keys.bytes, held);
                        i--; /* it may begin the sequence itself */
                }
        }
        pass_on(stream, bytes + from, length - from);
}

static void pass_on(Stream *stream, const char *bytes, size_t length) {
        AttachSession *session = stream->owner;

        if (!(session->streams & SHIM_WANTS_STDIN) || length == 0 || session->output_ended || session->ending)
                return;
        if (!session->shim_open) {
                if (buffer_append(&session->input, bytes, length) < 0)
                        session_close(session);
                else if (buffer_length(&session->input) > SHIM_PAYLOAD_MAX)
                        stream_stop_reading(stream);
                return;
        }
        send_input(session, bytes, length);
        if (stream_queued(&session->shim.stream) > ATTACH_QUEUE_MAX)
                stream_stop_reading(stream);
}

/* Clients without input end their side at once; that says nothing of their interest in the output. */
static void on_input_end(Stream *stream) {
        AttachSession *session = stream->owner;

        session->input_ended = true;
        if (session->ending) {
                session_close(session);
                return;
        }
        if (session->streams & SHIM_WANTS_STDIN && session->shim_open)
                (void)shim_connection_send(&session->shim, SHIM_INPUT_END, NULL, 0);
}

static void on_drained(Stream *stream) {
        AttachSession *session = stream->owner;

        if (session->past)
                past_output_go_on(session->past);
        if (session->shim_open)
                shim_connection_pause(&session->shim, false);
}

static void on_failed(Stream *stream, int r) {
        (void)r;
        session_close(stream->owner);
}

/* The client reads to the end and then closes; one that ended its side long ago is not waited for. */
static void on_ended(Stream *stream) {
        AttachSession *session = stream->owner;

        if (session->input_ended)
                session_close(session);
        else
                (void)stream_start_reading(stream);
}

static void on_closed(Stream *stream) {
        AttachSession *session = stream->owner;

        session->client = NULL;
        session->past = past_output_free(session->past);
        http_upgraded_free(stream);
        if (session->shim_open)
                shim_connection_close(&session->shim);
        session_release(session);
}

static const StreamEvents client_events = {.input = on_input,
                                           .input_end = on_input_end,
                                           .drained = on_drained,
                                           .failed = on_failed,
                                           .ended = on_ended,
                                           .closed = on_closed};

/* ---- attachables ---- */

void attachable_init(Attachable *attachable, uv_loop_t *loop, List *all, char *directory, bool tty,
                     void (*all_ready)(Attachable *attachable)) {
        *attachable =
                (Attachable){.loop = loop, .all = all, .directory = directory, .tty = tty, .all_ready = all_ready};
        list_init(&attachable->sessions);
}

void attachable_deinit(Attachable *attachable) {
        free(attachable->directory);
        attachable->directory = NULL;
}

void attachable_made(Attachable *attachable) {
        attachable->live = true;
        attachable->unready = attachable->n_sessions + 1; /* one for us, so that it is reached once, at the end */
        list_foreach (&attachable->sessions, node)
                container_of(node, AttachSession, link)->waits = true;
        list_foreach (&attachable->sessions, node)
                if (!container_of(node, AttachSession, link)->past)
                        session_connect(container_of(node, AttachSession, link));
        if (--attachable->unready == 0)
                attachable->all_ready(attachable);
}

void attachable_found(Attachable *attachable) {
        attachable->live = true;
}

void attachable_say(Attachable *attachable, const char *text) {
        _cleanup_free_ char *line = str_printf("%s\r\n", text);

        list_foreach (&attachable->sessions, node)
                deliver(container_of(node, AttachSession, link), SHIM_STDOUT, slice_from(line ?: text));
}

/* Sessions that are connected hear of the end from the shim, behind its last output. */
void attachable_over(Attachable *attachable) {
        attachable->live = false;
        list_foreach (&attachable->sessions, node) {
                AttachSession *session = container_of(node, AttachSession, link);

                session->waits = false;
                if ((session->shim_open && !session->output_ended) || session->past)
                        session_unlink(session);
                else
                        session_end(session);
        }
        attachable->unready = 0;
}

static void on_past_done(void *owner) {
        AttachSession *session = owner;

        session->past = past_output_free(session->past);
        if (!session->attachable || session->past_only)
                session_end(session);
        else if (session->attachable->live)
                session_connect(session);
        else
                (void)stream_start_reading(session->client);
}

static int attach(Attachable *attachable, Stream *client, Slice early, uint8_t streams, bool past, bool goes_on,
                  const DetachKeys *keys, Error *error) {
        AttachSession *session = calloc(1, sizeof(*session));
        int r = session ? 0 : -ENOMEM;

        if (session) {
                *session = (AttachSession){
                        .attachable = attachable, .client = client, .streams = streams, .past_only = !goes_on, .tty = attachable->tty};
                if (keys)
                        session->keys = *keys;
                r = buffer_append(&session->input, early.data, streams & SHIM_WANTS_STDIN ? early.length : 0);
                list_append(&attachable->sessions, &session->link);
                list_append(attachable->all, &session->all_link);
                attachable->n_sessions++;
                stream_set_events(client, &client_events, session);
                if (r >= 0 && past)
                        r = past_output_new(attachable->loop, attachable->directory, client, streams, attachable->tty,
                                            on_past_done, session, &session->past, error);
        }
        if (r < 0) {
                if (session)
                        session_close(session);
                return error_set_errno(error, r, "cannot attach");
        }
        if (session->past)
                return 0;
        if (attachable->live)
                session_connect(session);
        else
                (void)stream_start_reading(client);
        return 0;
}

int attachable_attach(Attachable *attachable, Stream *client, Slice early, uint8_t streams, const DetachKeys *keys,
                      Error *error) {
        return attach(attachable, client, early, streams, false, true, keys, error);
}

int attachable_attach_past(Attachable *attachable, Stream *client, Slice early, uint8_t streams, bool goes_on,
                           const DetachKeys *keys, Error *error) {
        return attach(attachable, client, early, streams, true, goes_on, keys, error);
}

/* ---- from one engine to the next ---- */

static void keep_session(const AttachSession *session, void (*keep)(void *userdata, const AttachKept *kept), void *userdata) {
        _cleanup_buffer_ Buffer to_client = BUFFER_INIT, to_shim = BUFFER_INIT;
        AttachKept kept = {.streams = session->streams, .tty = session->tty, .input_ended = session->input_ended, .keys = session->keys,
                           .matched = session->matched};
        const bool needs_shim = !session->output_ended && !session->ending;

        if (!session->client || (needs_shim && (!session->shim_open || !session->shim.connected || session->shim.ended)))
                return;
        kept.client = stream_keep(session->client, &to_client);
        if (kept.client < 0)
                return;
        kept.shim = needs_shim ? stream_keep(&session->shim.stream, &to_shim) : -1;
        if (kept.shim < 0 && needs_shim) {
                (void)close(kept.client);
                return;
        }
        kept.to_client = buffer_slice(&to_client);
        kept.to_shim = buffer_slice(&to_shim);
        if (needs_shim)
                kept.from_shim = buffer_slice(&session->shim.input);
        keep(userdata, &kept);
}

void attachable_keep(Attachable *attachable, void (*keep)(void *userdata, const AttachKept *kept), void *userdata) {
        list_foreach (&attachable->sessions, node)
                keep_session(container_of(node, AttachSession, link), keep, userdata);
}

void attach_keep_ended(List *all, void (*keep)(void *userdata, const AttachKept *kept), void *userdata) {
        list_foreach (all, node) {
                const AttachSession *session = container_of(node, AttachSession, all_link);

                if (!session->attachable)
                        keep_session(session, keep, userdata);
        }
}

int attach_take(uv_loop_t *loop, List *all, Attachable *attachable, const AttachKept *kept) {
        AttachSession *session = calloc(1, sizeof(*session));
        Stream *client = malloc(sizeof(*client));
        int r = session && client ? stream_take(client, loop, kept->client, &client_events, session) : -ENOMEM;

        if (r < 0) {
                if (!session || !client)
                        (void)close(kept->client);
                if (kept->shim >= 0)
                        (void)close(kept->shim);
                free(session);
                free(client);
                return r;
        }
        *session = (AttachSession){.attachable = attachable, .client = client, .streams = kept->streams, .tty = kept->tty,
                                   .input_ended = kept->input_ended, .keys = kept->keys, .matched = kept->matched, .shim_open = kept->shim >= 0};
        list_append(all, &session->all_link);
        if (attachable) {
                list_append(&attachable->sessions, &session->link);
                attachable->n_sessions++;
        }
        (void)stream_write(client, kept->to_client.data, kept->to_client.length);
        if (kept->shim < 0) {
                session_end(session);
                return 0;
        }
        r = shim_connection_take(&session->shim, loop, kept->shim, kept->from_shim, &shim_events);
        if (r < 0) {
                session->shim_open = false;
                session_close(session);
                return r;
        }
        if (kept->to_shim.length > 0)
                (void)stream_write(&session->shim.stream, kept->to_shim.data, kept->to_shim.length);
        if (!session->input_ended && !session->ending && stream_start_reading(client) < 0)
                session_close(session);
        return 0;
}

/* Their memory goes in later turns: the list does not change meanwhile. */
void attach_close_all(List *all) {
        list_foreach (all, node)
                session_close(container_of(node, AttachSession, all_link));
}
