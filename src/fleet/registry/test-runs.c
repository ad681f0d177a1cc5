/* The records of jobs and trials. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/registry/runs.h"

static void test_records_of_a_later_release_are_not_guessed_at(void **state) {
        _cleanup_(done_record_deinit) DoneRecord done = {0};
        _cleanup_(trial_record_deinit) TrialRecord trial = {0};

        (void)state;
        assert_true(done_record_read("{\"format\":2,\"hashes\":[\"a\"]}", &done) == 0 && done.unreadable &&
                    done.hashes.length == 0);
        assert_true(trial_record_read("{\"format\":2,\"state\":\"running\"}", &trial) == 0 &&
                    trial.state == TRIAL_UNREADABLE);
}

static void test_each_finished_text_has_its_own_end(void **state) {
        _cleanup_(done_record_deinit) DoneRecord done = {0};

        (void)state;
        assert_int_equal(
                done_record_read("{\"format\":1,\"hashes\":[\"a\",\"b\",\"c\"],\"ends\":{\"b\":7,\"c\":5,\"gone\":9}}",
                                 &done),
                0);
        assert_int_equal(done_record_end(&done, "a"), 0);
        assert_int_equal(done_record_end(&done, "c"), 5);
        assert_int_equal(done_record_end(&done, "gone"), 0);
        assert_int_equal(done_record_last_end(&done), 7);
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
                cmocka_unit_test(test_records_of_a_later_release_are_not_guessed_at),
                cmocka_unit_test(test_each_finished_text_has_its_own_end),
                cmocka_unit_test(test_a_trial_keeps_that_its_unit_has_failed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
