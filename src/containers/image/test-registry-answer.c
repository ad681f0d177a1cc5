#include "containers/image/registry-answer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/encode.h"

static void test_reasons_are_one_clean_line(void **state) {
        static const struct {
                long status;
                const char *body, *text;
                bool is_given;
        } rows[] = {
                {404, "{\"errors\":[{\"code\":\"NAME_UNKNOWN\",\"message\":\"No\",\"detail\":{}}]}", "name unknown: No",
                 true},
                {403, "{\"errors\":[{\"code\":\"A\",\"message\":\"b\",\"detail\":\"c\"},{\"message\":\"d\"}]}",
                 "a: b: c; denied: d", true},
                {401, "{\"details\":\"locked\"}", "unauthorized: locked", true},
                {400, "{\"error\":\"invalid_grant\",\"error_description\":\"too old\"}", "unknown: too old", true},
                {429, " slow\r\n\033[2Jdown\xff\xc2\x9b!\n", "toomanyrequests: slow [2Jdown !", true},
                {403, "<Error>Expired</Error>", "denied: <Error>Expired</Error>", true},
                {502, "<html>Bad Gateway</html>", "unavailable", false},
                {401, "{\"token\":\"never shown\"}", "unauthorized", false},
                {404, "", "not found", false},
        };
        RegistryReason reason;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                registry_answer_reason(rows[i].status, slice_from(rows[i].body), &reason);
                assert_string_equal(reason.text, rows[i].text);
                assert_int_equal(reason.is_given, rows[i].is_given);
        }
}

static void test_long_reason_is_cut_between_characters(void **state) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        RegistryReason reason;

        (void)state;
        for (int i = 0; i < REGISTRY_REASON_MAX; i++)
                assert_int_equal(buffer_append_string(&body, "\xe2\x82\xac"), 0);
        registry_answer_reason(403, buffer_slice(&body), &reason);
        assert_true(strlen(reason.text) > REGISTRY_REASON_MAX - 4 && utf8_is_valid(slice_from(reason.text)));
}

static void test_range_gives_its_first_byte(void **state) {
        uint64_t first = 0;

        (void)state;
        assert_int_equal(registry_answer_range("bytes 12-99/100", &first), 0);
        assert_int_equal(first, 12);
        assert_true(registry_answer_range("bytes */100", &first) < 0);
        assert_true(registry_answer_range("", &first) < 0);
}

static void test_only_passing_faults_are_tried_again(void **state) {
        (void)state;
        assert_true(registry_answer_is_passing(429, EXCHANGE_OTHER, false));
        assert_true(registry_answer_is_passing(524, EXCHANGE_OTHER, false));
        assert_false(registry_answer_is_passing(501, EXCHANGE_OTHER, true));
        assert_false(registry_answer_is_passing(404, EXCHANGE_OTHER, true));
        assert_true(registry_answer_is_passing(0, EXCHANGE_BROKEN, false));
        assert_true(registry_answer_is_passing(0, EXCHANGE_NO_NAME, true));
        assert_false(registry_answer_is_passing(0, EXCHANGE_NO_NAME, false));
        assert_false(registry_answer_is_passing(0, EXCHANGE_UNTRUSTED, true));
        assert_false(registry_answer_is_passing(0, EXCHANGE_OTHER, true));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_reasons_are_one_clean_line),
                cmocka_unit_test(test_long_reason_is_cut_between_characters),
                cmocka_unit_test(test_range_gives_its_first_byte),
                cmocka_unit_test(test_only_passing_faults_are_tried_again),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
