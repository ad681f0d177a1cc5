/* Encodings and forms of lines in an --env-file. */
#include "client/docker/env-file.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/buffer.h"

#define check(bytes, expected) check_slice((Slice){bytes, sizeof(bytes) - 1}, expected)

/* `expected`: the variables, each with a '|' behind it; or the beginning of the error. */
static void check_slice(Slice bytes, const char *expected) {
        _cleanup_string_list_ StringList variables = {0}, warnings = {0};
        _cleanup_buffer_ Buffer got = BUFFER_INIT;
        Error error = ERROR_NONE;

        if (env_file_parse(bytes, ENV_FILE_STRICT, &variables, &warnings, &error) < 0) {
                if (!expected[0] || !str_starts_with(error.text, expected))
                        fail_msg("\"%s\" is not \"%s\"", error.text, expected);
                return;
        }
        for (size_t i = 0; i < variables.length; i++)
                (void)buffer_printf(&got, "%s|", variables.items[i]);
        assert_string_equal(buffer_string(&got) ?: "", expected);
}

static void test_values_are_taken_as_they_stand(void **state) {
        (void)state;
        check("", "");
        check("  A=\"x y\" \r\n\n # caf\xe9\nB\nexport=1\nC==", "A=\"x y\" |B|export=1|C==|");
}

static void test_files_from_windows_are_read(void **state) {
        (void)state;
        check("\xef\xbb\xbf"
              "A=1\r\n",
              "A=1|");
        check("\xff\xfe"
              "A\0=\0\xe9\0\x3d\xd8\x00\xde\r\0\n\0",
              "A=\xc3\xa9\xf0\x9f\x98\x80|");
        check("\xfe\xff\0A\0=\x20\xac", "A=\xe2\x82\xac|");
        check("A\0=\0", "A=|");
        check("\0A\0=", "A=|");
        check("\xff\xfe"
              "A\0=\0\x3d\xd8",
              "line 1: it is not UTF-8");
        check("\xff\xfe"
              "A",
              "it begins as UTF-16");
}

static void test_lines_for_a_shell_are_read_or_refused_by_number(void **state) {
        (void)state;
        check("export A=1\nB = 2 \nexport\tC\nD \nexport = 5\nE =", "A=1|B=2|C|D|export=5|E=|");
        check("A=1\nexport B=\"2\"", "line 2: it is written for a shell");
        check("\n\nB = 2 # two", "line 3: it is written for a shell");
        check("MY NAME=1", "line 1: the name has a blank");
        check("=1", "line 1: it has no name");
        check("AB=\0", "it has a NUL");
}

static void test_what_0_2_took_is_taken_with_a_warning(void **state) {
        static const char file[] = "export A=\"x y\"\nMY NAME=1\n=1\nsome words\ncaf\xe9\nB=2 \n",
                          cut[] = "AB=1\0x\nC=2";
        static const char *const expected[] = {"export A=\"x y\"", "MY NAME=1", "B=2 ", "AB=1", "C=2"};
        _cleanup_string_list_ StringList variables = {0}, warnings = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(env_file_parse(slice_from(file), ENV_FILE_TOLERANT, &variables, &warnings, &error), 0);
        assert_int_equal(warnings.length, 6);
        assert_int_equal(
                env_file_parse((Slice){cut, sizeof(cut) - 1}, ENV_FILE_TOLERANT, &variables, &warnings, &error), 0);
        assert_int_equal(warnings.length, 7);
        assert_int_equal(variables.length, ARRAY_SIZE(expected));
        for (size_t i = 0; i < ARRAY_SIZE(expected); i++)
                assert_string_equal(variables.items[i], expected[i]);
        assert_int_equal(env_file_parse(slice_from("A=\xe9"), ENV_FILE_TOLERANT, &variables, &warnings, &error),
                         -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_values_are_taken_as_they_stand),
                cmocka_unit_test(test_files_from_windows_are_read),
                cmocka_unit_test(test_lines_for_a_shell_are_read_or_refused_by_number),
                cmocka_unit_test(test_what_0_2_took_is_taken_with_a_warning),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
