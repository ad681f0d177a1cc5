/* Files of passwords and variables as people save them. */
#include "base/text-file.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define BYTES(text) ((Slice){text, sizeof(text) - 1})
#define MARK "\xef\xbb\xbf"
#define NO_BREAK "\xc2\xa0"
#define NO_WIDTH "\xe2\x80\x8b"

/* `expected` is the password, or the error. */
static void check_password(Slice bytes, const char *expected, const char *expected_doubt) {
        Error doubt = ERROR_NONE, error = ERROR_NONE;
        _cleanup_free_ char *password = NULL;
        const int r = text_file_read_password(bytes, &password, &doubt, &error);

        assert_string_equal(r < 0 ? error.text : password, expected);
        assert_string_equal(doubt.text, expected_doubt);
}

static void test_each_way_to_save_a_password_gives_the_same(void **state) {
        const Slice files[] = {
                BYTES("s\xc3\xa9"),
                BYTES("s\xc3\xa9\n"),
                BYTES("s\xc3\xa9\r"),
                BYTES("\r\ns\xc3\xa9\r\n\r\n"),
                BYTES(MARK MARK "s\xc3\xa9\r\n"),
                BYTES("\xff\xfes\0\xe9\0\r\0\n\0"),
                BYTES("\xfe\xff\0s\0\xe9\0\r\0\n"),
                BYTES("s\0\xe9\0"),
                BYTES("\0s\0\xe9"),
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                check_password(files[i], "s\xc3\xa9", "");
}

static void test_a_clean_password_stays(void **state) {
        (void)state;
        check_password(BYTES(""), "", "");
        check_password(BYTES("#a = \"b\"\n"), "#a = \"b\"", "");
        check_password(BYTES("{\r\n  \"key\": 1\r\n}\r\n"), "{\n  \"key\": 1\n}", "");
        check_password(BYTES("oui" NO_BREAK "!"), "oui" NO_BREAK "!", "");
}

static void test_a_doubtful_password_gets_a_message(void **state) {
        (void)state;
        check_password(BYTES("open \r\n"), "open ", "line 1 has a blank at an end of its value");
        check_password(BYTES("\topen"), "\topen", "line 1 has a blank at an end of its value");
        check_password(BYTES("open" NO_BREAK "\n"), "line 1 has the invisible character U+00A0: remove that", "");
        check_password(BYTES("op" NO_WIDTH "en"), "line 1 has the invisible character U+200B: remove that", "");
        check_password(BYTES("open\x1a"), "line 1 has the invisible character U+001A: remove that", "");
        check_password(BYTES("s\xe9same"), "it is not UTF-8: save it as that", "");
        check_password(BYTES("op\0en"), "it has a NUL byte: save it as UTF-8", "");
        check_password(BYTES("\xff\xfe\0\0s\0\0\0"), "it has a NUL byte: save it as UTF-8", "");
        check_password(BYTES("\xff\xfes"), "it begins as UTF-16, but has an odd length: save it as UTF-8", "");
}

static void test_lines_are_decoded(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(text_file_decode(BYTES(MARK "A=1\r\n" MARK "B=2\rC=\xe9\n\n"), &text, &error), 0);
        assert_string_equal(buffer_string(&text), "A=1\nB=2\nC=\xe9\n\n");
}

static void test_what_counts_as_invisible_in_variables(void **state) {
        static const struct {
                const char *text;
                Invisible trimmed, raw;
        } rows[] = {
                {"A=1\r\n  B=two words\n\nC \n# x=" NO_BREAK "\n", INVISIBLE_NONE, INVISIBLE_NONE},
                {"A=10" NO_BREAK "km", INVISIBLE_NONE, INVISIBLE_NONE},
                {"A=1 ", INVISIBLE_NONE, INVISIBLE_SPACE},
                {"A= 1", INVISIBLE_NONE, INVISIBLE_SPACE},
                {"A=1 \nB=" NO_BREAK "1", INVISIBLE_OTHER, INVISIBLE_OTHER},
                {"A=\"1" NO_BREAK "\"", INVISIBLE_OTHER, INVISIBLE_OTHER},
                {"export" NO_BREAK "A=1", INVISIBLE_OTHER, INVISIBLE_OTHER},
                {NO_WIDTH "A=1", INVISIBLE_OTHER, INVISIBLE_OTHER},
                {"A=1\rB=2\n", INVISIBLE_OTHER, INVISIBLE_OTHER},
        };
        Error doubt = ERROR_NONE;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const Slice text = slice_from(rows[i].text);

                assert_int_equal(text_file_find_invisible(text, TEXT_VARIABLES, &doubt), rows[i].trimmed);
                assert_int_equal(text_file_find_invisible(text, TEXT_RAW_VARIABLES, &doubt), rows[i].raw);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_way_to_save_a_password_gives_the_same),
                cmocka_unit_test(test_a_clean_password_stays),
                cmocka_unit_test(test_a_doubtful_password_gets_a_message),
                cmocka_unit_test(test_lines_are_decoded),
                cmocka_unit_test(test_what_counts_as_invisible_in_variables),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
