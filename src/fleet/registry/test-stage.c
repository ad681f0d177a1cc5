/* States as Needs= and trials read them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/registry/runs.h"
#include "fleet/registry/stage.h"

#define CONTAINER "container:c"

static void test_states_are_judged(void **state) {
        static const struct {
                const char *active, *sub, *more, *check;
                bool oneshot;
                const char *meets; /* the first letters of started, healthy and done */
                TrialStep step;
        } cases[] = {
                {"active", "running", "", NULL, false, "sh", TRIAL_STEP_RUNS},
                {"active", "running", ",'progress':'starting its container'", NULL, false, "", TRIAL_STEP_STARTS},
                {"active", "running", ",'progress':'pulling image x'", NULL, false, "", TRIAL_STEP_WAITS},
                {"active", "running", ",'ended':'status 1'", NULL, false, "sh", TRIAL_STEP_FAILS},
                {"active", "running", ",'health':'pending'", CONTAINER, false, "s", TRIAL_STEP_STARTS},
                {"active", "running", ",'health':'passing'", CONTAINER, false, "sh", TRIAL_STEP_PASSES},
                {"active", "running", ",'health':'failing'", CONTAINER, false, "s", TRIAL_STEP_FAILS},
                {"active", "running", ",'health':'failing'", "tcp://:80", false, "s", TRIAL_STEP_STARTS},
                {"activating", "waiting", ",'progress':'waiting for a.service'", NULL, false, "", TRIAL_STEP_WAITS},
                {"activating", "auto-restart", "", NULL, false, "", TRIAL_STEP_FAILS},
                {"activating", "start", "", NULL, false, "", TRIAL_STEP_STARTS},
                {"activating", "start", "", NULL, true, "s", TRIAL_STEP_STARTS},
                {"active", "exited", "", NULL, true, "shd", TRIAL_STEP_PASSES},
                {"inactive", "dead", "", NULL, false, "shd", TRIAL_STEP_PASSES},
                {"inactive", "dead", ",'launched':false", NULL, true, "", TRIAL_STEP_STARTS},
                {"inactive", "dead", ",'loadState':'error'", NULL, true, "", TRIAL_STEP_FAILS},
                {"failed", "failed", ",'progress':'" PROGRESS_READING_LOG "'", NULL, false, "", TRIAL_STEP_STARTS},
                {"failed", "failed", "", NULL, true, "", TRIAL_STEP_UNIT_FAILED},
                {"inactive", "dead", ",'loadState':'waiting','progress':'waiting for its files'", NULL, true, "",
                 TRIAL_STEP_STARTS},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *json =
                        str_printf("{'loadState':'loaded','launched':true,'activeState':'%s','subState':'%s'%s}",
                                   cases[i].active, cases[i].sub, cases[i].more);
                _cleanup_(state_record_deinit) StateRecord record = {0};
                _cleanup_buffer_ Buffer why = BUFFER_INIT;

                for (char *quote = json; (quote = strchr(quote, '\''));)
                        *quote = '"';
                assert_int_equal(state_record_read(json, &record), 0);
                for (NeedKind kind = NEED_STARTED; kind <= NEED_DONE; kind++)
                        if (state_meets_need(&record, kind, cases[i].oneshot) != (strlen(cases[i].meets) > kind))
                                fail_msg("need %d of %s", (int)kind, json);
                if (state_judge_trial(&record, cases[i].oneshot, cases[i].check, &why) != cases[i].step)
                        fail_msg("trial of %s", json);
        }
}

static void test_records_of_a_later_release_are_not_guessed_at(void **state) {
        _cleanup_(done_record_deinit) DoneRecord done = {0};
        _cleanup_(trial_record_deinit) TrialRecord trial = {0};

        (void)state;
        assert_true(done_record_read("{\"format\":2,\"hashes\":[\"a\"]}", &done) == 0 && done.unreadable &&
                    done.hashes.length == 0);
        assert_true(trial_record_read("{\"format\":2,\"state\":\"running\"}", &trial) == 0 &&
                    trial.state == TRIAL_UNREADABLE);
}

static void test_a_trial_keeps_that_its_unit_has_failed(void **state) {
        _cleanup_(trial_record_deinit) TrialRecord again = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        assert_int_equal(trial_record_write(&(TrialRecord){.state = TRIAL_UNDONE, .unit_failed = true}, &text), 0);
        assert_int_equal(trial_record_read(buffer_string(&text), &again), 0);
        assert_true(again.unit_failed);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_states_are_judged),
                cmocka_unit_test(test_records_of_a_later_release_are_not_guessed_at),
                cmocka_unit_test(test_a_trial_keeps_that_its_unit_has_failed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
