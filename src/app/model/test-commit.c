/* How a commit is read from git, from an archive and from a record, and how it is shown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/model/commit.h"
#include "base/encode.h"
#include "base/text.h"

#define ID "1a2b3c4d5e6f708192a3b4c5d6e7f8091a2b3c4d"

enum { TIME_AT = 136, TYPE_AT = 156, RECORD_AT = 512 };

static Commit from_header(char type, const char *record) {
        char start[COMMIT_ARCHIVE_START] = "pax_global_header";

        text_copy(start + TIME_AT, TYPE_AT - TIME_AT, "15000000000");
        start[TYPE_AT] = type;
        text_copy(start + RECORD_AT, sizeof(start) - RECORD_AT, record);
        return commit_from_archive((Slice){start, sizeof(start)});
}

static void expect_shown(const Commit *commit, const char *shown) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        commit_describe(commit, &text);
        assert_string_equal(text_of(&text), shown);
}

static void test_an_archive_of_git_names_its_commit_and_its_time(void **state) {
        const Commit commit = from_header('g', "52 comment=" ID "\n");

        (void)state;
        assert_string_equal(commit.id, ID);
        assert_int_equal(commit.time, 015000000000);
        assert_int_equal(strlen(from_header('g', "76 comment=" ID "0123456789abcdef01234567\n").id), COMMIT_ID_MAX);
}

static void test_other_archives_name_no_commit(void **state) {
        (void)state;
        assert_string_equal(from_header('0', "52 comment=" ID "\n").id, "");
        assert_string_equal(from_header('g', "22 comment=a backup\n").id, "");
        assert_string_equal(from_header('g', "53 comment=" ID "0\n").id, "");
        assert_int_equal(from_header('g', "").time, 0);
        assert_string_equal(commit_from_archive(slice_from("short")).id, "");
}

static void test_a_listing_and_a_record_keep_the_commit(void **state) {
        Commit commit = commit_from_listing(slice_from("commit " ID "\n1700000000\nMend the cart\n"));
        _cleanup_buffer_ Buffer listing = BUFFER_INIT;
        json_auto_t *record = json_object();

        (void)state;
        commit_write_listing(&commit, &listing);
        commit = commit_from_listing(buffer_text(&listing));
        commit.is_dirty = true;
        assert_int_equal(commit_write(&commit, record), 0);
        commit = commit_read(record);
        assert_int_equal(commit.time, 1700000000);
        expect_shown(&commit, "commit 1a2b3c4-dirty \"Mend the cart\"");
}

static void test_what_is_not_known_is_not_shown(void **state) {
        Commit commit = commit_from_listing(slice_from("commit \n0\n\n"));

        (void)state;
        expect_shown(&commit, "");
        commit_set_subject(&commit, slice_from("by hand"));
        expect_shown(&commit, "\"by hand\"");
}

static void test_a_subject_is_one_harmless_line(void **state) {
        Commit commit = {0};

        (void)state;
        commit_set_subject(&commit, slice_from("\n Gr\xfc\xc3\x9f\x65\x1b[2J\xc2\x9b!\r\nThe body"));
        assert_string_equal(commit.subject, "Gr?ße [2J !");
}

static void test_a_long_subject_is_cut_between_letters(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Commit commit = {0};

        (void)state;
        for (size_t i = 0; i < COMMIT_SUBJECT_MAX / 2; i++)
                (void)buffer_append_string(&text, "ä");
        commit_set_subject(&commit, buffer_text(&text));
        assert_string_equal(commit.subject, text_of(&text));
        (void)buffer_append_string(&text, "x");
        commit_set_subject(&commit, buffer_text(&text));
        assert_true(utf8_is_valid(slice_from(commit.subject)));
        assert_true(str_ends_with(commit.subject, "ä…"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_an_archive_of_git_names_its_commit_and_its_time),
                cmocka_unit_test(test_other_archives_name_no_commit),
                cmocka_unit_test(test_a_listing_and_a_record_keep_the_commit),
                cmocka_unit_test(test_what_is_not_known_is_not_shown),
                cmocka_unit_test(test_a_subject_is_one_harmless_line),
                cmocka_unit_test(test_a_long_subject_is_cut_between_letters),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
