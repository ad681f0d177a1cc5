#include "containers/image/challenge.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_bearer(void **state) {
        Challenge challenge;

        (void)state;
        assert_int_equal(
                challenge_parse(slice_from(" Bearer realm=\"https://auth.example/token\",service=\"reg.example\", "
                                           "scope=\"repository:a/b:pull\"\r\n"),
                                &challenge),
                0);
        assert_string_equal(challenge.realm, "https://auth.example/token");
        assert_string_equal(challenge.service, "reg.example");
        assert_string_equal(challenge.scope, "repository:a/b:pull");
        assert_int_equal(challenge_parse(slice_from("bearer REALM=https://x/,error=\"a\\\"b\""), &challenge), 0);
        assert_string_equal(challenge.realm, "https://x/");
        assert_string_equal(challenge.scope, "");
}

static void test_basic(void **state) {
        Challenge challenge;

        (void)state;
        assert_int_equal(challenge_parse(slice_from("Basic realm=\"x\""), &challenge), 0);
        assert_true(challenge.basic);
}

static void test_bearer_is_chosen_of_several_challenges(void **state) {
        static const char *const rows[] = {
                "Basic realm=\"r\", Bearer realm=\"https://x/\",scope=\"s\"",
                "Bearer realm=\"https://x/\",scope=\"s\" , Basic realm=\"r\"",
                "Negotiate, Digest realm=\"a, Bearer b\", nonce=abc==, Bearer scope=\"s\", realm=\"https://x/\", Basic realm=r",
        };
        Challenge challenge;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                assert_int_equal(challenge_parse(slice_from(rows[i]), &challenge), 0);
                assert_false(challenge.basic);
                assert_string_equal(challenge.realm, "https://x/");
                assert_string_equal(challenge.scope, "s");
        }
}

static void test_damaged_ones_are_refused(void **state) {
        static const char *const rows[] = {"",
                                           "Bearer",
                                           "Bearer realm",
                                           "Bearer realm=",
                                           "Bearer realm=\"x",
                                           "Bearer service=\"x\"",
                                           "Digest realm=\"x\"",
                                           "Bearer realm=\"x\\"};
        Challenge challenge;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                assert_int_equal(challenge_parse(slice_from(rows[i]), &challenge), -EBADMSG);
        assert_int_equal(challenge_parse((Slice){"Bearer \0realm", 13}, &challenge), -EBADMSG); /* and it ends */
}

static void check_request(const char *scope, ChallengeWish wish, const char *wanted_url, const char *wanted_form) {
        _cleanup_buffer_ Buffer url = BUFFER_INIT, form = BUFFER_INIT;
        Challenge challenge = {.realm = "https://a/t?x=1", .service = "s"};

        memcpy(challenge.scope, scope, strlen(scope) + 1);
        assert_int_equal(challenge_format_request(&challenge, &wish, &url, &form), 0);
        assert_string_equal(buffer_string(&url), wanted_url);
        assert_string_equal(buffer_string(&form), wanted_form);
}

static void test_token_is_asked_for_our_own_scope_first(void **state) {
        (void)state;
        check_request("example", (ChallengeWish){.repository = "", .username = "a&b"},
                      "https://a/t?x=1&service=s&account=a%26b&client_id=faering&offline_token=true", "");
        check_request("repository:r:pull other", (ChallengeWish){.repository = "r", .pushes = true},
                      "https://a/t?x=1&service=s&scope=repository%3Ar%3Apull%2Cpush&scope=other", "");
        check_request("other", (ChallengeWish){.repository = "r", .identity_token = "a+b"}, "https://a/t?x=1",
                      "grant_type=refresh_token&client_id=faering&refresh_token=a%2Bb&service=s&scope=repository%3Ar%3Apull%20other");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_token_is_asked_for_our_own_scope_first),
                cmocka_unit_test(test_bearer),
                cmocka_unit_test(test_basic),
                cmocka_unit_test(test_bearer_is_chosen_of_several_challenges),
                cmocka_unit_test(test_damaged_ones_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
