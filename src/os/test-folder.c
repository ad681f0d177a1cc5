/* Tests which names of a folder are listed, and what counts as empty. */
#include "os/folder.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "os/file.h"

static char folder[] = "/tmp/faering-test-XXXXXX";

static int enter(void **state) {
        (void)state;
        return mkdtemp(folder) ? chdir(folder) : -1;
}

static int leave(void **state) {
        (void)state;
        return file_remove_tree(folder, NULL);
}

static void test_names_are_sorted_and_hidden_ones_only_fill_a_folder(void **state) {
        static const char *const files[] = {"b.wal", "c.snap", "a.wal"};
        _cleanup_string_list_ StringList names = {0};

        (void)state;
        assert_false(folder_has_entries("."));
        assert_int_equal(file_replace(".hidden.wal", 0600, slice_from(""), false, NULL), 0);
        assert_true(folder_has_entries("."));
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                assert_int_equal(file_replace(files[i], 0600, slice_from(""), false, NULL), 0);
        assert_int_equal(folder_list(".", ".wal", &names, NULL), 0);
        assert_int_equal(names.length, 2);
        assert_string_equal(names.items[0], "a.wal");
        assert_string_equal(names.items[1], "b.wal");
}

static void test_missing_folder_is_empty_and_a_file_is_an_error(void **state) {
        _cleanup_string_list_ StringList names = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(folder_list("missing", "", &names, &error), 0);
        assert_false(folder_has_entries("missing"));
        assert_int_equal(folder_list("/dev/null", "", &names, &error), -ENOTDIR);
        assert_string_equal(error.text, "cannot read /dev/null: Not a directory");
        assert_int_equal(names.length, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_names_are_sorted_and_hidden_ones_only_fill_a_folder),
                cmocka_unit_test(test_missing_folder_is_empty_and_a_file_is_an_error),
        };

        return cmocka_run_group_tests(tests, enter, leave);
}
