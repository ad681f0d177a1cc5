/* What keeps a unit from being started: its conditions, and options that only systemd carries out. And whom it calls when it fails. */
#include "units/supervisor/embedded/test-machine.h"

static SupervisorState state_of(Machine *m, const char *name) {
        SupervisorState state;

        assert_int_equal(supervisor_state(m->supervisor, name, &state), 0);
        return state;
}

static void wait_active(Machine *m, const char *name, const char *active) {
        while (!str_equals(state_of(m, name).active, active))
                (void)uv_run(&m->loop, UV_RUN_ONCE);
}

static void test_a_dynamic_user_is_not_root(void **state) {
        Machine *m = *state;
        Error error;

        load(m, "careful.service", "[Service]\nDynamicUser=yes\nExecStart=/bin/sleep 60\n");
        assert_int_equal(start(m, "careful.service", &error), -EREMOTEIO);
        assert_string_equal(error.text, "careful.service failed (resources): not started: line 2: DynamicUser=yes is "
                                        "supported only with systemd");
        assert_string_equal(state_of(m, "careful.service").active, "failed");
        load(m, "careful.service", "[Service]\nDynamicUser=no\nExecStart=/bin/sleep 60\n");
        assert_int_equal(start(m, "careful.service", NULL), 0);
}

static void test_a_sandbox_that_nobody_enforces_is_named(void **state) {
        Machine *m = *state;
        char text[4096];
        Error error;

        load(m, "boxed.service",
             "[Service]\nExecStart=/bin/sleep 60\nPrivateTmp=yes\nSystemCallFilter=@system-service\n");
        assert_int_equal(start(m, "boxed.service", &error), -EREMOTEIO);
        assert_non_null(strstr(error.text, "line 3: PrivateTmp=yes is enforced only by systemd"));
        assert_non_null(
                strstr(read_file(m, "state/logs/boxed.service.log", text, sizeof(text)), "line 4: SystemCallFilter="));
        load(m, "boxed.socket", "[Unit]\nConditionACPower=yes\n[Socket]\nListenStream=@faering-boxed\n");
        assert_int_equal(start(m, "boxed.socket", &error), -EREMOTEIO);
        assert_non_null(strstr(error.text, "line 2: ConditionACPower=yes can be checked only by systemd"));
}

/* faering-init runs the units of the system that the machine is made of. */
static void test_units_of_the_system_start_with_a_note(void **state) {
        Machine *m = *state;
        char text[4096];

        close_supervisor(m);
        trusts_units = true;
        (void)machine_open(m, &own_events, m);
        trusts_units = false;
        load(m, "own.service",
             "[Unit]\nConditionVirtualization=vm\n[Service]\nExecStart=/bin/sleep "
             "60\nProtectSystem=strict\nPrivateTmp=yes\n");
        assert_int_equal(start(m, "own.service", NULL), 0);
        assert_non_null(strstr(read_file(m, "state/logs/own.service.log", text, sizeof(text)),
                               "running without its sandbox, which only systemd enforces: ProtectSystem= and similar"));
        load(m, "root.service", "[Service]\nExecStart=/bin/sleep 60\nDynamicUser=yes\n");
        assert_int_equal(start(m, "root.service", NULL), -EREMOTEIO);
}

static void test_a_unit_whose_condition_does_not_hold_stays_at_rest(void **state) {
        Machine *m = *state;
        char text[4096];

        load_in(m, "when.service", "[Unit]\nConditionPathExists=@/go\n[Service]\nExecStart=/bin/sleep 60\n");
        assert_int_equal(start(m, "when.service", NULL), 0); /* as with systemd that is no failure */
        assert_string_equal(state_of(m, "when.service").active, "inactive");
        assert_non_null(strstr(state_of(m, "when.service").text, "skipped: line 2: ConditionPathExists="));
        assert_non_null(strstr(read_file(m, "state/logs/when.service.log", text, sizeof(text)), "does not hold"));
        load_in(m, "must.service", "[Unit]\nAssertPathExists=@/go\n[Service]\nExecStart=/bin/sleep 60\n");
        assert_int_equal(start(m, "must.service", NULL), -EREMOTEIO);
        load_in(m, "go.service", "[Service]\nType=oneshot\nExecStart=/bin/touch @/go\n");
        assert_int_equal(start(m, "go.service", NULL), 0);
        assert_int_equal(start(m, "when.service", NULL), 0);
        assert_string_equal(state_of(m, "when.service").active, "active");
        assert_int_equal(start(m, "must.service", NULL), 0);
}

static void test_conditions_are_those_of_systemd(void **state) {
        static const struct {
                const char *text;
                bool holds;
        } cases[] = {
                {"ConditionPathExists=!/nonexistent\n", true},
                {"ConditionPathExists=|/nonexistent\nConditionPathExists=|/proc\n", true},
                {"ConditionPathExists=|/nonexistent\nConditionPathExists=/proc\n", false},
                {"ConditionPathExists=/nonexistent\nConditionPathExists=\n", true},
                {"ConditionPathIsDirectory=/proc\nConditionPathIsMountPoint=/proc\nConditionDirectoryNotEmpty=/proc\n",
                 true},
                {"ConditionPathIsMountPoint=/proc/self/fd\n", false},
                {"ConditionFileIsExecutable=/bin/sh\nConditionFileNotEmpty=/bin/sh\n", true},
                {"ConditionPathExistsGlob=/bin/s[h]\nConditionPathIsSymbolicLink=/proc/self\n", true},
                {"ConditionArchitecture=native\nConditionKernelVersion=>=3.10\nConditionKernelVersion=[1-9]*\n", true},
                {"ConditionKernelVersion=< 3.10\n", false},
                {"ConditionCPUs=1\nConditionMemory=>1M\nConditionEnvironment=PATH\n", true},
                {"ConditionMemory=<1M\n", false},
                {"ConditionHost=!no-such-host\nConditionKernelCommandLine=!no-such-word\n", true},
                {"ConditionUser=4242\n", false},
                {"ConditionUser=0\nConditionGroup=0\n", true},
        };
        Machine *m = *state;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("[Unit]\nStartLimitIntervalSec=0\n%s[Service]\nType="
                                                       "oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
                                                       cases[i].text);

                if (getuid() != 0 && strstr(cases[i].text, "=0\n"))
                        continue;
                load(m, "case.service", text);
                assert_int_equal(start(m, "case.service", NULL), 0);
                if (str_equals(state_of(m, "case.service").active, "active") != cases[i].holds)
                        fail_msg("%s: %s", cases[i].text, state_of(m, "case.service").text);
                stop(m, "case.service");
        }
}

/* Also Restart= asks them, as each run of systemd does. */
static void test_a_restart_looks_at_the_conditions(void **state) {
        Machine *m = *state;

        load_in(m, "once.service",
                "[Unit]\nConditionPathExists=!@/done\n[Service]\nRestart=always\nRestartSec=10ms\nExecStart=/bin/touch "
                "@/done\n");
        assert_int_equal(start(m, "once.service", NULL), 0);
        while (!strstr(state_of(m, "once.service").text, "skipped"))
                (void)uv_run(&m->loop, UV_RUN_ONCE);
        assert_string_equal(state_of(m, "once.service").active, "inactive");
}

static void test_a_failure_raises_the_alarm(void **state) {
        Machine *m = *state;

        load_in(m, "alarm.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n");
        load_in(m, "tell@.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo %i > @/told'\n");
        load(m, "breaks.service",
             "[Unit]\nOnFailure=alarm.service tell@%p.service "
             "no.service\nOnSuccess=well.service\n[Service]\nExecStart=/bin/false\n");
        load(m, "well.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n");
        (void)start(m, "breaks.service", NULL);
        wait_active(m, "alarm.service", "active");
        for (char text[64] = ""; !strstr(text, "breaks\n"); (void)read_file(m, "told", text, sizeof(text)))
                (void)uv_run(&m->loop, UV_RUN_ONCE);
        assert_string_equal(state_of(m, "well.service").active, "inactive");
        load(m, "breaks.service", "[Unit]\nOnSuccess=well.service\n[Service]\nExecStart=/bin/true\n");
        assert_int_equal(start(m, "breaks.service", NULL), 0);
        wait_active(m, "well.service", "active");
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_a_dynamic_user_is_not_root),
                TEST(test_a_sandbox_that_nobody_enforces_is_named),
                TEST(test_units_of_the_system_start_with_a_note),
                TEST(test_a_unit_whose_condition_does_not_hold_stays_at_rest),
                TEST(test_conditions_are_those_of_systemd),
                TEST(test_a_restart_looks_at_the_conditions),
                TEST(test_a_failure_raises_the_alarm),
        };

        test_pid = getpid();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
