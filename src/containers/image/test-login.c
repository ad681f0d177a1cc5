#include "containers/image/login.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char *user_at(const json_t *logins, const char *host) {
        return json_string_value(json_object_get(json_object_get(logins, host), "username")) ?: "";
}

static void test_logins_are_found_by_their_host(void **state) {
        json_auto_t *sent =
                json_pack("{s:{s:s}, s:{s:s}, s:{s:s}, s:{s:s}, s:{s:s}, s:{}, s:{s:s}}", "https://a.test:5000/v1/",
                          "Username", "url", "http://b.test", "username", "loses", "b.test", "username", "exact",
                          "https://index.docker.io/v1/", "username", "hub", "docker.io", "username", "loses", "c.test",
                          "https://c.test", "username", "not empty");
        json_auto_t *logins = login_normalize_all(sent);

        (void)state;
        assert_int_equal(json_object_size(logins), 4);
        assert_string_equal(user_at(logins, "a.test:5000"), "url");
        assert_string_equal(user_at(logins, "b.test"), "exact");
        assert_string_equal(user_at(logins, "docker.io"), "hub");
        assert_string_equal(user_at(logins, "c.test"), "not empty");
}

static void test_what_is_no_object_is_no_login(void **state) {
        (void)state;
        assert_null(login_normalize(NULL));
        assert_null(login_normalize(json_null()));
        assert_null(login_normalize_all(json_true()));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_logins_are_found_by_their_host),
                cmocka_unit_test(test_what_is_no_object_is_no_login),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
