/* The settings, host names, and the reasons of failed orders. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "fleet/entrance/rules/acme-failure.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/settings.h"

static int patch(json_t *settings, const char *text, Error *error) {
        json_auto_t *change = json_loads(text, JSON_DECODE_ANY, NULL);

        assert_non_null(change);
        return entrance_settings_patch(settings, change, error);
}

static void test_no_setting_can_become_configuration(void **state) {
        static const char *const cases[][2] = {
                {"[]", "must be a JSON object"},
                {"{\"other\":1}", "unknown member \"other\""},
                {"{\"proxies\":\"10.0.0.1\"}", "must be an array"},
                {"{\"proxies\":[\"10.0.0.0/33\"]}", "not an address"},
                {"{\"proxies\":[\"10.0.0.0/\"]}", "not an address"},
                {"{\"proxies\":[\"10.0.0.1\\n::/0\"]}", "not an address"},
                {"{\"proxies\":[\"proxy.example.org\"]}", "not an address"},
                {"{\"proxyProtocol\":true}", "needs trusted proxies"},
                {"{\"machines\":\"a=b\\nGlobal=false\"}", "one pair of metadata"},
                {"{\"machines\":\"a=\"}", "one pair of metadata"},
                {"{\"acme\":{\"server\":\"http://ca.test/dir\"}}", "expected the URL"},
                {"{\"acme\":{\"server\":\"https://ca.test/$(id)\"}}", "expected the URL"},
                {"{\"acme\":{\"server\":\"none\",\"email\":\"a\\\"@b\"}}", "e-mail"},
                {"{\"acme\":{\"server\":\"none\",\"root\":\"x\"}}", "PEM"},
                {"{\"limits\":{\"a b\":{\"ranges\":[\"::1\"]}}}", "not a host name"},
                {"{\"limits\":{\":443\":{\"ranges\":[\"::1\"]}}}", "not a host name"},
                {"{\"limits\":{\":22\":{\"users\":{\"ann\":\"$6$s$h\"}}}}", "cannot ask for a password"},
                {"{\"redirects\":{\":22\":\"a\"}}", "not a host name"},
                {"{\"redirects\":{\"a\":\"b/%[src]\"}}", "leads to a host name"},
                {"{\"redirects\":{\"a\":\"*.b\"}}", "leads to a host name"},
                {"{\"redirects\":{\"a\":\"a\"}}", "redirected itself"},
                {"{\"redirects\":{\"a\":\"b\",\"b\":\"a\"}}", "redirected itself"},
                {"{\"accessLog\":\"on\"}", "true or false"},
                {"{\"limits\":{\"a\":{\"range\":[\"::1\"]}}}", "unknown member"},
                {"{\"limits\":{\"a\":{\"users\":{\"a #\":\"$6$s$h\"}}}}", "a user's name"},
                {"{\"limits\":{\"a\":{\"users\":{\"ann\":\"secret\"}}}}", "must be hashed"},
                {"{\"limits\":{\"a\":{\"users\":{\"ann\":\"$6$rounds=999999999$s$h\"}}}}", "must be hashed"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *settings = json_object();
                Error error = ERROR_NONE;

                if (patch(settings, cases[i][0], &error) != -EINVAL || !strstr(error.text, cases[i][1]))
                        fail_msg("%s: %s", cases[i][0], error.text);
        }
}

static void test_a_patch_keeps_the_rest_and_drops_what_is_empty(void **state) {
        json_auto_t *settings = json_object();

        (void)state;
        assert_int_equal(patch(settings, "{\"limits\":{\"a\":{\"ranges\":[\"2001:db8::/32\"]}}}", NULL), 0);
        assert_int_equal(patch(settings, "{\"limits\":{\"a\":{\"users\":{\"ann\":\"$6$s$h\"}}}}", NULL), 0);
        assert_int_equal(json_object_size(json_object_get(json_object_get(settings, "limits"), "a")), 2);
        assert_int_equal(patch(settings, "{\"limits\":{\"a\":{\"ranges\":[],\"users\":{\"ann\":null}}}}", NULL), 0);
        assert_int_equal(json_object_size(settings), 0);
}

static void assert_json(const json_t *json, const char *expected) {
        json_auto_t *wanted = json_loads(expected, 0, NULL);
        _cleanup_free_ char *text = json_dumps(json, 0);

        if (!json_equal(json, wanted))
                fail_msg("%s is not %s", text, expected);
}

static void test_later_settings_have_a_record_of_their_own(void **state) {
        static const char whole[] = "{\"machines\":\"a=b\",\"accessLog\":true,\"redirects\":{\"a\":\"b\"},"
                                    "\"limits\":{\"a\":1,\"*.a\":2,\":22\":3}}";
        json_auto_t *first = json_loads(whole, 0, NULL), *later = json_deep_copy(first), *records = NULL;
        json_auto_t *removal = json_loads("{\"limits\":null,\"machines\":null}", 0, NULL);

        (void)state;
        entrance_settings_select(first, SETTINGS_FIRST);
        entrance_settings_select(later, SETTINGS_LATER);
        assert_json(first, "{\"machines\":\"a=b\",\"limits\":{\"a\":1}}");
        records = json_pack("{sO,sO}", "settings", first, ENTRANCE_LATER_SETTINGS, later);
        assert_int_equal(entrance_settings_join(records), 0);
        assert_int_equal(json_object_size(records), 1);
        assert_json(json_object_get(records, "settings"), whole);
        entrance_settings_select(removal, SETTINGS_LATER);
        assert_json(removal, "{\"limits\":null}");
}

static void test_a_published_name_wins_over_a_redirect(void **state) {
        json_auto_t *routes = json_loads("[{\"host\":\"a\"},{\"host\":\"c\"}]", 0, NULL);
        json_auto_t *records = json_loads("{\"settings\":{\"redirects\":{\"c\":\"a\",\"b\":\"a\"}}}", 0, NULL);
        json_auto_t *all = entrance_add_redirects(routes, records);

        (void)state;
        assert_int_equal(json_array_size(routes), 2);
        assert_json(
                all,
                "[{\"host\":\"a\"},{\"host\":\"b\",\"path\":\"/\",\"owner\":\"\",\"redirect\":\"a\",\"backends\":[]},"
                "{\"host\":\"c\"}]");
}

static void test_which_hosts_are_public_and_covered(void **state) {
        static const char *const others[] = {"localhost", "nas", "a.local",     "a.b.test",        "db.internal",
                                             "192.0.2.1", "",    "a.home.arpa", "shop.example.org"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_false(entrance_host_is_public(others[i]));
        assert_true(entrance_host_is_public("test.my-example.org"));
        assert_true(entrance_host_matches("*.b.test", "a.b.test"));
        assert_false(entrance_host_matches("*.b.test", "b.test") || entrance_host_matches("*.test", "a.b.test"));
}

#define PROBLEM(type, detail)                                                                                          \
        "ERROR: Challenge is invalid! (result: [\"error\",\"type\"]\t\"urn:ietf:params:acme:error:" type "\"\n"        \
        "[\"error\",\"detail\"]\t\"" detail "\"\n"

static void test_a_failure_is_put_into_words(void **state) {
        static const char *const cases[][2] = {
                {PROBLEM("connection", "192.0.2.1: Timeout"),
                 "port 80 of 192.0.2.1 is closed to the CA (192.0.2.1: Timeout)"},
                {PROBLEM("connection", "192.0.2.11: Timeout"), "DNS points elsewhere, or port 80 is closed"},
                {PROBLEM("dns", "NXDOMAIN"), "DNS has no address"},
                {PROBLEM("unauthorized", "got \\u001b[2J"), "another web server has answered the CA (got  [2J)"},
                {"{\"type\": \"urn:ietf:params:acme:error:rateLimited\",\n \"detail\": \"wait\"}", "orders (wait)"},
                {"ERROR: Problem (get for x; curl returned with 6)\nmore",
                 "cannot be reached: Problem (get for x; curl returned with 6)"},
                {"", "dehydrated has failed"},
        };
        _cleanup_string_list_ StringList addresses = {0};

        (void)state;
        assert_int_equal(string_list_add(&addresses, "192.0.2.1"), 0);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                acme_explain_failure(cases[i][0], &addresses, &text);
                if (!strstr(text_of(&text), cases[i][1]))
                        fail_msg("%s", text_of(&text));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_setting_can_become_configuration),
                cmocka_unit_test(test_a_patch_keeps_the_rest_and_drops_what_is_empty),
                cmocka_unit_test(test_later_settings_have_a_record_of_their_own),
                cmocka_unit_test(test_a_published_name_wins_over_a_redirect),
                cmocka_unit_test(test_which_hosts_are_public_and_covered),
                cmocka_unit_test(test_a_failure_is_put_into_words),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
