/* What a transfer says while its job runs. The decisions themselves are tested by tests/sim-fleet. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/copy/steps.h"

static void test_a_sentence_says_whether_it_has_the_problem(void **state) {
        const Transfer transfer = {
                .kind = TRANSFER_DISCARD, .step = STEP_DROPPING, .from = "a", .to = "a", .epoch = "", .problem = ""};
        VolumeWitness machine = {.id = "a", .hostname = "", .status = WITNESS_ANSWERED};
        VolumeCase volume = {.record = &(VolumeRecord){0}, .witnesses = &machine, .n_witnesses = 1};

        (void)state;
        for (int has_problem = 0; has_problem <= 1; has_problem++) {
                json_auto_t *job = json_pack("{ss,ss}", "doing", "deletes", "problem", has_problem ? "no room" : "");
                const TransferCase known = {
                        .transfer = &transfer, .epoch = "", .volumes = &volume, .n_volumes = 1, .job = job};
                TransferAction action = {0};

                assert_int_equal(transfer_judge(&known, PROOF_PENDING, &action), 0);
                assert_int_equal(action.why_has_problem, has_problem);
                assert_int_equal(strstr(action.why.text, "no room") != NULL, has_problem);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_sentence_says_whether_it_has_the_problem)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
