/* Tests what a script and a terminal get of a plan's notes. */
#include "app/report/notes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/text.h"

static Buffer written;

static void write_down(const Ui *ui, UiKind kind, const char *text) {
        (void)ui;
        (void)buffer_printf(&written, kind == UI_PROBLEM ? "[%s]\n" : "%s", text);
}

static const Ui ui = {.write = write_down};

static int begin(void **state) {
        written = BUFFER_INIT;
        *state = notes_new(NOTES_PLAIN);
        return 0;
}

static int end(void **state) {
        buffer_deinit(&written);
        *state = notes_free(*state);
        return 0;
}

static void add_each_kind(Notes *notes, bool is_known) {
        notes_add(notes, &ui, (Note){NOTE_LOSS, SCRIPT_WARNING, is_known, 0}, "db loses data. Undo it");
        notes_add(notes, &ui, (Note){NOTE_INTERRUPTION, SCRIPT_NOTHING, is_known, 0}, "web stops.");
        notes_add(notes, &ui, (Note){NOTE_RISK, SCRIPT_OUTPUT, is_known, 0}, "No copy of a.b. Make one.");
        notes_add(notes, &ui, (Note){NOTE_WARNING, SCRIPT_OUTPUT, is_known, 0}, "x has no effect");
        notes_add(notes, &ui, (Note){NOTE_ADVICE, SCRIPT_OUTPUT, is_known, 0}, "Try this.");
}

static void test_a_script_gets_all_at_once_and_in_full(void **state) {
        (void)state;
        add_each_kind(NULL, true);
        notes_show_all(NULL, &ui);
        assert_string_equal(text_of(&written), "[warning: db loses data. Undo it]\nNo copy of a.b. Make one.\n"
                                               "[warning: x has no effect]\nTry this.\n");
}

static void test_the_gravest_comes_last_and_each_only_once(void **state) {
        add_each_kind(*state, false);
        notes_show_minor(*state, &ui);
        assert_string_equal(text_of(&written), "Try this.\n[warning: x has no effect]\n");
        buffer_clear(&written);
        add_each_kind(*state, false);
        notes_show_all(*state, &ui);
        notes_show_all(*state, &ui);
        notes_show_warnings(*state, &ui);
        assert_string_equal(text_of(&written), "\n!  RISK      No copy of a.b. Make one.\n!! DOWNTIME  web stops.\n"
                                               "!! LOSS      db loses data. Undo it.\n\n");
}

static void test_only_advice_vanishes_when_it_is_known(void **state) {
        add_each_kind(*state, true);
        notes_show_all(*state, &ui);
        assert_string_equal(text_of(&written), "[warning: x has no effect]\n\n!  RISK      No copy of a.b.\n"
                                               "!! DOWNTIME  web stops.\n!! LOSS      db loses data.\n\n");
}

static void test_a_failed_plan_keeps_its_warnings(void **state) {
        add_each_kind(*state, false);
        notes_show_warnings(*state, &ui);
        assert_string_equal(text_of(&written), "[warning: db loses data. Undo it]\n[warning: x has no effect]\n");
}

static void test_notes_that_differ_in_one_name_are_summed_up(void **state) {
        static const char *const texts[] = {"a gets X, says a.", "b gets Y, says b.", "c gets X, says c.",
                                            "a gets Z, says a.", "d gets X, says d.", "e gets X, says e. Or not.",
                                            "f gets X,"};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                notes_add(*state, &ui, (Note){.kind = NOTE_ADVICE}, "%s", texts[i]);
        notes_show_all(*state, &ui);
        assert_string_equal(text_of(&written), "a gets X, says a. The same holds for c, d.\nb gets Y, says b.\n"
                                               "a gets Z, says a.\ne gets X, says e. Or not.\nf gets X,\n");
}

static void test_a_sum_keeps_each_place(void **state) {
        static const char *const texts[] = {"f:1:1: no driver", "f:2:1: A is unset", "f:3:1: no driver",
                                            "f:4:1: B is unset"};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                notes_add(*state, &ui, (Note){.kind = NOTE_WARNING, .place = strlen("f:1:1")}, "%s", texts[i]);
        notes_show_all(*state, &ui);
        assert_string_equal(text_of(&written), "[warning: f:1:1: no driver. The same holds for f:3:1.]\n"
                                               "[warning: f:2:1: A is unset. The same holds for B at f:4:1.]\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_a_script_gets_all_at_once_and_in_full, begin, end),
                cmocka_unit_test_setup_teardown(test_the_gravest_comes_last_and_each_only_once, begin, end),
                cmocka_unit_test_setup_teardown(test_only_advice_vanishes_when_it_is_known, begin, end),
                cmocka_unit_test_setup_teardown(test_a_failed_plan_keeps_its_warnings, begin, end),
                cmocka_unit_test_setup_teardown(test_notes_that_differ_in_one_name_are_summed_up, begin, end),
                cmocka_unit_test_setup_teardown(test_a_sum_keeps_each_place, begin, end),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
