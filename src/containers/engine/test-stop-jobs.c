/* Which units a stop took along, from samples in the form that journalctl and systemctl print. */
#include "containers/engine/stop-jobs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MESSAGE(time, fields) "__CURSOR=s=1;m=" time "\n__MONOTONIC_TIMESTAMP=" time "\n" fields "\n"
#define JOB(time, unit, type, id) MESSAGE(time, "UNIT=" unit "\nJOB_TYPE=" type "\nJOB_ID=" id "\n")
#define UNIT(name, dependencies) "Id=" name "\n" dependencies "\n\n"

static void assert_names(const StringList *found, const char *names) {
        Slice rest = slice_from(names), name;

        for (size_t i = 0; i < found->length; i++) {
                assert_true(slice_split(&rest, ' ', &name));
                assert_true(slice_equals(name, slice_from(found->items[i])));
        }
        assert_int_equal(rest.length, 0);
}

static void test_only_a_service_that_starts_again_has_left(void **state) {
        (void)state;
        assert_int_equal(stop_jobs_left_at(slice_from("ActiveState=activating\nActiveExitTimestampMonotonic=70\n")),
                         70);
        assert_int_equal(stop_jobs_left_at(slice_from("ActiveState=activating\nActiveExitTimestampMonotonic=0\n")), 0);
        assert_int_equal(stop_jobs_left_at(slice_from("ActiveState=active\nActiveExitTimestampMonotonic=70\n")), 0);
        assert_int_equal(stop_jobs_left_at((Slice){NULL, 0}), 0);
}

static void test_stop_is_found_behind_failed_starts_but_not_behind_a_crash(void **state) {
        static const char messages[] = JOB("900", "e.service", "start", "30") /* the present start */
                MESSAGE("800", "UNIT=e.service\n")                            /* a start has failed */
                JOB("700", "e.service", "start", "20")                        /* that start */
                JOB("600", "e.service", "stop", "10")                         /* stopped */
                JOB("500", "e.service", "stop", "10");                        /* stopping */
        StopJob job;

        (void)state;
        assert_true(stop_jobs_find(slice_from(messages), 499, &job));
        assert_int_equal(job.id, 10);
        assert_true(slice_equals(job.cursor, slice_from("s=1;m=600")));
        assert_false(stop_jobs_find(slice_from(messages), 799, &job));
        assert_false(stop_jobs_find((Slice){NULL, 0}, 1, &job));
}

static void test_the_order_of_jobs_counts_and_not_their_time(void **state) {
        static const char messages[] = JOB("90000000", "e.service", "stop", "10") /* the service itself */
                JOB("89999999", "before.service", "stop", "9")                    /* asked for a moment earlier */
                JOB("2000", "a.service", "stop", "12")                            /* long before the service */
                JOB("1001", "b.service", "stop", "11")                            /* with one message */
                JOB("1000", "a.service", "stop", "12");
        _cleanup_string_list_ StringList found = {0};

        (void)state;
        assert_int_equal(stop_jobs_after(slice_from(messages), 10, &found), 0);
        assert_names(&found, "a.service b.service");
}

static void test_only_units_that_stop_with_the_service_are_chosen(void **state) {
        static const char units[] = UNIT("far.service", "BindsTo=near.service")              /* through another */
                UNIT("near.service", "Requires=system.slice e.service\nBindsTo=")            /* directly */
                UNIT("part.service", "Requires=system.slice\nPartOf=e.service")              /* directly */
                UNIT("other.service", "Requires=system.slice some.service\nWants=e.service") /* by chance */
                UNIT("gone.service", "Requires=");
        _cleanup_string_list_ StringList found = {0};

        (void)state;
        assert_int_equal(stop_jobs_caused_by(slice_from(units), "e.service", &found), 0);
        assert_names(&found, "near.service part.service far.service");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_a_service_that_starts_again_has_left),
                cmocka_unit_test(test_stop_is_found_behind_failed_starts_but_not_behind_a_crash),
                cmocka_unit_test(test_the_order_of_jobs_counts_and_not_their_time),
                cmocka_unit_test(test_only_units_that_stop_with_the_service_are_chosen),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
