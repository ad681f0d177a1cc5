/*
 * A shell cannot know the length of what tar or git will print. So a body ends with a random mark, which this side chooses
 * for each link, and which no file can therefore contain.
 */
#include "os/caller-link.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "base/encode.h"
#include "base/map.h"
#include "base/random.h"
#include "base/text.h"
#include "os/caller.h"

enum {
        MARK_BYTES = 16,
        PIECE = 1 << 16,
        REMARK_MAX = 1 << 16,
        AHEAD_BODY_MAX = 1 << 16,
};

typedef struct Link {
        int input, output;
        int loss; /* 0, or why the link is no longer used */
        bool is_patient, interrupts;
        Buffer mark;
        Buffer arrived;   /* what has not been consumed */
        size_t lent;      /* the bytes at its front that caller_link_read() has returned */
        Map answers;      /* request → CallerAnswer */
        StringList ahead; /* the requests whose answers come next */
} Link;

static Link own;
static CallerAnswer without_memory = {.result = -ENOMEM};

/* ---- bytes ---- */

static int lose(int r) {
        own.loss = own.loss ?: r;
        return own.loss;
}

static int await(int fd, short events) {
        const int count =
                TEMP_FAILURE_RETRY(poll(&(struct pollfd){fd, events, 0}, 1, own.is_patient ? -1 : CALLER_SILENCE_MSEC));

        return count > 0 ? 0 : lose(-ETIMEDOUT);
}

static int put(Slice bytes) {
        while (bytes.length > 0 && own.loss == 0 && await(own.output, POLLOUT) == 0) {
                const ssize_t length = write(own.output, bytes.data, min_of(bytes.length, (size_t)PIECE));

                if (length < 0 && errno != EAGAIN && errno != EINTR)
                        return lose(-ECONNRESET);
                if (length > 0)
                        bytes = (Slice){bytes.data + length, bytes.length - (size_t)length};
        }
        return own.loss;
}

static int receive_more(void) {
        void *room = buffer_reserve(&own.arrived, PIECE);
        ssize_t length;

        if (!room)
                return lose(-ENOMEM);
        if (own.loss < 0 || await(own.input, POLLIN) < 0)
                return own.loss;
        length = read(own.input, room, PIECE);
        if (length == 0 && own.interrupts)
                (void)raise(SIGINT);
        if (length == 0 || (length < 0 && errno != EAGAIN && errno != EINTR))
                return lose(-ECONNRESET);
        buffer_commit(&own.arrived, (size_t)max_of(length, (ssize_t)0));
        return 0;
}

Slice caller_link_read(void) {
        const Slice mark = buffer_text(&own.mark);

        buffer_consume(&own.arrived, own.lent);
        own.lent = 0;
        while (own.loss == 0) {
                const Slice text = buffer_text(&own.arrived);
                const char *end = memmem(text.data, text.length, mark.data, mark.length);

                /* The last bytes could be the beginning of the mark. */
                own.lent = end ? (size_t)(end - text.data) : text.length - min_of(text.length, mark.length);
                if (end || own.lent > 0)
                        return (Slice){text.data, own.lent};
                (void)receive_more();
        }
        return (Slice){"", 0};
}

bool caller_link_is_at_end(void) {
        const bool is_at_end = caller_link_read().length == 0;

        own.lent = 0;
        return is_at_end;
}

/* ---- answers ---- */

static int judge(Slice status, Buffer *remark) {
        if (slice_equals(status, slice_from("ok")))
                return 0;
        if (slice_equals(status, slice_from("missing")))
                return -ENOENT;
        if (slice_equals(status, slice_from("refused")))
                return -EPERM;
        if (slice_equals(status, slice_from("unknown")))
                return -EOPNOTSUPP;
        return strstr(text_of(remark), "Permission denied") ? -EACCES : -EIO; /* tar and find have no codes */
}

/* Reads "MARK STATUS REMARK". */
static int read_trailer(Buffer *remark) {
        Slice line, status = {0};
        const char *end;
        int r;

        while (caller_link_read().length > 0)
                continue;
        while (own.loss == 0 && !memchr(buffer_data(&own.arrived), '\n', buffer_length(&own.arrived)))
                (void)(buffer_length(&own.arrived) > REMARK_MAX ? lose(-ECONNRESET) : receive_more());
        if (own.loss < 0)
                return own.loss;
        line = buffer_text(&own.arrived);
        end = memchr(line.data, '\n', line.length);
        line.length = (size_t)(end - line.data);
        (void)slice_split(&line, ' ', &status);
        (void)slice_split(&line, ' ', &status);
        if (line.data && buffer_append(remark, line.data, line.length) < 0)
                return lose(-ENOMEM);
        r = judge(status, remark);
        buffer_consume(&own.arrived, (size_t)(end + 1 - buffer_data(&own.arrived)));
        return r;
}

int caller_link_explain(int result, const Buffer *remark, Error *error) {
        if (result == -EOPNOTSUPP)
                return error_set(
                        error, result,
                        "the script on your computer is too old for this. \"faering context script | sh\" renews it");
        if (result == -ECONNRESET || result == -ETIMEDOUT)
                return error_set(error, result, "the connection to your computer is lost");
        if (result < 0 && buffer_length(remark) > 0 && result != -EMSGSIZE)
                return error_set(error, result, "%.*s", (int)buffer_length(remark), buffer_data(remark));
        return result < 0 ? error_set(error, result, "%s", strerror(-result)) : 0;
}

int caller_link_finish(Error *error) {
        _cleanup_buffer_ Buffer remark = BUFFER_INIT;
        const int r = read_trailer(&remark);

        return caller_link_explain(r, &remark, error);
}

static void read_answer(CallerAnswer *answer, size_t max) {
        answer->body = BUFFER_INIT_LIMIT(max);
        for (Slice piece = caller_link_read(); piece.length > 0; piece = caller_link_read())
                if (buffer_append(&answer->body, piece.data, piece.length) < 0)
                        break;
        answer->result = read_trailer(&answer->remark) ?: buffer_failed(&answer->body);
        answer->body.limit = 0;
}

static void catch_up(void) {
        for (size_t i = 0; i < own.ahead.length; i++)
                read_answer(map_get(&own.answers, slice_from(own.ahead.items[i])), AHEAD_BODY_MAX);
        string_list_deinit(&own.ahead);
}

/* ---- requests ---- */

static int put_line(const char *request) {
        _cleanup_free_ char *line = request ? str_printf("+ %s\n", request) : NULL;

        if (!line)
                return -ENOMEM;
        return strchr(request, '\n') ? -EILSEQ : put(slice_from(line));
}

static char *format_request(const char *format, va_list arguments) _printf_(1, 0);
static char *format_request(const char *format, va_list arguments) {
        _cleanup_buffer_ Buffer request = BUFFER_INIT;

        (void)buffer_vprintf(&request, format, arguments);
        return buffer_steal_string(&request, NULL);
}

#define FORMAT_INTO(request, format)                                                                                   \
        do {                                                                                                           \
                va_list arguments;                                                                                     \
                                                                                                                       \
                va_start(arguments, format);                                                                           \
                (request) = format_request(format, arguments);                                                         \
                va_end(arguments);                                                                                     \
        } while (0)

/* Sends the request. The new answer has the result of that. */
static CallerAnswer *begin(const char *request) {
        CallerAnswer *answer = calloc(1, sizeof(*answer));

        if (!answer)
                return &without_memory;
        answer->request = strdup(request);
        if (!answer->request || map_put(&own.answers, slice_from(answer->request), answer, NULL) < 0) {
                free(answer->request);
                free(answer);
                return &without_memory;
        }
        answer->result = put_line(request);
        return answer;
}

void caller_link_ask_ahead(const char *format, ...) {
        _cleanup_free_ char *request = NULL;

        FORMAT_INTO(request, format);
        if (!request || map_get(&own.answers, slice_from(request)))
                return;
        if (begin(request)->result == 0 && string_list_add(&own.ahead, request) < 0)
                (void)lose(-ENOMEM);
}

CallerAnswer *caller_link_ask(size_t max, const char *format, ...) {
        _cleanup_free_ char *request = NULL;
        CallerAnswer *answer;
        bool is_new;

        FORMAT_INTO(request, format);
        if (!request)
                return &without_memory;
        answer = map_get(&own.answers, slice_from(request));
        is_new = !answer;
        if (is_new)
                answer = begin(request);
        catch_up();
        if (is_new && answer->result == 0)
                read_answer(answer, max);
        return answer;
}

const CallerAnswer *caller_link_recall(const char *format, ...) {
        _cleanup_free_ char *request = NULL;

        FORMAT_INTO(request, format);
        catch_up();
        return request ? map_get(&own.answers, slice_from(request)) : NULL;
}

int caller_link_tell(const char *format, ...) {
        _cleanup_free_ char *request = NULL;

        FORMAT_INTO(request, format);
        return put_line(request);
}

int caller_link_send(Slice data, const char *format, ...) {
        _cleanup_free_ char *request = NULL;

        FORMAT_INTO(request, format);
        catch_up();
        return put_line(request) ?: put(data);
}

/* ---- the link ---- */

/* A login shell may have printed something without a line break before. */
const char *caller_link_begin(int input, int output) {
        uint8_t secret[MARK_BYTES];

        caller_link_close();
        own.input = input;
        own.output = output;
        random_secret(secret, sizeof(secret));
        if (encode_hex(&own.mark, secret, sizeof(secret)) < 0)
                (void)lose(-ENOMEM);
        (void)put(slice_from("\n"));
        return text_of(&own.mark);
}

void caller_link_close(void) {
        map_foreach (&own.answers, entry) {
                CallerAnswer *answer = entry->value;

                buffer_deinit(&answer->body);
                buffer_deinit(&answer->remark);
                free(answer->request);
                free(answer);
        }
        map_deinit(&own.answers);
        string_list_deinit(&own.ahead);
        buffer_deinit(&own.arrived);
        buffer_deinit(&own.mark);
        own = (Link){0};
}

void caller_link_wait_patiently(bool is_patient) {
        own.is_patient = is_patient;
}

void caller_link_interrupt_at_end(void) {
        own.interrupts = true;
}

void caller_link_abandon(void) {
        (void)lose(-EBUSY);
}
