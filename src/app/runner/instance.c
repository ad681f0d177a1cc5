/*
 * Follows the container of an instance through its runs. An end of its own is the unit's end, and Restart= decides what comes
 * next. After "docker stop", "kill" or "rm", Docker ignores the restart policy. So the unit stays, tells fleet, and waits for
 * "docker start". Each turn decides from what the engine says now, so a lost connection loses nothing.
 */
#include "app/runner/instance.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "base/unit-clients.h"
#include "client/docker/events.h"
#include "os/file.h"
#include "os/unix-socket.h"

#define PATIENCE (5 * USEC_PER_SEC)

enum { HEAD_MAX = 4096 };

typedef struct Following {
        DockerClient *engine;
        const char *path;
        Waiter waiter;
        bool rests;     /* fleet knows that the container is stopped */
        bool is_fresh;  /* the stream was opened before the start, so it has all output, and ends */
        bool is_lonely; /* the log says that the engine is away */
} Following;

/* ---- the files beside container.json ---- */

static char *file_beside(const char *path, const char *name) {
        const char *slash = strrchr(path, '/');

        return str_printf("%.*s%s", slash ? (int)(slash + 1 - path) : 0, path, name);
}

/* fleet writes the file for a restart by Restart=, and removes it when it starts the unit itself. */
static bool is_restart(const char *path, Usec *ret_until) {
        _cleanup_free_ char *file = file_beside(path, UNIT_CLIENT_PAUSE_FILE);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return file && file_read(file, FILE_PIECE, &text, NULL) >= 0 &&
               str_parse_u64(slice_trim(buffer_slice(&text)), UINT64_MAX, ret_until) >= 0;
}

void runner_await_restart(DockerClient *engine, const char *path) {
        const Usec now = clock_monotonic();
        Usec until;

        if (is_restart(path, &until) && until > now)
                docker_pause(engine, (unsigned)(min_of(until - now, UNIT_CLIENT_PAUSE_MAX) / USEC_PER_MSEC));
}

/* `word` NULL: somebody has started the container again. */
static void tell_fleet(Following *following, const char *word) {
        _cleanup_free_ char *file = file_beside(following->path, UNIT_CLIENT_STOP_FILE);
        _cleanup_free_ char *directory = file_beside(following->path, "");
        _cleanup_free_ char *text = str_printf("%d %s", (int)getpid(), word ?: "");
        Error error = {.text = "out of memory"};

        following->rests = word;
        if (!file || !directory || !text ||
            (word ? file_replace(file, S_IRUSR | S_IWUSR, slice_from(text), false, &error)
                  : file_remove_tree(file, &error)) < 0)
                ui_complain(following->engine->ui, "cannot tell fleet the state of the container: %s", error.text);
        else
                (void)utimensat(AT_FDCWD, directory, NULL, 0);
}

/* ---- the engine ---- */

/* It does not wait for the engine, since SIGTERM must be seen. Returns whether the answer says how the container is. */
static bool inspect(const Following *following, JsonAnswer *ret) {
        _cleanup_free_ char *target = docker_target("containers", following->waiter.id, "/json");
        DockerClient *engine = following->engine;
        const HttpCallSpec spec = {.url = &engine->endpoint, .target = target, .head_timeout = PATIENCE};

        return target && json_call(&engine->loop, engine->http, &spec, ret, NULL) >= 0 &&
               (ret->status == 404 || json_is_object(json_object_get(ret->json, "State")));
}

/* Reads byte by byte, since all that follows the head is the waiter's. */
static bool read_head(int fd) {
        char head[HEAD_MAX] = "";

        for (size_t length = 0; !str_ends_with(head, "\r\n\r\n"); length++)
                if (length == sizeof(head) - 1 ||
                    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, PATIENCE / USEC_PER_MSEC) <= 0 ||
                    read(fd, &head[length], 1) != 1)
                        return false;
        return str_starts_with(head, "HTTP/1.1 101") || str_starts_with(head, "HTTP/1.1 200");
}

static void close_stream(Following *following) {
        cleanup_close(&following->waiter.stream);
        following->waiter.stream = -1;
        following->is_fresh = false;
}

/* Gives the waiter the stream for that job. It has none if the engine does not answer, or refuses. */
static void open_stream(Following *following, WaiterJob job) {
        Waiter *waiter = &following->waiter;
        _cleanup_close_ int fd = unix_socket_connect(following->engine->endpoint.host);
        _cleanup_free_ char *filters =
                str_printf("{\"event\":[\"start\",\"destroy\"],\"container\":[\"%s\"]}", waiter->id);
        _cleanup_buffer_ Buffer request = BUFFER_INIT;

        close_stream(following);
        waiter->job = job;
        if (job == WAITER_RESTS) {
                (void)buffer_append_string(&request, "GET /events?");
                docker_add_query(&request, "filters", filters);
                (void)buffer_append_string(&request, " HTTP/1.1\r\nHost: engine\r\n\r\n");
        } else {
                (void)buffer_printf(&request,
                                    "POST /containers/%s/attach?stderr=1&stdout=1&stream=1 HTTP/1.1\r\nHost: engine\r\n"
                                    "Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 0\r\n\r\n",
                                    waiter->id);
        }
        if (fd >= 0 && filters && !buffer_failed(&request) && file_write_all(fd, buffer_slice(&request)) >= 0 &&
            read_head(fd) && fcntl(fd, F_SETFD, 0) == 0)
                waiter->stream = take_fd(fd);
}

/* ---- deciding ---- */

/* Only Faering's engine says that. NULL: the container is dockerd's, or the engine is an earlier release. */
static const json_t *stop_mark(const json_t *container) {
        return json_object_get(json_object_get(container, "State"), UNIT_CLIENT_STOP_MEMBER);
}

/* The driver journald writes the lines to the journal itself. fleet finds them in the log file of our engine. */
static WaiterJob choose_job(const json_t *container) {
        const char *driver = json_text(json_object_get(json_object_get(container, "HostConfig"), "LogConfig"), "Type");

        if (str_equals(driver, "none") || (str_equals(driver, "journald") && stop_mark(container)))
                return WAITER_DROPS;
        return json_flag(json_object_get(container, "Config"), "Tty") ? WAITER_COPIES_TERMINAL : WAITER_COPIES;
}

/* Of a container that does not run. One that rests goes on with that until it has had another run. */
static bool is_stopped_by_hand(const Following *following, const json_t *container) {
        const Waiter *waiter = &following->waiter;
        const WallUsec since = docker_lately(waiter->begun);

        if (following->rests && str_equals(waiter->run, json_text(json_object_get(container, "State"), "StartedAt")))
                return true;
        if (stop_mark(container))
                return json_is_true(stop_mark(container));
        return docker_has_event(following->engine, waiter->id, since, "kill") ||
               docker_has_event(following->engine, waiter->id, since, "stop");
}

/* An engine that goes down with its machine stops its containers, and a job that then exits with 0 has not finished. */
static int conclude(const Following *following, const json_t *state) {
        const int code = (int)(json_int(state, "ExitCode") & 0xff);
        const Waiter *waiter = &following->waiter;

        if (code == 0 && str_equals(waiter->run, json_text(state, "StartedAt")) &&
            docker_has_event(following->engine, waiter->id, docker_lately(waiter->begun), "stop"))
                waiter_end();
        if (code != 0 && json_flag(state, "OOMKilled"))
                ui_complain(following->engine->ui, UNIT_CLIENT_NO_MEMORY);
        return code;
}

/* ---- waiting ---- */

/* Without faering-waiter, this program waits itself, and only needs more memory. */
static void wait_for_news(Following *following) {
        _cleanup_string_list_ StringList words = {0};
        _cleanup_buffer_ Buffer line = BUFFER_INIT;
        _cleanup_free_ char **argv = NULL;
        Waiter *waiter = &following->waiter;
        Slice rest, word;

        (void)file_read("/proc/self/cmdline", FILE_SMALL_MAX, &line, NULL);
        for (rest = buffer_slice(&line); rest.length > 0 && slice_split(&rest, '\0', &word);)
                if (string_list_add_slice(&words, word) < 0)
                        break;
        argv = rest.length == 0 && words.length > 0 ? calloc(words.length + 1, sizeof(*argv)) : NULL;
        if (argv && waiter->client >= 0 && waiter->program >= 0) {
                memcpy(argv, words.items, words.length * sizeof(*argv));
                (void)waiter_pass(waiter, waiter->program, argv);
        }
        waiter_wait(waiter);
        close_stream(following);
}

static void miss_engine(Following *following) {
        if (!following->is_lonely && !following->rests)
                ui_complain(following->engine->ui,
                            "lost the connection to the engine; the container keeps running. Waiting for the engine");
        following->is_lonely = true;
        docker_pause(following->engine, DOCKER_PAUSE_MSEC);
}

/* Notes what has become of the container since the last wait. */
static void note_run(Following *following, const json_t *state) {
        Waiter *waiter = &following->waiter;
        const bool runs = json_flag(state, "Running");
        const bool is_new = !str_equals(waiter->run, json_text(state, "StartedAt"));

        if (*waiter->run && (is_new || (runs && following->rests))) {
                ui_complain(following->engine->ui, "somebody has started the container again");
                waiter->begun = clock_wall();
                tell_fleet(following, NULL);
        }
        TEXT_COPY(waiter->run, json_text(state, "StartedAt"));
}

static int follow(Following *following) {
        Waiter *waiter = &following->waiter;
        const Ui *ui = following->engine->ui;

        for (;;) {
                _cleanup_json_answer_ JsonAnswer found = {0};
                const json_t *state;
                WaiterJob job = WAITER_RESTS;

                if (waiter_must_end())
                        waiter_wait(waiter); /* it stops the container, and does not return */
                if (!inspect(following, &found)) {
                        miss_engine(following);
                        continue;
                }
                if (found.status == 404) {
                        ui_complain(ui, "somebody has removed the container");
                        tell_fleet(following, UNIT_CLIENT_REMOVED);
                        close_stream(following);
                        waiter->job = WAITER_RESTS;
                        wait_for_news(following);
                        continue;
                }
                state = json_object_get(found.json, "State");
                if (json_flag(state, "Running")) {
                        job = choose_job(found.json);
                } else if (following->is_fresh) {
                        job = waiter->job; /* the first run has been short, and its output is still in the stream */
                } else if (!is_stopped_by_hand(following, found.json)) {
                        return conclude(following, state);
                }
                /* The container is looked at again once the stream is open, so that no change falls between the two. */
                if (waiter->stream < 0 || waiter->job != job) {
                        open_stream(following, job);
                        if (waiter->stream < 0)
                                docker_pause(following->engine, DOCKER_PAUSE_MSEC);
                        continue;
                }
                note_run(following, state);
                if (job == WAITER_RESTS && !following->rests) {
                        ui_complain(ui, "somebody has stopped the container");
                        tell_fleet(following, UNIT_CLIENT_STOPPED);
                }
                wait_for_news(following);
        }
}

/* ---- the beginning ---- */

/* The descriptors must stay open over an execution. */
static void open_programs(Waiter *waiter) {
        static const char *const places[] = {"../libexec/faering/faering-waiter", "../sbin/faering-waiter",
                                             "../app/runner/faering-waiter"};
        _cleanup_free_ char *program = file_beside_program(places, ARRAY_SIZE(places));

        waiter->client = open("/proc/self/exe", O_PATH);        // NOLINT(android-cloexec-open)
        waiter->program = program ? open(program, O_PATH) : -1; // NOLINT(android-cloexec-open)
}

int runner_start_instance(DockerClient *engine, const char *path, const char *id) {
        Following following = {.engine = engine, .path = path, .waiter = {.stream = -1, .begun = clock_wall()}};
        _cleanup_json_answer_ JsonAnswer found = {0}, answer = {0};
        Usec until;

        TEXT_COPY(following.waiter.id, id);
        open_programs(&following.waiter);
        if (docker_ask_about(engine, "GET", "containers", id, "/json", NULL, &found) != 0)
                return UI_FAILED;
        waiter_hold_signals();
        /* A stop between two runs cancels the restart, as in Docker. */
        if (json_is_true(stop_mark(found.json)) && is_restart(path, &until))
                return follow(&following);
        open_stream(&following, choose_job(found.json));
        following.is_fresh = following.waiter.stream >= 0;
        if (docker_ask_about(engine, "POST", "containers", id, "/start", NULL, &answer) != 0)
                return UI_FAILED;
        return answer.status < 400 ? follow(&following) : docker_complain(engine, &answer);
}

int runner_resume_instance(DockerClient *engine, const char *path, const Waiter *waiter) {
        Following following = {.engine = engine, .path = path, .waiter = *waiter, .rests = waiter->job == WAITER_RESTS};

        close_stream(&following);
        return follow(&following);
}
