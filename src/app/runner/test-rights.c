/* The owner and mode of one file through a series of deploys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/runner/rights.h"

#define PUSH NULL
#define RIGHTS_OF(user, group, mode) ((Rights){{user, group, mode}})

typedef struct File {
        Rights there;
        json_t *entry;
} File;

static void file_deinit(File *file) {
        json_decref(file->entry);
}

static RightsOutcome merge(File *file, RightsCase found) {
        RightsRecord record = rights_record_read(file->entry);
        RightsOutcome outcome;

        found.there = file->there;
        outcome = rights_merge(&found, &record, &file->there);
        json_decref(file->entry);
        file->entry = rights_record_write(&record);
        return outcome;
}

static File make(const char *checkout, Rights source) {
        File file = {.there = source};

        assert_int_equal(
                merge(&file, (RightsCase){.checkout = checkout, .source = source, .is_file = true, .is_new = true}),
                RIGHTS_MERGED);
        return file;
}

static void expect_outcome(File *file, const char *checkout, Rights source, Rights wanted, RightsOutcome outcome) {
        assert_int_equal(merge(file, (RightsCase){.checkout = checkout, .source = source, .is_file = true}), outcome);
        assert_memory_equal(&file->there, &wanted, sizeof(wanted));
}

static void expect(File *file, const char *checkout, Rights source, Rights wanted) {
        expect_outcome(file, checkout, source, wanted, RIGHTS_MERGED);
}

static void test_chown_and_chmod_arrive(void **state) {
        _cleanup_(file_deinit) File file = make("a", RIGHTS_OF(1000, 1000, 0644));

        (void)state;
        expect(&file, "a", RIGHTS_OF(33, 1000, 0644), RIGHTS_OF(33, 1000, 0644));
        expect(&file, "a", RIGHTS_OF(0, 0, 0600), RIGHTS_OF(0, 0, 0600));
}

static void test_what_the_service_has_set_stays(void **state) {
        _cleanup_(file_deinit) File file = make("a", RIGHTS_OF(1000, 1000, 0644));

        (void)state;
        file.there.of[RIGHT_USER] = 0;
        expect(&file, "a", RIGHTS_OF(1000, 1000, 0664), RIGHTS_OF(0, 1000, 0664));
        expect_outcome(&file, "b", RIGHTS_OF(1001, 1001, 0664), RIGHTS_OF(0, 1000, 0664), RIGHTS_WITHHELD);
        assert_int_equal(merge(&file, (RightsCase){.checkout = "b", .source = RIGHTS_OF(33, 1001, 0664)}),
                         RIGHTS_CONFLICT);
        assert_int_equal(file.there.of[RIGHT_USER], 0);

        /* once both sides agree, the source leads again */
        file.there.of[RIGHT_USER] = 33;
        expect(&file, "b", RIGHTS_OF(34, 1001, 0664), RIGHTS_OF(34, 1000, 0664));
}

static void test_a_push_changes_only_whether_a_file_runs(void **state) {
        _cleanup_(file_deinit) File file = make("a", RIGHTS_OF(1000, 1000, 0640));

        (void)state;
        expect(&file, PUSH, RIGHTS_OF(0, 0, 0664), RIGHTS_OF(1000, 1000, 0640));
        expect(&file, PUSH, RIGHTS_OF(0, 0, 0775), RIGHTS_OF(1000, 1000, 0750));
        expect(&file, PUSH, RIGHTS_OF(501, 20, 0644), RIGHTS_OF(1000, 1000, 0640));
        expect(&file, "a", RIGHTS_OF(33, 33, 0640), RIGHTS_OF(33, 33, 0640));
}

static void test_another_checkout_gives_owners_only_to_files_of_root(void **state) {
        _cleanup_(file_deinit) File file = make(PUSH, RIGHTS_OF(0, 0, 0644));

        (void)state;
        expect(&file, "a", RIGHTS_OF(1000, 1000, 0644), RIGHTS_OF(1000, 1000, 0644));
        expect_outcome(&file, "b", RIGHTS_OF(1001, 1001, 0664), RIGHTS_OF(1000, 1000, 0644), RIGHTS_WITHHELD);
        expect(&file, "b", RIGHTS_OF(33, 1001, 0664), RIGHTS_OF(33, 1000, 0644));
}

static void test_another_checkout_is_reported_only_if_it_differs_from_both(void **state) {
        _cleanup_(file_deinit) File file = make("a", RIGHTS_OF(1000, 1000, 0644));

        (void)state;
        file.there.of[RIGHT_USER] = 999;
        expect(&file, "b", RIGHTS_OF(1000, 1000, 0644), RIGHTS_OF(999, 1000, 0644));
        expect(&file, "c", RIGHTS_OF(999, 1000, 0644), RIGHTS_OF(999, 1000, 0644));
        expect_outcome(&file, "d", RIGHTS_OF(999, 1000, 0666), RIGHTS_OF(999, 1000, 0644), RIGHTS_WITHHELD);
        expect(&file, "d", RIGHTS_OF(999, 1000, 0666), RIGHTS_OF(999, 1000, 0644));
}

static void test_a_folder_of_an_earlier_release_has_no_record(void **state) {
        _cleanup_(file_deinit) File of_root = {.there = RIGHTS_OF(0, 0, 0600)};
        _cleanup_(file_deinit) File of_service = {.there = RIGHTS_OF(999, 0, 0644)};

        (void)state;
        expect_outcome(&of_root, "a", RIGHTS_OF(1000, 1000, 0755), RIGHTS_OF(1000, 1000, 0600), RIGHTS_WITHHELD);
        expect_outcome(&of_service, "a", RIGHTS_OF(1000, 1000, 0644), RIGHTS_OF(999, 0, 0644), RIGHTS_WITHHELD);
}

static void expect_script(File *file, const char *modes, int64_t source, int64_t wanted, RightsOutcome outcome) {
        assert_int_equal(merge(file, (RightsCase){.modes = modes, .source = RIGHTS_OF(0, 0, source), .is_file = true}),
                         outcome);
        assert_memory_equal(&file->there, &RIGHTS_OF(1000, 1000, wanted), sizeof(Rights));
}

static void test_chmod_in_a_checkout_without_owners_arrives(void **state) {
        _cleanup_(file_deinit) File file = make("a", RIGHTS_OF(1000, 1000, 0664));

        (void)state;
        expect_script(&file, "mac", 0644, 0664, RIGHTS_MERGED);
        expect_script(&file, "mac", 0600, 0600, RIGHTS_MERGED);
        expect_script(&file, "other", 0666, 0600, RIGHTS_WITHHELD);
        expect_script(&file, "other", 0640, 0640, RIGHTS_MERGED);
        file.there.of[RIGHT_MODE] = 0400;
        expect_script(&file, "other", 0660, 0400, RIGHTS_MERGED);
        expect_script(&file, "other", 0666, 0400, RIGHTS_CONFLICT);

        /* the checkout with owners is still known */
        expect(&file, "a", RIGHTS_OF(33, 1000, 0664), RIGHTS_OF(33, 1000, 0400));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_chown_and_chmod_arrive),
                cmocka_unit_test(test_what_the_service_has_set_stays),
                cmocka_unit_test(test_a_push_changes_only_whether_a_file_runs),
                cmocka_unit_test(test_another_checkout_gives_owners_only_to_files_of_root),
                cmocka_unit_test(test_another_checkout_is_reported_only_if_it_differs_from_both),
                cmocka_unit_test(test_a_folder_of_an_earlier_release_has_no_record),
                cmocka_unit_test(test_chmod_in_a_checkout_without_owners_arrives),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
