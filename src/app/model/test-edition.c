/* An edition's stored form and archive, and which edition a version has pinned. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/model/edition.h"
#include "app/model/version.h"

enum { BLOCK = 512 };

static Edition *make(const char *start) {
        Edition *edition = edition_new("db", 3);

        assert_int_equal(edition_add(edition, "bin", EDITION_FOLDER, slice_from(""), NULL), 0);
        assert_int_equal(edition_add(edition, "bin/start", EDITION_PROGRAM, slice_from(start), NULL), 0);
        assert_int_equal(edition_add(edition, "binary", EDITION_FILE, (Slice){"\0\xff", 2}, NULL), 0);
        assert_int_equal(edition_add(edition, "empty", EDITION_FILE, slice_from(""), NULL), 0);
        return edition;
}

static void test_a_stored_edition_is_the_same(void **state) {
        _cleanup_edition_ Edition *edition = make("one"), *other = make("two"), *again = NULL;
        json_auto_t *record = edition_write(edition);
        char digest[APP_DIGEST_TEXT], of_again[APP_DIGEST_TEXT], of_other[APP_DIGEST_TEXT];

        (void)state;
        assert_int_equal(edition_read(record, &again, NULL), 0);
        assert_true(again->number == 3 && editions_agree(edition, again, ""));
        assert_true(editions_agree(edition, other, "binary") && !editions_agree(edition, other, "bin"));
        assert_int_equal(edition_digest(edition, digest), 0);
        assert_int_equal(edition_digest(again, of_again), 0);
        assert_int_equal(edition_digest(other, of_other), 0);
        assert_string_equal(digest, of_again);
        assert_string_not_equal(digest, of_other);
}

static void test_no_path_leads_outside(void **state) {
        static const char *const paths[] = {"",       "/a",      "..",  "bin/..", "../a",     "bin/../a",
                                            "bin//a", "lacks/a", "bin", "bin/",   "binary/a", "\xff"};
        _cleanup_edition_ Edition *edition = make("one");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                assert_int_equal(edition_add(edition, paths[i], EDITION_FILE, slice_from(""), NULL), -EINVAL);
}

static void test_the_archive_of_a_folder_has_only_its_files(void **state) {
        _cleanup_edition_ Edition *edition = make("one");
        _cleanup_buffer_ Buffer archive = BUFFER_INIT;

        (void)state;
        assert_int_equal(edition_pack(edition, "bin", &archive), 0);
        assert_int_equal(buffer_length(&archive), 4 * BLOCK);
        assert_string_equal(buffer_text(&archive).data, "start");
        assert_string_equal(buffer_text(&archive).data + 100, "0000755");
        assert_string_equal(buffer_text(&archive).data + BLOCK, "one");
}

static void test_a_version_has_the_newest_edition_of_its_services(void **state) {
        _cleanup_version_ Version *version = version_new("shop"), *again = NULL;
        Service *a = version_add_service(version, "a"), *b = version_add_service(version, "b");
        _cleanup_string_list_ StringList named = {0};
        json_auto_t *record = NULL;

        (void)state;
        assert_int_equal(service_set_edition(a, (ServiceEdition){"db", 1, "one", "x@1", true}), 0);
        assert_int_equal(service_set_edition(b, (ServiceEdition){"db", 2, "two", "x@2", true}), 0);
        record = version_write(version);
        assert_int_equal(version_read(record, &again), 0);
        assert_string_equal(version_edition(again, "db")->bundle, "x@2");
        assert_null(version_edition(again, "other"));

        assert_int_equal(string_list_add(&named, "a"), 0);
        assert_null(version_find_left_behind(version, "db", 2, &named));
        assert_ptr_equal(version_find_left_behind(version, "db", 3, &named), b);

        assert_int_equal(service_take_editions(a, b), 1);
        assert_int_equal(service_take_editions(a, b), 0);
        assert_true(version_has_same_services(version, again)); /* an edition alone restarts nothing */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_stored_edition_is_the_same),
                cmocka_unit_test(test_no_path_leads_outside),
                cmocka_unit_test(test_the_archive_of_a_folder_has_only_its_files),
                cmocka_unit_test(test_a_version_has_the_newest_edition_of_its_services),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
