/* What is kept of a failed command's output. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/report/tail.h"
#include "base/text.h"

static void expect(const Tail *tail, const char *shown) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        tail_write(tail, &text);
        assert_string_equal(text_of(&text), shown);
}

static void test_colours_progress_and_empty_lines_are_left_out(void **state) {
        Tail tail = {0};

        (void)state;
        expect(&tail, "");
        tail_add(&tail, slice_from("10%\r50%\rdone\r\n\n  \033[1;3"));
        tail_add(&tail, slice_from("1mError:\033[0m\tno caf\xe9 \033]0;title\a"));
        expect(&tail, "done\n  Error: no caf?  ]0;title \n");
}

static void test_only_the_last_whole_lines_stay(void **state) {
        _cleanup_buffer_ Buffer last = BUFFER_INIT;
        Tail tail = {0};

        (void)state;
        for (unsigned i = 0; i < TAIL_BYTES; i++) {
                _cleanup_free_ char *line = str_printf("line %u\n", i);

                tail_add(&tail, slice_from(line));
                if (i >= TAIL_BYTES - TAIL_LINES)
                        (void)buffer_append_string(&last, line);
        }
        expect(&tail, text_of(&last));
}

static void test_a_line_that_has_lost_its_beginning_is_left_out(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Tail tail = {0};

        (void)state;
        for (unsigned i = 0; i < TAIL_BYTES; i++)
                (void)buffer_append_string(&text, "ab");
        (void)buffer_append_string(&text, "\nthe cause\n");
        tail_add(&tail, buffer_text(&text));
        expect(&tail, "the cause\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_colours_progress_and_empty_lines_are_left_out),
                cmocka_unit_test(test_only_the_last_whole_lines_stay),
                cmocka_unit_test(test_a_line_that_has_lost_its_beginning_is_left_out),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
