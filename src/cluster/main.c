/* faering-join: options, set-up, run, tear-down. */
#include <signal.h>
#include <stdio.h>

#include "base/log.h"
#include "base/version.h"
#include "cluster/join-server.h"
#include "daemon/service-manager.h"
#include "daemon/stop-signals.h"

/* Exit codes, documented in the manual page. */
enum { EXIT_OK = 0, EXIT_FAILED = 1, EXIT_USAGE = 2 };

static void on_stop(void *userdata, bool interrupted) {
        log_info("%s: stopping", interrupted ? "interrupted" : "asked to stop");
        service_manager_stopping();
        join_server_stop(userdata);
}

static int run(const JoinSettings *settings) {
        JoinServer *server = NULL;
        Error error = ERROR_NONE;
        ServiceManager manager;
        StopSignals signals;
        uv_loop_t loop;

        if (uv_loop_init(&loop) < 0)
                return EXIT_FAILED;
        if (join_server_new(&loop, settings, &server, &error) < 0) {
                log_error("%s", error.text[0] ? error.text : "out of memory");
                return EXIT_FAILED;
        }
        stop_signals_init(&signals, &loop, on_stop, server);
        log_info("machines that have a token can join at %s", settings->listen);
        service_manager_init(&manager);
        service_manager_ready(&manager);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        stop_signals_close(&signals);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        (void)join_server_free(server);
        (void)uv_loop_close(&loop);
        uv_library_shutdown(); /* OpenSSL frees the state of the pool's threads only if they end before exit() */
        return EXIT_OK;
}

static int print_help(void) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (join_settings_format_help(&text) < 0)
                return EXIT_FAILED;
        (void)fwrite(buffer_data(&text), 1, buffer_length(&text), stdout);
        return EXIT_OK;
}

int main(int argc, char **argv) {
        _cleanup_(join_settings_deinit) JoinSettings settings = {0};
        Error error = ERROR_NONE;

        log_init("faering-join", LOG_LEVEL_INFO);
        if (join_settings_parse(argc, argv, &settings, &error) < 0) {
                log_error("%s", error.text[0] ? error.text : "out of memory");
                return EXIT_USAGE;
        }
        if (settings.help)
                return print_help();
        if (settings.version) {
                printf("faering-join %s\n", FAERING_VERSION);
                return EXIT_OK;
        }
        (void)signal(SIGPIPE, SIG_IGN);
        return run(&settings);
}
