/*
 * Engines give and take archives only for containers, so each side gets one that never runs, from an empty image. A child
 * downloads into a pipe while this process uploads. Both containers have the data at the same path, so the archive has an
 * entry for the volume's top directory, with its owner and mode.
 */
#include "app/deploy/takeover-files.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "base/app-labels.h"
#include "base/human.h"
#include "base/json.h"
#include "os/file.h"

enum { EMPTY_ARCHIVE_BYTES = 1024, TELL_SEC = 5, TICK_MSEC = 1000, NAME_BYTES = APP_NAME_MAX + 64 };

/* The names are fixed, so that the next attempt removes what an interrupted one has left. */
typedef struct Holder {
        char name[NAME_BYTES], image[NAME_BYTES], archive[2 * NAME_BYTES];
} Holder;

static Holder holder_of(const App *app, const char *side, const char *query) {
        Holder holder;

        (void)snprintf(holder.name, sizeof(holder.name), "%s.takeover.%s", app->name, side);
        (void)snprintf(holder.image, sizeof(holder.image), APPLICATION_REGISTRY "/takeover:%s.%s", app->name, side);
        (void)snprintf(holder.archive, sizeof(holder.archive), "/containers/%s/archive?%s", holder.name, query);
        return holder;
}

static int holder_remove(DockerClient *engine, const Holder *holder) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return docker_ask_about(engine, "DELETE", "containers", holder->name, "?force=1", NULL, &answer)
                       ?: docker_ask_about(engine, "DELETE", "images", holder->image, "", NULL, &answer);
}

static int holder_make(App *app, DockerClient *engine, const Holder *holder, const json_t *mounts) {
        static const char empty[EMPTY_ARCHIVE_BYTES];
        json_auto_t *body = json_pack("{s:s, s:[s], s:{s:s, s:O}}", "Image", holder->image, "Cmd", "none", "HostConfig",
                                      "NetworkMode", "none", "Mounts", mounts);
        _cleanup_free_ char *import = str_printf("/images/create?fromSrc=-&repo=%s", holder->image),
                            *create = str_printf("/containers/create?name=%s", holder->name);
        const HttpCallSpec spec = {
                .url = &engine->endpoint, .method = "POST", .target = import, .body = {empty, sizeof(empty)}};
        _cleanup_json_answer_ JsonAnswer imported = {0}, created = {0};
        Error error = ERROR_NONE;

        if (!body || !import || !create)
                return app_out_of_memory(app);
        if (json_call(&engine->loop, engine->http, &spec, &imported, &error) < 0)
                return docker_complain_unreachable(engine, &error);
        return imported.status >= 400 ? docker_complain(engine, &imported)
                                      : docker_request(engine, "POST", create, body, &created);
}

/* ---- the two ends ---- */

/* The child counts what it passes on, in memory that both processes share. */
typedef struct Flow {
        const Ui *ui;
        const json_t *copy;
        int pipe;
        uint64_t bytes;
        Usec told;
        bool has_ended;
        Error error;
} Flow;

static void tell(Flow *flow) {
        _cleanup_buffer_ Buffer size = BUFFER_INIT;

        if (clock_monotonic() < flow->told + TELL_SEC * USEC_PER_SEC)
                return;
        flow->told = clock_monotonic();
        human_size(flow->bytes, &size);
        ui_say(flow->ui, "  %s: %s %s\n", json_text(flow->copy, "what"), buffer_string(&size) ?: "",
               flow->has_ended   ? "sent; writing the files"
               : flow->bytes > 0 ? "sent"
                                 : "sent; reading the files");
        flow->ui->flush();
}

static void on_tick(uv_timer_t *timer) {
        tell(timer->data);
}

static void on_piece(HttpCall *call, Slice bytes) {
        Flow *flow = http_call_userdata(call);

        if (http_call_status(call) != 200)
                (void)error_set(&flow->error, -EIO, "%.*s", (int)bytes.length, bytes.data);
        else if (file_write_all(flow->pipe, bytes) < 0)
                _exit(UI_FAILED);
        flow->bytes += bytes.length;
}

static void on_end(HttpCall *call, int r, const Error *error) {
        Flow *flow = http_call_userdata(call);

        if (r < 0)
                flow->error = *error;
        else if (http_call_status(call) != 200 && !flow->error.text[0])
                (void)error_set(&flow->error, -EIO, "the engine has answered %u", http_call_status(call));
        flow->has_ended = true;
}

/* In the child, which must not touch the parent's loops. */
static int download(App *app, const json_t *site, const Holder *holder, Flow *flow) {
        static const HttpCallOps ops = {.body = on_piece, .done = on_end};
        DockerClient *engine = NULL;

        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (former_open(app, site, &engine) != 0 ||
            http_client_call(engine->http, &(HttpCallSpec){.url = &engine->endpoint, .target = holder->archive}, &ops,
                             flow, NULL) < 0)
                return UI_FAILED;
        while (!flow->has_ended)
                (void)uv_run(&engine->loop, UV_RUN_ONCE);
        if (flow->error.text[0])
                ui_complain(app->ui, "cannot read %s: %s", json_text(flow->copy, "what"), flow->error.text);
        return flow->error.text[0] ? UI_FAILED : 0;
}

/* The engine may pack for long before it sends, so the connection is made only when there is something to upload. */
static int upload(App *app, const char *machine, const Holder *holder, int archive, Flow *flow) {
        _cleanup_docker_ DockerClient *engine = NULL;
        struct pollfd first = {.fd = archive, .events = POLLIN};
        uv_timer_t timer;
        int code;

        while (poll(&first, 1, TICK_MSEC) == 0)
                tell(flow);
        code = first.revents & POLLIN ? app_engine_open(app, machine, &engine) : UI_FAILED;
        if (code != 0)
                return code;
        (void)uv_timer_init(&engine->loop, &timer);
        timer.data = flow;
        (void)uv_timer_start(&timer, on_tick, TICK_MSEC, TICK_MSEC);
        code = docker_upload(engine, "PUT", holder->archive, archive);
        uv_close((uv_handle_t *)&timer, NULL);
        engine = docker_close(engine); /* before the timer's memory goes */
        return code;
}

/* An archive that is cut between two files looks whole, so only the child's exit code proves that it is. */
static int pump(App *app, const json_t *site, const json_t *copy, const char *machine, const Holder holders[static 2]) {
        Flow *flow = mmap(NULL, sizeof(*flow), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        int ends[2] = {-1, -1}, status = 1, code = UI_FAILED;
        pid_t child = -1;

        if (flow == MAP_FAILED)
                return app_out_of_memory(app);
        app->ui->flush();
        if (pipe2(ends, O_CLOEXEC) == 0) {
                *flow = (Flow){.ui = app->ui, .copy = copy, .pipe = ends[1], .told = clock_monotonic()};
                child = fork();
        }
        if (child < 0)
                ui_complain(app->ui, "cannot start the copy: %s", strerror(errno));
        (void)close(ends[child == 0 ? 0 : 1]);
        if (child == 0)
                _exit(download(app, site, &holders[0], flow));
        if (child > 0) {
                code = upload(app, machine, &holders[1], ends[0], flow);
                if (code != 0)
                        (void)kill(child, SIGKILL);
                (void)waitpid(child, &status, 0);
        }
        (void)close(ends[0]);
        (void)munmap(flow, sizeof(*flow));
        return code ?: status == 0 ? 0 : UI_FAILED;
}

/* ---- around the copy ---- */

static int prepare(App *app, DockerClient *from, DockerClient *to, const json_t *copy, const Holder holders[static 2]) {
        json_t *body = json_object_get(copy, "body");
        json_auto_t *mounts =
                json_pack("[{s:s, s:s, s:s, s:{s:b}}]", "Type", "volume", "Source", json_text(body, "Name"), "Target",
                          TAKEOVER_PLACE, "VolumeOptions", "NoCopy", true);
        _cleanup_json_answer_ JsonAnswer removed = {0}, created = {0};
        const int code = docker_ask_about(to, "DELETE", "volumes", json_text(body, "Name"), "", NULL, &removed);

        if (code != 0 || removed.status == 409)
                return code ?: docker_complain(to, &removed);
        return docker_request(to, "POST", "/volumes/create", body, &created)
                       ?: holder_make(app, to, &holders[1], mounts)
                                  ?: holder_make(app, from, &holders[0], json_object_get(copy, "mounts"));
}

/* Removes the containers. With a `copy`, it then makes them for that. */
static int arrange(App *app, const json_t *site, const json_t *copy, const char *machine,
                   const Holder holders[static 2]) {
        _cleanup_docker_ DockerClient *from = NULL, *to = NULL;
        const int old = former_open(app, site, &from) ?: holder_remove(from, &holders[0]);
        const int new = app_engine_open(app, machine, &to) ?: holder_remove(to, &holders[1]);

        return old ?: new ?: copy ? prepare(app, from, to, copy, holders) : 0;
}

int takeover_send_volume(App *app, const json_t *site, const json_t *copy, const char *machine) {
        const Holder holders[] = {holder_of(app, "from", "path=" TAKEOVER_PLACE),
                                  holder_of(app, "to", "path=/&sync=1")};
        const int code = arrange(app, site, copy, machine, holders) ?: pump(app, site, copy, machine, holders);

        return arrange(app, site, NULL, machine, holders) ?: code;
}
