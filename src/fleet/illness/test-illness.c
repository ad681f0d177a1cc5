/* The stored form of a verdict, what illnesses harm, and that work never goes in a circle. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/illness/illness.h"

#define ILL(kind) ILLNESS_BIT(ILLNESS_##kind)
#define ALL_SETS ILLNESS_BIT(ILLNESS_KINDS)

static void test_every_verdict_survives_the_store(_unused_ void **state) {
        for (IllnessSet set = 0; set < ALL_SETS; set++) {
                const Illness illness = {.ill = set,
                                         .suspected = ~set % ALL_SETS,
                                         .disks = set % 8,
                                         .path = "/srv/\"a\"",
                                         .is_recovering = set & 1,
                                         .is_storeless = set & 2,
                                         .only_reports = set & 4};
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Illness read;

                assert_int_equal(illness_write(&illness, &text), 0);
                assert_int_equal(illness_read(buffer_string(&text), &read), 0);
                assert_true(illness_equals(&illness, &read));
                assert_string_equal(read.path, illness.path);
        }
}

static void test_a_later_release_may_know_more(_unused_ void **state) {
        Illness read;

        assert_int_equal(illness_read("{\"format\":1,\"ill\":[\"fever\",\"tunnel\"],\"moves\":true}", &read), 0);
        assert_int_equal(read.ill, ILL(TUNNEL));
        assert_int_equal(illness_read("{\"format\":2,\"ill\":[\"tunnel\"]}", &read), -EBADMSG);
        assert_int_equal(illness_read("[", &read), -EBADMSG);
}

static void test_a_data_disk_harms_only_its_volumes(_unused_ void **state) {
        const Illness illness = {.ill = ILL(DISK_FAILED), .disks = DISK_VOLUMES};

        for (Duty duty = DUTY_SERVICE; duty <= DUTY_LEAD; duty++)
                assert_int_equal(illness_harms(&illness, duty), 0);
}

static void test_a_failed_system_disk_harms_everything(_unused_ void **state) {
        const Illness illness = {.ill = ILL(DISK_FAILED), .disks = DISK_SYSTEM};

        for (Duty duty = DUTY_SERVICE; duty <= DUTY_LEAD; duty++)
                assert_int_equal(illness_harms(&illness, duty), ILL(DISK_FAILED));
}

static void test_what_runs_outlasts_an_engine_that_cannot_start(_unused_ void **state) {
        const Illness illness = {.ill = ILL(ENGINE_FAILING)};

        assert_int_equal(illness_harms(&illness, DUTY_NETWORKED), 0);
        assert_int_equal(illness_harms(&illness, DUTY_DATA), 0);
        assert_int_equal(illness_harms(&illness, DUTY_START), ILL(ENGINE_FAILING));
}

static void test_first_signs_of_the_same_illness_are_no_refuge(_unused_ void **state) {
        const Illness from = {.ill = ILL(STALLING)}, well = {0};
        const Illness alike = {.suspected = ILL(STALLING)}, full = {.ill = ILL(DISK_FULL)};

        assert_true(illness_is_better(&well, &from, from.ill));
        assert_false(illness_is_better(&alike, &from, from.ill));
        assert_false(illness_is_better(&full, &from, from.ill));
        assert_true(illness_is_better(&from, &(Illness){.ill = ILL(DISK_FAILED)}, ILL(DISK_FAILED)));
}

static void test_no_two_machines_are_each_better_than_the_other(_unused_ void **state) {
        for (Duty duty = DUTY_SERVICE; duty <= DUTY_LEAD; duty++)
                for (IllnessSet first = 1; first < ALL_SETS; first++)
                        for (IllnessSet second = first; second < ALL_SETS; second += 7) {
                                const Illness a = {.ill = first, .disks = DISK_SYSTEM};
                                const Illness b = {.ill = second, .disks = DISK_SYSTEM};

                                assert_false(illness_is_better(&b, &a, illness_harms(&a, duty)) &&
                                             illness_is_better(&a, &b, illness_harms(&b, duty)));
                        }
}

static void test_a_service_is_blamed_only_for_what_it_can_cause(_unused_ void **state) {
        assert_int_equal(illness_blame(ILL(DISK_FULL) | ILL(ENGINE_FAILING)), ILL(DISK_FULL));
        assert_int_equal(illness_blame(ILL(STALLING)), ILLNESSES_OF_OVERLOAD);
        assert_int_equal(illness_blame(ILL(STALLING) | ILL(DISK_FAILED)), 0);
        assert_int_equal(illness_blame(ILL(TUNNEL)), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_every_verdict_survives_the_store),
                cmocka_unit_test(test_a_later_release_may_know_more),
                cmocka_unit_test(test_a_data_disk_harms_only_its_volumes),
                cmocka_unit_test(test_a_failed_system_disk_harms_everything),
                cmocka_unit_test(test_what_runs_outlasts_an_engine_that_cannot_start),
                cmocka_unit_test(test_first_signs_of_the_same_illness_are_no_refuge),
                cmocka_unit_test(test_no_two_machines_are_each_better_than_the_other),
                cmocka_unit_test(test_a_service_is_blamed_only_for_what_it_can_cause),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
