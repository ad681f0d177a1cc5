/* A stop that comes between the loop's last turn and a reload. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/stop-signals.h"

static void on_stop(void *userdata, bool interrupted) {
        *(bool *)userdata = !interrupted;
}

static void test_stop_just_before_a_reload_is_not_lost(void **state) {
        bool has_stopped = false;
        StopSignals signals;
        uv_loop_t loop;

        (void)state;
        assert_true(stop_signals_prepare_exec());
        assert_int_equal(uv_loop_init(&loop), 0);
        stop_signals_init(&signals, &loop, on_stop, &has_stopped);
        uv_ref((uv_handle_t *)&signals.handles[0]); /* a daemon's sockets keep its loop alive */
        assert_int_equal(raise(SIGTERM), 0);
        assert_false(stop_signals_prepare_exec());
        assert_true(signal(SIGTERM, SIG_DFL) == SIG_DFL);
        assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
        assert_true(has_stopped);
        assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_stop_just_before_a_reload_is_not_lost)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
