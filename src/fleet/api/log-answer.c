/*
 * Merges the supervisor's log of a unit with the logs of its containers, and sends the lines as fast as the client reads.
 *
 * For an application, the supervisor's log has three kinds of lines: its own notes, the remarks of the program that runs
 * the container, and that program's copies of the container's output. The copies are incomplete, so they are dropped
 * wherever the container's own log is at hand.
 *
 * A supervisor cannot be paused. Its lines therefore wait in a queue, and the containers' logs are read once all old
 * ones have come.
 */
#include "fleet/api/log-answer.h"

#include <errno.h>
#include <inttypes.h>

#include "base/app-labels.h"
#include "fleet/api/handlers.h"
#include "fleet/api/instance-log.h"
#include "fleet/entrance/rules/log.h"
#include "fleet/entrance/rules/settings.h"

enum {
        WAITING_MAX = 16 << 20, /* bytes of the supervisor's lines; beyond, the oldest are dropped and counted */
        QUEUE_MAX = 1 << 20,    /* bytes that the client has not taken */
        COPIES_BURST =
                6000, /* copies that may follow the supervisor's last own line, though the container's log is short */
        LOOK_MSEC = 200, /* between two looks at the log of a container that is followed */
};

/* A process that has copied a container's lines. It gives them their pid. */
typedef struct Runner {
        pid_t pid;
        WallUsec last; /* its last copy */
} Runner;

typedef struct LogAnswer {
        FleetApi *api;
        HttpRequest *request; /* NULL: it is over */
        char *unit, *folder;
        LogQuery query;
        WallUsec began;
        SupervisorLog *log;
        InstanceLog containers;
        Buffer waiting; /* each SupervisorLogLine is followed by its text */
        uint64_t n_waiting, n_dropped, n_taken;
        uint64_t surplus; /* each source gives as many lines as are wanted of both, so this many are passed over */
        Buffer runners;   /* earlier ones, oldest first */
        Runner runner;    /* the latest */
        Buffer output;
        uv_timer_t timer;
        uint64_t beat_at, written_at;  /* of the loop's clock */
        bool has_old_lines, has_ended; /* as the supervisor has said */
} LogAnswer;

static void on_closed(uv_handle_t *handle) {
        LogAnswer *answer = handle->data;

        instance_log_close(&answer->containers);
        buffer_deinit(&answer->waiting);
        buffer_deinit(&answer->runners);
        buffer_deinit(&answer->output);
        free(answer->unit);
        free(answer->folder);
        free(answer);
}

/* The memory goes in a later turn. */
static void answer_close(LogAnswer *answer) {
        if (answer->log)
                supervisor_log_close(answer->api->supervisor, answer->log);
        answer->request = NULL;
        uv_close((uv_handle_t *)&answer->timer, on_closed);
}

/* ---- writing ---- */

static void put_line(LogAnswer *answer, const SupervisorLogLine *line) {
        static const char *const streams[] = {[SUPERVISOR_STREAM_OUTPUT] = "output",
                                              [SUPERVISOR_STREAM_ERROR] = "error",
                                              [SUPERVISOR_STREAM_NOTE] = "note",
                                              [SUPERVISOR_STREAM_NOTICE] = "output",
                                              [SUPERVISOR_STREAM_GAP] = "note"};
        JsonWriter json = json_writer(&answer->output);

        json_begin_object(&json);
        json_field_i64(&json, "time", line->at);
        json_field_i64(&json, "pid", line->pid);
        json_field_string(&json, "stream", streams[line->stream]);
        json_field_slice(&json, "text", line->text);
        if (line->stream == SUPERVISOR_STREAM_GAP)
                json_field_bool(&json, "gap", true);
        json_end_object(&json);
        (void)buffer_append_byte(&answer->output, '\n');
}

static void put_gap(LogAnswer *answer, WallUsec at, const char *text) {
        put_line(answer, &(SupervisorLogLine){.at = at, .stream = SUPERVISOR_STREAM_GAP, .text = slice_from(text)});
}

static void put_failure(LogAnswer *answer, const Error *error) {
        _cleanup_free_ char *text = str_printf("lines may be missing: %s", error->text);

        put_gap(answer, min_of(clock_wall(), answer->query.until), text ?: error->text);
}

/* ---- the queue ---- */

/* The text is valid until the queue changes. */
static bool peek(const LogAnswer *answer, SupervisorLogLine *ret) {
        if (answer->n_waiting == 0)
                return false;
        memcpy(ret, buffer_data(&answer->waiting), sizeof(*ret));
        ret->text.data = buffer_data(&answer->waiting) + sizeof(*ret);
        return true;
}

static void pop(LogAnswer *answer, const SupervisorLogLine *first) {
        buffer_consume(&answer->waiting, sizeof(*first) + first->text.length);
        answer->n_waiting--;
}

static void push(LogAnswer *answer, const SupervisorLogLine *line) {
        SupervisorLogLine first;

        for (; buffer_length(&answer->waiting) > WAITING_MAX && peek(answer, &first); answer->n_dropped++)
                pop(answer, &first);
        if (!buffer_reserve(&answer->waiting, sizeof(*line) + line->text.length)) {
                answer->n_dropped++;
                return;
        }
        (void)buffer_append(&answer->waiting, line, sizeof(*line));
        (void)buffer_append(&answer->waiting, line->text.data, line->text.length);
        answer->n_waiting++;
}

/* Puts out the first waiting line. False: there is none, or it is later than `next`, a container's line or NULL. */
static bool put_waiting(LogAnswer *answer, const SupervisorLogLine *next) {
        const uint64_t n_before = answer->containers.n_read - (next != NULL);
        SupervisorLogLine line;

        if (!peek(answer, &line) || (next && line.at > next->at))
                return false;
        if (answer->n_dropped > 0) {
                _cleanup_free_ char *text =
                        str_printf("%" PRIu64 " lines are missing here, because they were too many to send at once",
                                   answer->n_dropped);

                put_gap(answer, line.at, text ?: "lines are missing here");
                answer->n_dropped = 0;
        }
        if (++answer->n_taken + n_before > answer->surplus)
                put_line(answer, &line);
        pop(answer, &line);
        return true;
}

/* ---- the containers' lines ---- */

static pid_t find_pid(LogAnswer *answer, WallUsec at) {
        SupervisorState state;
        Runner earlier;

        for (; buffer_length(&answer->runners) >= sizeof(earlier); buffer_consume(&answer->runners, sizeof(earlier))) {
                memcpy(&earlier, buffer_data(&answer->runners), sizeof(earlier));
                if (earlier.last >= at)
                        return earlier.pid;
        }
        if (answer->runner.last < at && supervisor_state(answer->api->supervisor, answer->unit, &state) >= 0 &&
            state.main_pid > 0)
                return state.main_pid;
        return answer->runner.pid;
}

static void on_container_line(void *userdata, const SupervisorLogLine *line) {
        SupervisorLogLine numbered = *line;
        LogAnswer *answer = userdata;

        while (put_waiting(answer, line))
                ;
        if (answer->n_taken + answer->containers.n_read <= answer->surplus)
                return;
        if (line->stream != SUPERVISOR_STREAM_GAP)
                numbered.pid = find_pid(answer, line->at);
        put_line(answer, &numbered);
}

/* ---- sending ---- */

static void on_timer(uv_timer_t *timer);

static void wake(LogAnswer *answer) {
        (void)uv_timer_start(&answer->timer, on_timer, 0, 0);
}

/* Adds a piece to the output. False: all that is known by now is in it. */
static bool produce(LogAnswer *answer) {
        const int r = instance_log_step(&answer->containers);
        Error error;

        if (r > 0)
                return true;
        if (r < 0) {
                (void)error_set_errno(&error, r, "cannot read the container's log");
                put_failure(answer, &error);
                answer->has_ended = true;
        }
        while (put_waiting(answer, NULL))
                if (buffer_length(&answer->output) > LOG_READ_PIECE)
                        return true;
        return false;
}

/* A client must be able to tell a silent unit, or a long search, from a machine that is dead. An empty line also says that
 * the old lines are over, and a blank does not. */
static void put_sign_of_life(LogAnswer *answer, bool is_current) {
        const uint64_t now = uv_now(answer->timer.loop);

        if (is_current && !answer->has_ended && now >= answer->beat_at) {
                (void)buffer_append_byte(&answer->output, '\n');
                answer->beat_at = now + FLEET_LOG_BEAT_MSEC;
        } else if (!is_current && now >= answer->written_at + FLEET_LOG_BEAT_MSEC) {
                (void)buffer_append_string(&answer->output, " \n");
        }
        if (buffer_length(&answer->output) > 0)
                answer->written_at = now;
}

static void on_timer(uv_timer_t *timer) {
        LogAnswer *answer = timer->data;
        HttpRequest *request = answer->request;
        bool has_more;

        if (http_request_queued(request) > QUEUE_MAX)
                return; /* on_drained() goes on */
        has_more = answer->has_old_lines && produce(answer);
        put_sign_of_life(answer, answer->has_old_lines && !has_more);
        if (buffer_length(&answer->output) > 0)
                (void)http_respond_write(request, buffer_slice(&answer->output));
        if (!answer->request)
                return;
        if (buffer_failed(&answer->output) || (!has_more && answer->has_ended)) {
                http_request_set_gone(request, NULL, false);
                http_request_set_drained(request, NULL);
                answer_close(answer);
                (buffer_failed(&answer->output) ? http_respond_abort : http_respond_end)(request);
                return;
        }
        buffer_clear(&answer->output);
        /* libuv runs a timer without delay again before it turns to other work. */
        (void)uv_timer_start(timer, on_timer,
                             has_more                           ? 1
                             : answer->containers.n_sources > 0 ? LOOK_MSEC
                                                                : FLEET_LOG_BEAT_MSEC,
                             0);
}

static void on_drained(HttpRequest *request) {
        LogAnswer *answer = http_request_data(request);

        if (!uv_is_active((uv_handle_t *)&answer->timer))
                (void)uv_timer_start(&answer->timer, on_timer, 1, 0);
}

static void on_gone(HttpRequest *request) {
        answer_close(http_request_data(request));
}

/* ---- the supervisor's lines ---- */

static bool may_be_copy(const LogAnswer *answer, const SupervisorLogLine *line) {
        return line->stream == SUPERVISOR_STREAM_OUTPUT || line->stream == SUPERVISOR_STREAM_GAP ||
               (line->stream == SUPERVISOR_STREAM_ERROR && !answer->api->supervisor->ops->keeps_errors_apart);
}

/* Another process may have another container. */
static void note_runner(LogAnswer *answer, const SupervisorLogLine *line) {
        Error error = ERROR_NONE;

        if (line->pid == 0)
                return;
        if (line->pid != answer->runner.pid) {
                if (answer->containers.n_sources > 0 && answer->runner.pid != 0)
                        (void)buffer_append(&answer->runners, &answer->runner, sizeof(answer->runner));
                if (line->at >= answer->began && instance_log_refresh(&answer->containers, &error) < 0)
                        put_failure(answer, &error);
        }
        answer->runner = (Runner){.pid = line->pid, .last = line->at};
}

static bool tells_of_gap(Slice text) {
        const size_t length = strlen(APPLICATION_LOG_GAP);

        return text.length > length && memcmp(text.data + text.length - length, APPLICATION_LOG_GAP, length) == 0;
}

static void on_line(void *userdata, const SupervisorLogLine *line) {
        SupervisorLogLine kept = *line;
        LogAnswer *answer = userdata;

        if (answer->has_old_lines)
                wake(answer);
        if (may_be_copy(answer, line)) {
                note_runner(answer, line);
                if (instance_log_covers(&answer->containers, line->at))
                        return;
        }
        if (tells_of_gap(line->text))
                kept.stream = SUPERVISOR_STREAM_GAP;
        if (line->at >= answer->query.since && line->at <= answer->query.until)
                push(answer, &kept);
}

static void on_caught_up(void *userdata) {
        LogAnswer *answer = userdata;
        const uint64_t found = answer->containers.in_tail + answer->n_waiting;

        if (!answer->has_old_lines && !answer->query.is_span)
                answer->surplus = found - min_of(found, answer->query.lines);
        answer->has_old_lines = true;
        wake(answer);
}

static void on_end(void *userdata, int r, const Error *error) {
        LogAnswer *answer = userdata;

        if (r < 0)
                put_failure(answer, error);
        answer->has_ended = true;
        on_caught_up(answer);
}

/* The containers come first, because they decide which of the supervisor's lines are copies. */
static int open_sources(LogAnswer *answer, Error *error) {
        static const SupervisorLogEvents events = {.line = on_line, .end = on_end, .caught_up = on_caught_up};
        Supervisor *supervisor = answer->api->supervisor;
        const LogQuery *query = &answer->query;
        Error trouble = ERROR_NONE;
        int r;

        if (query->is_span) /* an older daemon ignores the span, also if it only passes the request on */
                (void)buffer_append_string(&answer->output, "{\"span\":true}\n");
        if (str_equals(answer->unit, ENTRANCE_UNIT) &&
            !(answer->folder = str_printf("%s/" ENTRANCE_LOG_FOLDER, answer->api->state_dir)))
                return -ENOMEM;
        answer->containers = (InstanceLog){.unit = answer->unit,
                                           .folder = answer->folder,
                                           .since = query->since,
                                           .until = query->until,
                                           .line = on_container_line,
                                           .userdata = answer};
        if (instance_log_open(&answer->containers, query->is_span ? UINT64_MAX : query->lines, &trouble) < 0)
                put_failure(answer, &trouble);
        r = supervisor_log_open(supervisor, answer->unit,
                                query->lines + (answer->containers.n_sources > 0 ? COPIES_BURST : 0), query->follow,
                                &events, answer, &answer->log, error);
        if (r >= 0 && query->is_span && supervisor->ops->log_widen)
                supervisor->ops->log_widen(answer->log, query->since);
        return r;
}

void fleet_log_answer(FleetApi *api, HttpRequest *request, const char *unit, const LogQuery *query) {
        LogAnswer *answer = calloc(1, sizeof(*answer));
        Error error = {"out of memory"};
        int r;

        if (!answer) {
                fleet_fail(request, 500, error.text);
                return;
        }
        *answer = (LogAnswer){
                .api = api, .request = request, .unit = strdup(unit), .query = *query, .began = clock_wall()};
        (void)uv_timer_init(http_request_loop(request), &answer->timer);
        answer->timer.data = answer;
        answer->written_at = uv_now(answer->timer.loop);
        r = answer->unit ? open_sources(answer, &error) : -ENOMEM;
        if (r < 0) {
                answer_close(answer);
                fleet_fail(request, r == -ENOENT ? 404 : 500, error.text);
                return;
        }
        wake(answer);
        http_request_set_data(request, answer);
        http_request_set_gone(request, on_gone, true);
        http_request_set_drained(request, on_drained);
        http_respond_begin(request, 200, "Content-Type: application/x-ndjson\r\n", UINT64_MAX);
}
