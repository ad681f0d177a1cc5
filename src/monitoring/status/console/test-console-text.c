/* What is left of foreign text on the console. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "monitoring/status/console/console-text.h"

static void test_escapes_controls_and_tokens_are_taken_out(void **state) {
        _cleanup_buffer_ Buffer screen = BUFFER_INIT;

        (void)state;
        console_text_add(&screen, "Name:", " \\e{red}\033[2J\302\233\177\r\nCluster: \"FJ1-12-34\" \\");
        assert_string_equal(buffer_string(&screen), "Name:      ?e{red}?[2J??? Cluster: FJ1-... ?\n");
}

static void test_a_long_text_stays_on_the_screen(void **state) {
        _cleanup_buffer_ Buffer screen = BUFFER_INIT, text = BUFFER_INIT;
        size_t lines = 0;

        (void)state;
        for (int i = 0; i < 100; i++)
                (void)buffer_printf(&text, "%0*d ", i == 3 ? 500 : i, i);
        console_text_add(&screen, "Cluster:", buffer_string(&text));
        for (const char *at = buffer_string(&screen); *at; at += strcspn(at, "\n") + 1, lines++)
                assert_true(strcspn(at, "\n") < 80);
        assert_int_equal(lines, 8);
}

static void test_a_failed_config_is_not_quoted(void **state) {
        json_auto_t *boot = json_pack("{s:s, s:s}", "outcome", "failed", "error", "line 12: hunter2");
        _cleanup_buffer_ Buffer screen = BUFFER_INIT;

        (void)state;
        console_text_add_boot(&screen, NULL, "done");
        assert_int_equal(buffer_length(&screen), 0);
        console_text_add_boot(&screen, boot, "");
        console_text_add_boot(&screen, NULL, "echo hunter2 has failed");
        assert_non_null(strstr(buffer_string(&screen), "(line 12)"));
        assert_non_null(strstr(buffer_string(&screen), "a command or package"));
        assert_null(strstr(buffer_string(&screen), "hunter2"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_escapes_controls_and_tokens_are_taken_out),
                cmocka_unit_test(test_a_long_text_stays_on_the_screen),
                cmocka_unit_test(test_a_failed_config_is_not_quoted),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
