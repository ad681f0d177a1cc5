/* Tests what a Ui is told, with one that writes into a buffer. */
#include "base/ui.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/buffer.h"

static Buffer written;

static void write_down(const Ui *ui, UiKind kind, const char *text) {
        (void)buffer_printf(&written, "%s %d [%s]", ui->program, kind, text);
}

static const Ui ui = {.program = "p", .write = write_down};

static int forget(void **state) {
        (void)state;
        buffer_deinit(&written);
        written = BUFFER_INIT;
        return 0;
}

static void test_texts_arrive_whole_and_with_their_kind(void **state) {
        (void)state;
        ui_say(&ui, "%d done\n", 3);
        ui_remark(&ui, "%s", "");
        assert_int_equal(ui_fail(&ui, "no %s", "disk"), UI_FAILED);
        assert_string_equal(buffer_string(&written), "p 0 [3 done\n]p 1 []p 2 [no disk]");
        ui_say(&ui, "%*s", 3 * ERROR_TEXT_MAX, "");
        assert_true(buffer_length(&written) > 3 * ERROR_TEXT_MAX);
}

static void test_only_errors_are_told_and_never_without_words(void **state) {
        const Error error = {"the disk is full"};

        (void)state;
        assert_int_equal(ui_check(&ui, 0, &error), 0);
        assert_int_equal(ui_check(&ui, 1, &error), 0);
        assert_int_equal(ui_check(&ui, -ENOSPC, &error), UI_FAILED);
        assert_int_equal(ui_check(&ui, -ENOMEM, &error), UI_FAILED);
        assert_int_equal(ui_check(&ui, -ENOENT, &ERROR_NONE), UI_FAILED);
        assert_string_equal(buffer_string(&written),
                            "p 2 [the disk is full]p 2 [out of memory]p 2 [No such file or directory]");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_texts_arrive_whole_and_with_their_kind, forget, forget),
                cmocka_unit_test_setup_teardown(test_only_errors_are_told_and_never_without_words, forget, forget),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
