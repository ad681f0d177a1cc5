#include "client/docker/docker-config.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Texts have ' for ". */
static json_t *parse(const char *text) {
        _cleanup_free_ char *copy = strdup(text);
        json_t *value;

        for (char *at = copy; (at = strchr(at, '\''));)
                *at = '"';
        value = json_loads(copy, 0, NULL);
        assert_non_null(value);
        return value;
}

static void test_logins_in_all_their_forms(void **state) {
        static const char *const rows[][3] = {
                {"a.test", "{'auths':{'a.test':{'auth':'bWU6YTpi'}}}", "{'username':'me','password':'a:b'}"},
                {"a.test", "{'auths':{'https://a.test/v1/':{'auth':'bWU6YQ=='}}}", "{'username':'me','password':'a'}"},
                {"a.test", "{'auths':{'http://a.test':{'username':'no'},'a.test':{'Username':'me'}}}",
                 "{'username':'me'}"},
                {"a.test", "{'auths':{'a.test':{'auth':'bWU6','identitytoken':'t'}}}",
                 "{'username':'me','password':'','identitytoken':'t'}"},
                {"a.test", "{'auths':{'a.test':{'registrytoken':'t'}}}", "{'registrytoken':'t'}"},
                {"a.test", "{'auths':{'a.test:5000':{'username':'no'},'https://a.test.evil':{'username':'no'}}}", "{}"},
                {"index.docker.io/a/b", "{'auths':{'https://index.docker.io/v1/':{'username':'me'}}}",
                 "{'username':'me'}"},
                {"",
                 "{'auths':{'https://index.docker.io/v1/"
                 "access-token':{'username':'no'},'docker.io':{'username':'me'}}}",
                 "{'username':'me'}"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                json_auto_t *config = parse(rows[i][1]), *wanted = parse(rows[i][2]), *login = NULL;
                _cleanup_free_ char *key = docker_config_key(rows[i][0]);

                assert_int_equal(docker_config_login(config, key, &login, NULL), 0);
                if (!json_equal(login, wanted))
                        fail_msg("%s", rows[i][1]);
        }
}

static void test_damaged_auth_is_named(void **state) {
        json_auto_t *config = parse("{'auths':{'a':{'auth':'%'},'b':{'auth':'bWU='}}}"), *login = NULL;

        (void)state;
        assert_int_equal(docker_config_login(config, "a", &login, NULL), -EBADMSG);
        assert_int_equal(docker_config_login(config, "b", &login, NULL), -EBADMSG);
}

static void test_helper_of_a_registry_goes_before_the_store(void **state) {
        json_auto_t *config = parse("{'credsStore':'all','credHelpers':{'a':'own','b':''}}");

        (void)state;
        assert_string_equal(docker_config_helper(config, "a"), "own");
        assert_string_equal(docker_config_helper(config, "b"), "");
        assert_string_equal(docker_config_helper(config, "c"), "all");
}

static void test_proxies_do_not_replace_what_is_given(void **state) {
        json_auto_t *config = parse("{'proxies':{'default':{'httpProxy':'usual'},'tcp://a:2376':{'noProxy':'own'}}}");
        _cleanup_string_list_ StringList variables = {0};

        (void)state;
        assert_int_equal(string_list_add(&variables, "HTTP_PROXY="), 0);
        assert_int_equal(docker_config_add_proxies(config, NULL, &variables), 0);
        assert_int_equal(docker_config_add_proxies(config, "tcp://a:2376", &variables), 0);
        assert_int_equal(variables.length, 4);
        assert_string_equal(variables.items[1], "http_proxy=usual");
        assert_string_equal(variables.items[2], "NO_PROXY=own");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_logins_in_all_their_forms),
                cmocka_unit_test(test_damaged_auth_is_named),
                cmocka_unit_test(test_helper_of_a_registry_goes_before_the_store),
                cmocka_unit_test(test_proxies_do_not_replace_what_is_given),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
