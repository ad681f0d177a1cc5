#include "containers/image/host-rules.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_exceptions_from_the_proxy_are_read_as_in_go(void **state) {
        static const struct {
                const char *exceptions, *host;
                bool is_direct;
        } rows[] = {
                {"", "example.com", false},
                {"", "localhost:5000", true},
                {"", "127.1.2.3", true},
                {"", "[::1]:5000", true},
                {"", "127.example.com", false},
                {"a, *", "example.com", true},
                {"example.com", "EXAMPLE.com:5000", true},
                {"example.com", "a.example.com", true},
                {"example.com", "anexample.com", false},
                {".example.com", "example.com", false},
                {".example.com", "a.example.com", true},
                {"*.example.com", "a.b.example.com", true},
                {"example.com:5000", "example.com:5001", false},
                {"example.com:443", "example.com", true},
                {",, .", "example.com", false},
                {"10.0.0.1", "10.0.0.1:5000", true},
                {"0.0.1", "10.0.0.11", false},
                {"10.0.0.0/9", "10.127.0.1", true},
                {"10.0.0.0/9", "10.128.0.1", false},
                {"::/0", "10.0.0.1", false},
                {"fd00::/8", "[fd12::1]:443", true},
                {"fd00::1", "[fd00:0::1]", true},
                {"[fd00::1]:80", "[fd00::1]:443", false},
        };
        char secure[] = "secure";

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                _cleanup_free_ char *exceptions = strdup(rows[i].exceptions);
                const Proxies proxies = {.https = secure, .exceptions = exceptions};

                if (!str_equals(proxies_choose(&proxies, true, rows[i].host), rows[i].is_direct ? "" : secure))
                        fail_msg("%s with \"%s\"", rows[i].host, exceptions);
                assert_string_equal(proxies_choose(&proxies, false, rows[i].host), "");
        }
}

static void test_forms_of_insecure_registries(void **state) {
        static const struct {
                const char *entry, *host;
                bool is_insecure;
        } rows[] = {
                {"a.test:5000", "a.test:5000", true},
                {"a.test", "a.test:5000", false},
                {"a.test:5000", "a.test", false},
                {"a.test", "b.a.test", false},
                {"HTTP://a.test:5000", "a.test:5000", true},
                {"https://a.test/", "a.test", true},
                {"10.0.0.0/8", "10.1.2.3:5000", true},
                {"10.0.0.0/8", "[10.1.2.3]", true},
                {"10.0.0.0/8", "11.0.0.1", false},
                {"0.0.0.0/0", "192.0.2.1", true},
                {"0.0.0.0/0", "a.test", false},
                {"fd00::/64", "[fd00::5]:5000", true},
                {"[fd00::5]:5000", "[fd00::5]:5000", true},
                {"a.test", "localhost:5000", true},
                {"a.test", "127.a.test", false},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                _cleanup_string_list_ StringList entries = {0};

                assert_int_equal(string_list_add(&entries, rows[i].entry), 0);
                if (!host_is_insecure_entry(rows[i].entry) ||
                    host_is_insecure(&entries, rows[i].host) != rows[i].is_insecure)
                        fail_msg("%s with \"%s\"", rows[i].host, rows[i].entry);
        }
}

static void test_entries_without_a_meaning_are_not_valid(void **state) {
        static const char *const entries[] = {"",       "ftp://a",     "a:port",   "a:70000",
                                              "a/path", "10.0.0.0/33", "*.a.test", "a b"};
        static const char *const mirrors[] = {"a.test", "ftp://a", "https://me:secret@a", "https://a/?b", "https://"};
        Slice host;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(entries); i++)
                assert_false(host_is_insecure_entry(entries[i]));
        for (size_t i = 0; i < ARRAY_SIZE(mirrors); i++)
                assert_false(host_of_mirror(mirrors[i], &host));
        assert_true(host_of_mirror("https://a.test:5000/below/", &host));
        assert_true(slice_equals(host, slice_from("a.test:5000")));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_exceptions_from_the_proxy_are_read_as_in_go),
                cmocka_unit_test(test_forms_of_insecure_registries),
                cmocka_unit_test(test_entries_without_a_meaning_are_not_valid),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
