/* Which jobs a return to a copy undoes, and the words for them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/model/lost-jobs.h"
#include "base/json.h"
#include "base/text.h"

static const char jobs_text[] = "[{\"application\":\"my-shop\",\"unit\":\"my-shop-migrate@1.service\",\"finishedAt\":"
                                "100,\"lastFinishedAt\":140},"
                                "{\"application\":\"my-shop\",\"unit\":\"my-shop-seed@1.service\",\"finishedAt\":200},"
                                "{\"application\":\"my-shop\",\"unit\":\"my-shop-seed@2.service\",\"finishedAt\":201}]";

static void expect(uint64_t from, uint64_t until, const char *names, const char *command) {
        json_auto_t *jobs = json_loads(jobs_text, 0, NULL);
        _cleanup_lost_jobs_ LostJobs lost = {0};

        lost_jobs_find(jobs, from, until, &lost);
        assert_string_equal(text_of(&lost.names), names);
        assert_string_equal(text_of(&lost.command), command);
}

static void test_each_job_after_the_copy_is_named_once(void **state) {
        (void)state;
        expect(99000, UINT64_MAX, "the jobs migrate, seed of my-shop", "faering app restart my-shop migrate seed");
}

static void test_a_job_of_the_copys_own_second_counts(void **state) {
        (void)state;
        expect(100900, 150000, "the job migrate of my-shop", "faering app restart my-shop migrate");
}

static void test_jobs_before_the_copy_and_after_the_loss_do_not_count(void **state) {
        (void)state;
        expect(101000, 199999, "", "");
}

static void test_after_a_rollback_the_run_of_the_present_version_counts(void **state) {
        (void)state;
        expect(99000, 150000, "the job migrate of my-shop", "faering app restart my-shop migrate");
        expect(120000, 150000, "", "");
}

static void test_a_later_versions_run_after_the_loss_makes_up_for_it(void **state) {
        (void)state;
        expect(99000, 139999, "", "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_job_after_the_copy_is_named_once),
                cmocka_unit_test(test_a_job_of_the_copys_own_second_counts),
                cmocka_unit_test(test_jobs_before_the_copy_and_after_the_loss_do_not_count),
                cmocka_unit_test(test_after_a_rollback_the_run_of_the_present_version_counts),
                cmocka_unit_test(test_a_later_versions_run_after_the_loss_makes_up_for_it),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
