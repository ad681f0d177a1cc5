/* When the service of a timer or a socket is a problem. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fleet/api/triggered.h"

enum { TEN_MINUTES = 600, HOUR = 3600, DAY = 86400, MIDNIGHT = 20000 * DAY };

#define JOB "[Service]\nType=oneshot\nExecStart=/bin/true\n"
#define SERVER "[Service]\nExecStart=/bin/true\nRestart=always\n"
#define DAILY "[Timer]\nOnCalendar=daily UTC\n"
#define EXIT_1 "its program exited with status 1"

/* The trigger itself works, so a service without trouble leaves CONDITION_RUNNING. */
static UnitCondition judge(const char *name, const char *trigger, const char *service, const StateRecord *state,
                           int64_t seconds) {
        const SpecifierFacts facts = {.unit = name};
        const SpecifierSource source = specifier_source(&facts);
        _cleanup_trigger_options_ TriggerOptions options = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        UnitCondition found = {.condition = CONDITION_RUNNING};

        assert_int_equal(unitfile_parse(&file, slice_from(trigger), NULL, NULL), 0);
        assert_int_equal(trigger_options_read(&file, name, &source, &options, NULL), 0);
        assert_int_equal(triggered_judge(&options, service, state, seconds * (WallUsec)USEC_PER_SEC, &found), 0);
        return found;
}

static void test_a_run_is_a_problem_after_ten_minutes_and_two_runs_that_were_left_out(void **state) {
        static const struct {
                const char *timer;
                int64_t length;
                bool is_problem;
        } cases[] = {
                {"[Timer]\nOnCalendar=minutely\n", TEN_MINUTES - 1, false},
                {"[Timer]\nOnCalendar=minutely\n", TEN_MINUTES, true},
                {"[Timer]\nOnCalendar=minutely\n", -HOUR, false}, /* the clock was set back */
                {DAILY, 2 * DAY - 1, false},
                {DAILY, 2 * DAY + 1, true},
                {"[Timer]\nOnCalendar=yearly\nOnCalendar=hourly\n", 2 * HOUR + 1, true},
                {"[Timer]\nOnBootSec=1\nOnUnitActiveSec=1h\n", 2 * HOUR - 1, false},
                {"[Timer]\nOnBootSec=1\nOnUnitActiveSec=1h\n", 2 * HOUR + 1, true},
                {"[Timer]\nOnBootSec=1\n", DAY, false},
                {"[Timer]\nOnUnitInactiveSec=1h\n", DAY, false},
        };
        const StateRecord at_work = {.active = "activating", .sub = "start", .ended = "", .triggered = MIDNIGHT};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_(unit_condition_deinit) UnitCondition found =
                        judge("a.timer", cases[i].timer, JOB, &at_work, MIDNIGHT + cases[i].length);

                assert_int_equal(found.condition, cases[i].is_problem ? CONDITION_UNHEALTHY : CONDITION_RUNNING);
                assert_int_equal(found.why && str_starts_with(found.why, "its run has not ended"), cases[i].is_problem);
        }
}

static void test_a_job_must_succeed_but_a_server_must_only_run_again(void **state) {
        static const struct {
                const char *service;
                StateRecord state;
                bool has_failed;
        } cases[] = {
                {JOB, {.active = "inactive", .ended = ""}, false},
                {JOB, {.active = "failed", .ended = EXIT_1}, true},
                {JOB, {.active = "activating", .ended = EXIT_1}, true},
                {"[Service]\nRestart=on-failure\n", {.active = "active", .ended = EXIT_1}, true},
                {SERVER "Restart=no\n", {.active = "active", .ended = EXIT_1}, true},
                {SERVER, {.active = "activating", .ended = EXIT_1}, true},
                {SERVER, {.active = "active", .ended = EXIT_1}, false},
                {SERVER, {.active = "active", .ended = EXIT_1, .is_crashing = true}, true},
                {SERVER, {.active = "activating", .ended = ENDED_CLEANLY}, false},
                {SERVER, {.active = "active", .ended = ENDED_CLEANLY}, false},
                {SERVER, {.active = "activating", .ended = ENDED_CLEANLY, .is_crashing = true}, true},
                {SERVER, {.active = "failed", .ended = ENDED_CLEANLY}, true}, /* at its start limit */
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_(unit_condition_deinit) UnitCondition found =
                        judge("a.timer", DAILY, cases[i].service, &cases[i].state, MIDNIGHT);

                assert_int_equal(found.condition, cases[i].has_failed ? CONDITION_FAILED : CONDITION_RUNNING);
                assert_int_equal(found.is_crashing, cases[i].state.is_crashing);
        }
}

static void test_the_service_of_a_socket_is_well_once_it_runs(void **state) {
        _cleanup_(unit_condition_deinit) UnitCondition found =
                judge("a.socket", "[Socket]\nListenStream=80\n", "[Service]\n",
                      &(StateRecord){.active = "active", .ended = EXIT_1}, MIDNIGHT);

        (void)state;
        assert_int_equal(found.condition, CONDITION_RUNNING);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_run_is_a_problem_after_ten_minutes_and_two_runs_that_were_left_out),
                cmocka_unit_test(test_a_job_must_succeed_but_a_server_must_only_run_again),
                cmocka_unit_test(test_the_service_of_a_socket_is_well_once_it_runs),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
