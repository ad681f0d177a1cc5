/* The files in tests/fuzz/corpus/traces are the output of real runs of Node, Python and Java. */
#include "app/report/traces.h"

#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/text.h"

enum { TAIL = 20, LINES_MAX = 2000, SHOWN_MAX = 45 };

static void repeat(Buffer *log, const char *text, size_t count) {
        for (size_t i = 0; i < count; i++)
                (void)buffer_append_string(log, text);
}

static void append_sample(Buffer *log, const char *name) {
        _cleanup_free_ char *path = str_printf(TEST_TRACES "/%s", name);
        FILE *file = fopen(path, "re");

        assert(file);
        for (int c; (c = fgetc(file)) != EOF;)
                (void)buffer_append_byte(log, (char)c);
        assert_int_equal(fclose(file), 0);
}

/* How many of the chosen lines have `wanted` in them. */
static size_t count_shown(Buffer *log, const char *wanted) {
        static LogLine lines[LINES_MAX];
        _cleanup_free_ char *copy = strdup(text_of(log));
        size_t count = 0, found = 0;

        for (char *rest = copy; rest && *rest && count < LINES_MAX;)
                lines[count++].text = strsep(&rest, "\n");
        assert_int_equal(traces_choose(lines, count, TAIL), 0);
        for (size_t i = 0; i < count; i++)
                found += lines[i].is_chosen && strstr(lines[i].text, wanted);
        return found;
}

static void test_each_error_is_shown_once_also_in_a_crash_loop(void **state) {
        static const char *const cases[][2] = {
                {"gunicorn", "KeyError: 'SECRET'"},
                {"gunicorn", "File \"/shop.py\", line 3"},
                {"java", "IllegalStateException: cannot create the bean"},
                {"java", "Caused by: java.sql.SQLException: No suitable driver"},
                {"java", "Closing pool 21"},
                {"node-cause", "Error: the migration has failed"},
                {"node-cause", "relation \"orders\" does not exist"},
                {"node-cause", "code: '42P01'"},
                {"node-deep", "Error: ENOENT: no such file"},
                {"node-module", "Cannot find module './missing'"},
                {"python-chain", "KeyError: 'DATABASE_URL'"},
                {"python-chain", "RuntimeError: the settings are incomplete"},
                {"python-group", "ValueError: invalid literal"},
                {"python-group", "JSONDecodeError: Expecting"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_buffer_ Buffer log = BUFFER_INIT;

                for (size_t crashes = 1; crashes <= 4; crashes++) {
                        append_sample(&log, cases[i][0]);
                        if (count_shown(&log, cases[i][1]) != 1 || count_shown(&log, "") > SHOWN_MAX)
                                fail_msg("%s, %zu crashes, %zu lines", cases[i][1], crashes, count_shown(&log, ""));
                }
        }
}

/* These are written after the languages' formats, and not recorded. */
static void test_other_forms_of_traces(void **state) {
        static const char *const cases[][2] = {
                {"panic: CAUSE\n", "\ngoroutine 1 [running]:\nmain.load(0x1)\n\t/app/main.go:8 +0x25\n"},
                {"/app/a.rb:1:in `load': CAUSE (RuntimeError)\n", "\tfrom /app/a.rb:2:in `start'\n"},
                {"rails aborted!\nPG::ConnectionBad: CAUSE\n", "/app/a.rb:2:in 'start'\n"},
                {"PHP Fatal error:  Uncaught Exception: CAUSE in /a.php:3\nStack trace:\n", "#12 /a.php(5): load()\n"},
                {"Unhandled exception. System.Exception: CAUSE\n",
                 "   at A.B() in /a.cs:line 5\n--- End of stack trace from previous location ---\n"},
                {"a.SqlException:\n1\n2\n3\nMessage: CAUSE\n5\n6\n7\n8\n9\n10\n11\n",
                 "\tat a.B.c(B.java:1) ~[a.jar:1]\n"},
                {"CAUSE, in a class with any name\n", "    at load (/a.js:1:1)\n"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_buffer_ Buffer log = BUFFER_INIT;

                repeat(&log, "starting\n", 100);
                repeat(&log, cases[i][0], 1);
                repeat(&log, cases[i][1], 300);
                assert_int_equal(count_shown(&log, "CAUSE"), 1);
                assert_in_range(count_shown(&log, ""), 2, TAIL);
        }
}

static void test_errors_of_the_shutdown_do_not_hide_the_first(void **state) {
        _cleanup_buffer_ Buffer log = BUFFER_INIT;

        (void)state;
        append_sample(&log, "java");
        for (int pool = 'a'; pool <= 'z'; pool++)
                (void)buffer_printf(&log, "a.ClosedException: %c\n\tat a.B.c(B.java:1)\n", pool);
        assert_int_equal(count_shown(&log, "No suitable driver"), 1);
}

static void test_a_log_without_a_long_trace_keeps_its_end(void **state) {
        _cleanup_buffer_ Buffer log = BUFFER_INIT;

        (void)state;
        assert_int_equal(count_shown(&log, ""), 0);
        repeat(&log, "    at load (/a.js:1:1)\n", TAIL);
        assert_int_equal(count_shown(&log, ""), TAIL);
        repeat(&log, "at noon\n", 100);
        assert_int_equal(count_shown(&log, "noon"), TAIL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_error_is_shown_once_also_in_a_crash_loop),
                cmocka_unit_test(test_other_forms_of_traces),
                cmocka_unit_test(test_errors_of_the_shutdown_do_not_hide_the_first),
                cmocka_unit_test(test_a_log_without_a_long_trace_keeps_its_end),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
