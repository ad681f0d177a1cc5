#include "daemon/stop-signals.h"

#include <signal.h>
#include <stdatomic.h>

static const int numbers[] = {SIGTERM, SIGINT};

/* libuv keeps a signal in a pipe until the loop's next turn, and has no call that says whether one is waiting. */
static void (*libuv_handler)(int number);
static atomic_bool has_come;

static void note_signal(int number) {
        has_come = true;
        libuv_handler(number);
}

static void wrap_handler(int number) {
        struct sigaction action;

        if (sigaction(number, NULL, &action) < 0 || action.sa_handler == note_signal)
                return;
        libuv_handler = action.sa_handler;
        action.sa_handler = note_signal;
        (void)sigaction(number, &action, NULL);
}

static void on_signal(uv_signal_t *handle, int number) {
        StopSignals *signals = handle->data;

        stop_signals_close(signals);
        signals->stop(signals->userdata, number == SIGINT);
}

void stop_signals_init(StopSignals *signals, uv_loop_t *loop, void (*stop)(void *userdata, bool interrupted), void *userdata) {
        signals->stop = stop;
        signals->userdata = userdata;
        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
                (void)uv_signal_init(loop, &signals->handles[i]);
                signals->handles[i].data = signals;
                if (uv_signal_start(&signals->handles[i], on_signal, numbers[i]) == 0)
                        wrap_handler(numbers[i]);
                uv_unref((uv_handle_t *)&signals->handles[i]);
        }
}

void stop_signals_close(StopSignals *signals) {
        for (size_t i = 0; i < ARRAY_SIZE(signals->handles); i++)
                if (!uv_is_closing((uv_handle_t *)&signals->handles[i]))
                        uv_close((uv_handle_t *)&signals->handles[i], NULL);
}

bool stop_signals_prepare_exec(void) {
        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
                (void)signal(numbers[i], SIG_DFL);
        return !has_come;
}
