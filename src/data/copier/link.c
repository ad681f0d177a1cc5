/* Each request has a connection of its own, which is upgraded to a stream of bytes. */
#include "data/copier/link.h"

#include <errno.h>

#include "base/json.h"
#include "data/copier/intake.h"
#include "net/http-client.h"
#include "net/worker.h"

enum { CONNECT_SEC = 5, HEAD_SEC = 30, ANSWER_MAX = 64 << 10, QUEUE_MAX = 256 << 10 };

CLEANUP_DEFINE(TlsContext, tls_context_free)

typedef struct Link {
        uv_loop_t loop;
        Stream *far;     /* once the connection is upgraded */
        Stream from, to; /* rsync's two sockets */
        bool pipes;      /* these are open; otherwise all that comes is the answer */
        Buffer answer;
        bool over;
        int r;
        Error *error;
        bool wants_voter; /* the holder must show a voter's certificate */
} Link;

bool link_is_local(const Job *job, const json_t *holder) {
        return str_equals(json_text(holder, "id"), json_text(job->json, "machine"));
}

/* ---- the streams ---- */

static void on_failed(Stream *stream, int r) {
        Link *link = stream->owner;

        if (!link->over)
                link->r = error_set(link->error, JOB_TEMPORARY, "the connection has broken: %s", strerror(-r));
        link->over = true;
}

static void pass_on(Link *link, Stream *source, Stream *target, const char *bytes, size_t length) {
        int r = link->pipes ? stream_write(target, bytes, length) : buffer_append(&link->answer, bytes, length);

        if (r < 0)
                on_failed(source, r);
        else if (link->pipes && stream_queued(target) > QUEUE_MAX)
                stream_stop_reading(source);
}

static void on_input(Stream *stream, const char *bytes, size_t length) {
        Link *link = stream->owner;

        pass_on(link, stream, stream == link->far ? &link->to : link->far, bytes, length);
}

static void on_input_end(Stream *stream) {
        Link *link = stream->owner;

        if (link->pipes)
                stream_end(stream == link->far ? &link->to : link->far);
        else
                link->over = true;
}

static void on_drained(Stream *stream) {
        Link *link = stream->owner;

        if (link->pipes && !link->over)
                (void)stream_start_reading(stream == link->far ? &link->from : link->far);
}

/* rsync has all that the holder had to say. */
static void on_ended(Stream *stream) {
        Link *link = stream->owner;

        link->over = link->over || stream == &link->to;
}

static void on_closed(Stream *stream) {
        if (stream == ((Link *)stream->owner)->far)
                http_call_stream_free(stream);
}

static const StreamEvents events = {.input = on_input,
                                    .input_end = on_input_end,
                                    .drained = on_drained,
                                    .failed = on_failed,
                                    .ended = on_ended,
                                    .closed = on_closed};

/* ---- the request ---- */

static void on_upgraded(HttpCall *call, Stream *stream, Slice early) {
        Link *link = http_call_userdata(call);

        link->far = stream;
        stream_set_events(stream, &events, link);
        if (stream_start_reading(stream) < 0 || (link->pipes && stream_start_reading(&link->from) < 0))
                on_failed(stream, -ENOTCONN);
        else if (early.length > 0)
                on_input(stream, early.data, early.length);
}

/* A refusal may only mean that the holder's view of the store is a moment behind. */
static void on_refused(HttpCall *call, int r, const Error *error) {
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        Link *link = http_call_userdata(call);

        link->over = true;
        if (link->wants_voter && http_call_tls_failure(call) == TLS_FAILURE_WRONG_HOST)
                link->r = error_set(link->error, -EPERM, "it is a worker, and CopyTo= does not name it");
        else
                link->r = error_set(link->error, JOB_TEMPORARY, "%s",
                                    r < 0 ? error->text : json_text(json_object_get(answer, "error"), "message"));
}

static int call_holder(Link *link, TlsContext *tls, const json_t *holder, const char *body) {
        static const HttpCallOps ops = {.upgraded = on_upgraded, .done = on_refused};
        const char *full_name = json_text(holder, "name");
        _cleanup_free_ char *name = slice_dup((Slice){full_name, strcspn(full_name, ".")});
        HttpClient *http = http_client_new(
                &link->loop,
                &(HttpClientConfig){.tls = tls, .server_name = json_flag(holder, "named") ? name : VOTER_HOST});
        HttpCall *call;
        Url url;
        int r = http && name ? url_parse(json_text(holder, "url"), 0, &url, NULL) : -ENOMEM;

        link->wants_voter = !json_flag(holder, "named");
        url.scheme = URL_HTTPS; /* a daemon with certificates also takes TLS where it serves logs without */
        r = r < 0 ? r
                  : http_client_call(http,
                                     &(HttpCallSpec){.url = &url,
                                                     .method = "POST",
                                                     .target = "/faering/v1/copy-intake",
                                                     .headers = "Connection: Upgrade\r\nUpgrade: tcp\r\n",
                                                     .body = slice_from(body),
                                                     .want_upgrade = true,
                                                     .connect_timeout = CONNECT_SEC * USEC_PER_SEC,
                                                     .head_timeout = HEAD_SEC * USEC_PER_SEC},
                                     &ops, link, &call);
        while (r >= 0 && !link->over)
                (void)uv_run(&link->loop, UV_RUN_ONCE);
        link->over = true;
        if (http)
                http_client_close(http);
        return r < 0 ? error_set(link->error, -ENOTCONN, "it serves nothing to other machines; see --serve-logs")
                     : link->r;
}

static int converse(const Job *job, const json_t *holder, json_t *request, bool pipes, Link *link) {
        const TlsSettings settings = {.cert_file = json_text(job->json, "certFile"),
                                      .key_file = json_text(job->json, "keyFile"),
                                      .ca_file = json_text(job->json, "caFile")};
        _cleanup_(tls_context_freep) TlsContext *tls = NULL;
        _cleanup_free_ char *body = json_dumps(request, JSON_COMPACT);
        int r;

        if (!*settings.cert_file)
                return error_set(link->error, -ENOTCONN,
                                 "machines send data only with certificates; run \"faering cluster secure\"");
        r = tls_context_new(&settings, &tls, link->error);
        if (r < 0)
                return r;
        if (!body || uv_loop_init(&link->loop) < 0)
                return job_out_of_memory(link->error);
        link->pipes = pipes && stream_take(&link->from, &link->loop, dup(STDIN_FILENO), &events, link) >= 0;
        if (link->pipes && stream_take(&link->to, &link->loop, dup(STDOUT_FILENO), &events, link) < 0) {
                stream_close(&link->from);
                link->pipes = false;
        }
        r = pipes == link->pipes ? call_holder(link, tls, holder, body)
                                 : error_set(link->error, -ENOTSOCK, "this rsync does not talk through sockets");
        if (link->far)
                stream_close(link->far);
        if (link->pipes) {
                stream_close(&link->from);
                stream_close(&link->to);
        }
        (void)uv_run(&link->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&link->loop);
        return r;
}

int link_ask(Job *job, const json_t *holder, json_t *request, json_t **ret, Error *error) {
        Link link = {.answer = BUFFER_INIT_LIMIT(ANSWER_MAX), .error = error};
        json_auto_t *answer = NULL;
        int r;

        if (link_is_local(job, holder))
                return intake_answer(job, json_text(job->json, "hostname"), request, ret, error);
        r = converse(job, holder, request, false, &link);
        answer = json_loads(buffer_string(&link.answer) ?: "", 0, NULL);
        buffer_deinit(&link.answer);
        if (!answer)
                return r ?: error_set(error, JOB_TEMPORARY, "it has ended the connection without an answer");
        if (*json_text(answer, "problem"))
                return error_set(error, json_flag(answer, "temporary") ? JOB_TEMPORARY : -EREMOTEIO, "%s",
                                 json_text(answer, "problem"));
        *ret = take_ptr(answer);
        return 0;
}

int link_pipe(Job *job, const json_t *holder, json_t *request, Error *error) {
        Link link = {.error = error};

        return link_is_local(job, holder) ? intake_receive(job, request, error)
                                          : converse(job, holder, request, true, &link);
}
