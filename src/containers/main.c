/* faering-containers: options, set-up, run, tear-down. */
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/oom-score.h"
#include "base/version.h"
#include "containers/engine/dependents.h"
#include "containers/daemon-file.h"
#include "containers/server.h"
#include "containers/shim/runtime-call.h"
#include "daemon/activation.h"
#include "daemon/resident.h"
#include "daemon/service-manager.h"
#include "daemon/stop-signals.h"

/* Exit codes, documented in the manual page. */
enum { EXIT_OK = 0, EXIT_FAILED = 1, EXIT_USAGE = 2 };

enum { TRIM_MSEC = 2000 };

typedef struct Program {
        ContainersServer *server;
        ApiSockets sockets;
        StopSignals stop;
        uv_signal_t hangup;
        uv_check_t turn;
        uv_timer_t trim;
        bool executes_again;
        int kept; /* clients for the next life; -1: none */
} Program;

static void on_stop(void *userdata, bool interrupted) {
        Program *program = userdata;

        log_info("%s: stopping; containers keep running", interrupted ? "interrupted" : "asked to stop");
        service_manager_stopping();
        program->kept = containers_server_stop(program->server);
        if (program->kept >= 0)
                service_manager_keep(program->kept);
        api_sockets_close(&program->sockets, !own_unit_comes_back());
}

/* An upgrade: systemd would stop and start all units that require this one together with it if it were restarted. */
static void on_hangup(uv_signal_t *handle, int number) {
        Program *program = handle->data;

        (void)number;
        log_info("re-executing; containers are kept");
        program->executes_again = true;
        program->kept = containers_server_stop(program->server);
}

static void signals_init(Program *program, uv_loop_t *loop) {
        stop_signals_init(&program->stop, loop, on_stop, program);
        (void)uv_signal_init(loop, &program->hangup);
        program->hangup.data = program;
        (void)uv_signal_start(&program->hangup, on_hangup, SIGHUP);
        uv_unref((uv_handle_t *)&program->hangup);
}

static void on_turn(uv_check_t *turn);

static void on_trim(uv_timer_t *trim) {
        Program *program = trim->data;

        (void)malloc_trim(0);
        (void)uv_check_start(&program->turn, on_turn);
}

static void on_turn(uv_check_t *turn) {
        Program *program = turn->data;

        (void)uv_check_stop(turn);
        (void)uv_timer_start(&program->trim, on_trim, TRIM_MSEC, 0);
}

/* free() gives back only the end of the heap. The holes follow a while after any work. */
static void trim_init(Program *program, uv_loop_t *loop) {
        (void)uv_check_init(loop, &program->turn);
        (void)uv_timer_init(loop, &program->trim);
        program->turn.data = program->trim.data = program;
        uv_unref((uv_handle_t *)&program->turn);
        uv_unref((uv_handle_t *)&program->trim);
        on_turn(&program->turn);
}

static int run(const ContainersSettings *settings, char **argv) {
        ContainersServer *server = NULL;
        Error error = ERROR_NONE;
        ServiceManager manager;
        Program program = {0};
        uv_loop_t loop;
        int kept, r;

        if (uv_loop_init(&loop) < 0)
                return EXIT_FAILED;
        kept = activation_take_kept();
        r = api_sockets_init(&program.sockets, &error);
        if (r >= 0)
                r = runtime_call_check_machine(&error);
        if (r >= 0)
                r = containers_server_new(&loop, settings, kept, &server, &error);
        if (r >= 0)
                r = containers_server_start(server, &program.sockets, &error);
        if (r < 0) {
                log_error("%s", error.text[0] ? error.text : "out of memory");
                api_sockets_close(&program.sockets, true);
                containers_server_free(server);
                (void)uv_loop_close(&loop);
                return EXIT_FAILED;
        }
        program.server = server;
        signals_init(&program, &loop);
        trim_init(&program, &loop);
        log_info("serving at %s with %s", settings->listen.items[0], containers_server_runtime(server));
        service_manager_init(&manager);
        resident_keep_code();
        service_manager_ready(&manager);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        stop_signals_close(&program.stop);
        uv_close((uv_handle_t *)&program.hangup, NULL);
        uv_close((uv_handle_t *)&program.turn, NULL);
        uv_close((uv_handle_t *)&program.trim, NULL);
        containers_server_free(server);
        (void)uv_loop_close(&loop);
        if (!program.executes_again || !stop_signals_prepare_exec())
                return EXIT_OK;
        (void)signal(SIGHUP, SIG_IGN); /* until the next life listens to it */
        if (api_sockets_hand_over(&program.sockets, program.kept) < 0)
                log_warning("clients are disconnected, and containers that have mounted the API's socket need a restart");
        oom_score_unprotect(); /* an earlier version would pass the score on to containers */
        (void)execvp(argv[0], argv);
        log_error("cannot execute %s: %s", argv[0], strerror(errno));
        return EXIT_FAILED;
}

static int print_help(void) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (containers_settings_format_help(&text) < 0)
                return EXIT_FAILED;
        (void)fwrite(buffer_data(&text), 1, buffer_length(&text), stdout);
        return EXIT_OK;
}

int main(int argc, char **argv) {
        _cleanup_(containers_settings_deinit) ContainersSettings settings = {0};
        Error error = ERROR_NONE;

        log_init("faering-containers", LOG_LEVEL_INFO);
        if (containers_settings_parse(argc, argv, &settings, &error) < 0) {
                log_error("%s", error.text[0] ? error.text : "out of memory");
                api_sockets_refuse();
                return EXIT_USAGE;
        }
        if (settings.help)
                return print_help();
        if (settings.version) {
                printf("faering-containers " VERSION_FORMAT "\n", version_commit);
                return EXIT_OK;
        }
        if (settings.debug)
                log_set_level(LOG_LEVEL_DEBUG);
        daemon_file_use_registries(&settings);
        (void)mallopt(M_ARENA_MAX, 1); /* an arena for each thread would keep what that thread once needed */
        (void)umask(022);              /* files that containers see have the modes they are given */
        (void)signal(SIGPIPE, SIG_IGN);
        (void)signal(SIGHUP, SIG_IGN); /* until it is listened to */
        oom_score_protect();           /* a reload does not apply the unit's setting; shims inherit it */
        return run(&settings, argv);
}
