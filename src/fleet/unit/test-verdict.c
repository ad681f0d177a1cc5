/* The verdict on single states, and on starts over time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/str.h"
#include "fleet/unit/verdict.h"

#define SEC USEC_PER_SEC
#define RUNNING "'active':'active','sub':'running'"
#define DEAD "'active':'inactive','sub':'dead'"
#define FAILED "'active':'failed','sub':'failed'"
#define RESTARTING "'active':'activating','sub':'auto-restart','ended':'status 1'"

/* The members have single quotes. The row is the caller's. */
static UnitVerdict judge(const char *members, bool is_oneshot, json_t **ret_row) {
        _cleanup_free_ char *text = str_printf("{'launched':true,%s}", members);
        StateRecord state;

        for (char *quote = text; (quote = strchr(quote, '\''));)
                *quote = '"';
        *ret_row = json_loads(text, 0, NULL);
        assert_non_null(*ret_row);
        state = state_record_borrow(*ret_row);
        return unit_verdict(&state, is_oneshot);
}

static void test_each_state_has_its_reason(void **state) {
        static const struct {
                const char *members;
                bool is_oneshot;
                VerdictKind kind;
                VerdictReason reason;
        } cases[] = {
                {RUNNING, false, VERDICT_WORKS, REASON_RUNS},
                {"'active':'reloading','sub':'reload'", false, VERDICT_WORKS, REASON_RUNS},
                {RUNNING ",'ended':'status 1'", false, VERDICT_WORKS, REASON_RUNS},
                {RUNNING ",'progress':'starting its container'", false, VERDICT_STARTING, REASON_BEGINS},
                {RUNNING ",'progress':'pulling image x'", false, VERDICT_STARTING, REASON_WAITS},
                {RUNNING ",'health':'pending'", false, VERDICT_STARTING, REASON_UNCHECKED},
                {RUNNING ",'health':'passing'", false, VERDICT_WORKS, REASON_HEALTHY},
                {RUNNING ",'health':'failing'", false, VERDICT_FAILED, REASON_UNHEALTHY},
                {RUNNING ",'closedPort':80", false, VERDICT_STARTING, REASON_PORT_CLOSED},
                {RUNNING ",'health':'passing','closedPort':80", false, VERDICT_STARTING, REASON_PORT_CLOSED},
                {"'active':'activating','sub':'waiting','progress':'waiting for a.service'", false, VERDICT_STARTING,
                 REASON_WAITS},
                {RESTARTING, false, VERDICT_FAILED, REASON_RESTARTING},
                {"'active':'activating','sub':'auto-restart-queued'", false, VERDICT_FAILED, REASON_RESTARTING},
                {"'active':'activating','sub':'start'", false, VERDICT_STARTING, REASON_BEGINS},
                {"'active':'activating','sub':'start'", true, VERDICT_STARTING, REASON_AT_WORK},
                {"'active':'deactivating','sub':'stop-post'", false, VERDICT_STARTING, REASON_ENDING},
                {"'active':'active','sub':'exited'", true, VERDICT_DONE, REASON_FINISHED},
                {DEAD, true, VERDICT_DONE, REASON_FINISHED},
                {DEAD, false, VERDICT_DONE, REASON_EXITED},
                {DEAD ",'interrupted':true", false, VERDICT_STOPPED, REASON_INTERRUPTED},
                {DEAD ",'interrupted':true", true, VERDICT_STOPPED, REASON_INTERRUPTED},
                {FAILED ",'interrupted':true", false, VERDICT_STOPPED, REASON_INTERRUPTED},
                {DEAD ",'launched':false", true, VERDICT_STOPPED, REASON_NOT_STARTED},
                {DEAD ",'ended':'" ENDED_BY_CONDITION "'", false, VERDICT_FAILED, REASON_NOT_RUN},
                {DEAD ",'load':'error'", true, VERDICT_FAILED, REASON_UNLOADABLE},
                {DEAD ",'load':'waiting','progress':'waiting for its files'", true, VERDICT_STARTING,
                 REASON_NOT_LOADED},
                {FAILED ",'progress':'" PROGRESS_READING_LOG "'", false, VERDICT_STARTING, REASON_ENDING},
                {FAILED, true, VERDICT_FAILED, REASON_FAILED},
                {FAILED ",'retries':1", false, VERDICT_FAILED, REASON_RETRYING},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *row = NULL;
                const UnitVerdict verdict = judge(cases[i].members, cases[i].is_oneshot, &row);

                if (verdict.kind != cases[i].kind || verdict.reason != cases[i].reason)
                        fail_msg("%s has the reason %d", cases[i].members, (int)verdict.reason);
        }
}

typedef struct Moment {
        unsigned second;
        const char *members;
} Moment;

/* Follows the moments, and looks again whenever the watch asks for it. Returns the second of the outcome. */
static unsigned follow(WatchTerms terms, const Moment *moments, WatchOutcome expected, const char *expected_why) {
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        const Usec begin = 1000 * SEC;
        Watch watch = {0};

        for (Usec now = begin;;) {
                json_auto_t *row = NULL;
                const UnitVerdict verdict = judge(moments->members, false, &row);
                const WatchOutcome outcome = verdict_watch(&watch, &terms, &verdict, now, &why);
                const Usec news = moments[1].members ? begin + moments[1].second * SEC : USEC_INFINITY;

                if (outcome != WATCH_OPEN || (news == USEC_INFINITY && watch.next == 0)) {
                        assert_int_equal(outcome, expected);
                        assert_string_equal(buffer_string(&why), expected_why);
                        return (unsigned)((now - begin) / SEC);
                }
                now = min_of(news, watch.next ?: USEC_INFINITY);
                moments += now == news;
        }
}

#define MOMENTS(...) ((const Moment[]){__VA_ARGS__, {0, NULL}})

static const WatchTerms plain = {.steady = VERDICT_STEADY, .timeout = 120 * SEC};
static const WatchTerms checked = {.timeout = 120 * SEC, .has_check = true, .check_is_final = true};

static void test_a_program_must_keep_running(void **state) {
        (void)state;
        assert_int_equal(follow(plain, MOMENTS({0, RUNNING}), WATCH_PASSED, ""), 3);
        assert_int_equal(follow(plain, MOMENTS({0, RUNNING}, {2, FAILED ",'ended':'status 1'"}), WATCH_FAILED,
                                "it failed: status 1"),
                         2);
        assert_int_equal(follow(plain, MOMENTS({0, RUNNING}, {2, RUNNING ",'ended':'status 1'"}), WATCH_FAILED,
                                "it ended: status 1"),
                         2);
        assert_int_equal(follow(plain, MOMENTS({0, RUNNING ",'since':1"}, {2, RUNNING ",'since':3"}), WATCH_PASSED, ""),
                         5);
        assert_int_equal(follow(plain, MOMENTS({0, RUNNING ",'closedPort':80"}, {9, RUNNING}), WATCH_PASSED, ""), 12);
}

static void test_a_stop_from_outside_passes_nothing(void **state) {
        (void)state;
        assert_int_equal(follow(checked,
                                MOMENTS({0, RUNNING ",'health':'pending'"}, {5, DEAD ",'interrupted':true"},
                                        {9, RUNNING ",'health':'pending'"}, {20, RUNNING ",'health':'failing'"}),
                                WATCH_FAILED, "it is unhealthy"),
                         20);
        assert_int_equal(
                follow(checked, MOMENTS({0, RUNNING}), WATCH_TOO_SLOW, "it has not become healthy, after 120 s"), 120);
}

static void test_an_exit_counts_unless_the_program_must_last(void **state) {
        WatchTerms terms = plain;

        (void)state;
        assert_int_equal(follow(terms, MOMENTS({0, RUNNING}, {1, DEAD}), WATCH_PASSED, ""), 1);
        terms.lasts = true;
        (void)follow(terms, MOMENTS({0, RUNNING}, {1, DEAD}), WATCH_FAILED, "it has ended by itself, with status 0");
}

#define CYCLING "'active':'activating','sub':'auto-restart','restarts':1,'ended':'" ENDED_CLEANLY "'"

static void test_a_worker_may_end_and_start_again(void **state) {
        WatchTerms terms = plain;

        (void)state;
        terms.lasts = true;
        (void)follow(terms, MOMENTS({0, RUNNING}, {2, CYCLING}), WATCH_FAILED, "it ended: " ENDED_CLEANLY);
        terms.may_cycle = true;
        assert_int_equal(follow(terms, MOMENTS({0, RUNNING}, {2, CYCLING}), WATCH_PASSED, ""), 2);
        (void)follow(terms, MOMENTS({0, RUNNING}, {2, RESTARTING}), WATCH_FAILED, "it ended: status 1");
        (void)follow(terms, MOMENTS({0, RUNNING}, {2, DEAD}), WATCH_FAILED, "it has ended by itself, with status 0");
        terms.has_check = true;
        assert_int_equal(follow(terms, MOMENTS({0, RUNNING}, {2, CYCLING}, {4, RUNNING ",'health':'passing'"}),
                                WATCH_PASSED, ""),
                         4);
}

static void test_waits_do_not_count(void **state) {
        (void)state;
        assert_int_equal(
                follow(plain, MOMENTS({0, RUNNING ",'progress':'pulling image x'"}, {500, RUNNING ",'closedPort':80"}),
                       WATCH_TOO_SLOW, "nothing accepts connections at its published port 80, after 120 s"),
                620);
}

static void test_patience_outlasts_a_failing_check(void **state) {
        WatchTerms terms = checked;

        (void)state;
        terms.patience = 180 * SEC;
        terms.undecided = 600 * SEC;
        assert_int_equal(follow(terms,
                                MOMENTS({0, RUNNING ",'health':'failing'"}, {170, RUNNING ",'health':'passing'"}),
                                WATCH_PASSED, ""),
                         170);
        assert_int_equal(follow(terms, MOMENTS({0, RUNNING ",'health':'failing'"}), WATCH_TOO_SLOW,
                                "it has not become healthy, after 180 s"),
                         180);
        assert_int_equal(follow(terms, MOMENTS({0, RUNNING ",'health':'pending'"}), WATCH_TOO_SLOW,
                                "it has not become healthy, after 600 s"),
                         600);
        assert_int_equal(follow(terms, MOMENTS({0, RUNNING ",'health':'failing'"}, {7, RESTARTING}), WATCH_FAILED,
                                "it ended: status 1"),
                         7);
}

static void test_a_new_program_may_crash_for_a_while(void **state) {
        WatchTerms terms = plain;

        (void)state;
        terms.crashing = 30 * SEC;
        assert_int_equal(follow(terms, MOMENTS({0, RESTARTING}, {10, RUNNING ",'ended':'status 1'"}), WATCH_PASSED, ""),
                         15);
        assert_int_equal(follow(terms, MOMENTS({0, RESTARTING}, {28, RUNNING ",'ended':'status 1'"}, {31, RESTARTING}),
                                WATCH_FAILED, "it ended: status 1"),
                         31);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_worker_may_end_and_start_again),
                cmocka_unit_test(test_each_state_has_its_reason),
                cmocka_unit_test(test_a_program_must_keep_running),
                cmocka_unit_test(test_a_stop_from_outside_passes_nothing),
                cmocka_unit_test(test_an_exit_counts_unless_the_program_must_last),
                cmocka_unit_test(test_waits_do_not_count),
                cmocka_unit_test(test_patience_outlasts_a_failing_check),
                cmocka_unit_test(test_a_new_program_may_crash_for_a_while),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
