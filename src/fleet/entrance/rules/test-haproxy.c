/* What the writer makes of routes. tests/integration/entrance/test_entrance.py shows what HAProxy does with it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/haproxy.h"

static json_t *route(const char *host, const char *path, const char *address) {
        return json_pack("{ss,ss,s[{ss,si}]}", "host", host, "path", path, "backends", "address", address, "port", 80);
}

/* Takes `routes`. One own certificate covers *.test, and a.test has a password. */
static int configure(json_t *routes, json_t **ret) {
        json_auto_t *taken = routes;
        json_auto_t *state =
                json_loads("{\"authority\":{\"thumbprint\":\"T\",\"fallback\":{\"chain\":\"F\"}},"
                           "\"own\":{\"x\":{\"names\":[\"*.test\"],\"until\":2,\"chain\":\"C\",\"key\":\"K\"}},"
                           "\"settings\":{\"limits\":{\"a.test\":{\"users\":{\"ann\":\"$6$s$h\"}}}}}",
                           0, NULL);

        return haproxy_configure(
                &(HaproxySite){.state = state, .routes = taken, .now = 1, .home = "/h", .folder = "/f", .mark = "m"},
                ret, NULL);
}

static size_t count(const char *text, const char *part) {
        size_t found = 0;

        for (const char *at = text; (at = strstr(at, part)); at++)
                found++;
        return found;
}

static void test_longer_paths_come_first_and_each_has_the_limit(void **state) {
        json_auto_t *files = NULL;

        (void)state;
        assert_int_equal(configure(json_pack("[ooooo]", route("a.test", "/", "10.0.0.1"), route("a.test", "/x", "::1"),
                                             route("a.test", "/x/y", "10.0.0.1"), route("b.test", "/", "10.0.0.1"),
                                             route("without.certificate", "/", "10.0.0.1")),
                                   &files),
                         0);
        assert_string_equal(json_text(files, "paths.map"),
                            "a.test/x/y/ a.test:x:y\na.test/x/ a.test:x\na.test/ a.test:\n");
        assert_string_equal(json_text(files, "hosts.map"), "b.test b.test:\na.test by-path\n");
        assert_string_equal(json_text(files, "certificates.list"),
                            "/f/0.pem entrance.invalid\n/f/1.pem a.test\n/f/1.pem b.test\n");
        assert_string_equal(json_text(files, "1.pem"), "CK");
        assert_int_equal(count(json_text(files, HAPROXY_MAIN_FILE), "http_auth(a.test)"), 3);
        assert_int_equal(count(json_text(files, HAPROXY_MAIN_FILE), "userlist"), 1);
}

static void test_a_route_that_is_not_one_word_is_refused(void **state) {
        static const char *const cases[][3] = {
                {"a.test\n  bind :22", "/", "10.0.0.1"},
                {"a.test", "/a b", "10.0.0.1"},
                {"a.test", "/%[src]", "10.0.0.1"},
                {"a.test", "", "10.0.0.1"},
                {"a.test", "/", "unix@/run/x"},
                {"a.test", "/", "${HOME}"},
                {"A.test", "/", "10.0.0.1"},
                {"", "/", "10.0.0.1"},
                {"*.*.test", "/", "10.0.0.1"},
                {":443", "/", "10.0.0.1"},
                {":22 ssl", "/", "10.0.0.1"},
                {":022", "/", "10.0.0.1"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_t *files = NULL;

                assert_int_equal(configure(json_pack("[o]", route(cases[i][0], cases[i][1], cases[i][2])), &files),
                                 -EINVAL);
        }
}

static void test_a_thousand_names_add_no_rule(void **state) {
        json_auto_t *one = NULL, *many = NULL;
        json_t *routes = json_array();

        (void)state;
        for (unsigned i = 0; i < 1000; i++) {
                char host[16];

                (void)snprintf(host, sizeof(host), "n%u.test", i);
                json_array_append_new(routes, route(host, "/", "10.0.0.1"));
        }
        assert_int_equal(configure(routes, &many), 0);
        assert_int_equal(configure(json_pack("[o]", route("n.test", "/", "10.0.0.1")), &one), 0);
        assert_int_equal(count(json_text(many, "hosts.map"), "\n"), 1000);
        assert_int_equal(count(json_text(many, HAPROXY_MAIN_FILE), "http-request"),
                         count(json_text(one, HAPROXY_MAIN_FILE), "http-request"));
}

static void test_wildcards_and_ports_have_places_of_their_own(void **state) {
        json_auto_t *files = NULL;
        const char *text;

        (void)state;
        assert_int_equal(configure(json_pack("[ooo]", route("*.test", "/", "10.0.0.1"), route(":2222", "/", "10.0.0.2"),
                                             route("b.test", "/", "10.0.0.3")),
                                   &files),
                         0);
        text = json_text(files, HAPROXY_MAIN_FILE);
        assert_string_equal(json_text(files, "wildcards.map"), "*.test _.test:\n");
        assert_string_equal(json_text(files, "hosts.map"), "b.test b.test:\n");
        assert_non_null(strstr(text, "if { var(txn.host) -m str a.test } !{ http_auth(a.test) }"));
        assert_string_equal(strstr(text, "\nlisten "),
                            "\nlisten :2222\n  bind 0.0.0.0:2222\n"
                            "  log ring@log len 3072 local0\n"
                            "  log unix@/late.sock len 3072 format raw local0\n"
                            "  log-format '%[stopping]e %[date(0,us)] %ts %b %s %Tt %B %ci - %[be_sess_rate]'\n"
                            "  option dontlog-normal\n"
                            ".if feature(LUA)\n"
                            "  tcp-request inspect-delay 120s\n"
                            "  tcp-request content set-var(txn.route) str(:2222)\n"
                            "  tcp-request content lua.await if { var(txn.route),nbsrv eq 0 } "
                            "{ var(txn.route),concat(/awaited),srv_queue -m found }\n"
                            ".endif\n"
                            "  server 10.0.0.2:80 10.0.0.2:80\n");
}

static json_t *passed(const char *host) {
        return json_pack("{ss,ss,sb,s[{ss,si,si}]}", "host", host, "path", "/", "passthrough", true, "backends",
                         "address", "10.0.0.9", "port", 443, "httpPort", 8080);
}

static void test_only_passthrough_moves_port_443(void **state) {
        json_auto_t *before = NULL, *after = NULL;

        (void)state;
        assert_int_equal(configure(json_pack("[o]", route("b.test", "/", "10.0.0.1")), &before), 0);
        assert_null(json_object_get(before, "tls.map"));
        assert_null(strstr(json_text(before, HAPROXY_MAIN_FILE), "passed"));
        assert_non_null(strstr(json_text(before, HAPROXY_MAIN_FILE), "bind 0.0.0.0:443 ssl"));

        /* a.test has a password, and c.test a path that a change has left. */
        assert_int_equal(configure(json_pack("[oooo]", passed("*.test"), route("b.test", "/", "10.0.0.1"),
                                             passed("c.test"), route("c.test", "/x", "10.0.0.1")),
                                   &after),
                         0);
        assert_string_equal(json_text(after, "tls.map"),
                            "a.test closed\n*.test _.test:-tls\nc.test c.test:-tls\nb.test own-tls\n");
        assert_string_equal(json_text(after, "hosts.map"),
                            "b.test b.test:\na.test closed-plain\nc.test c.test:-plain\n");
        assert_string_equal(json_text(after, "wildcards.map"), "*.test _.test:-plain\n");
        assert_string_equal(json_text(after, "certificates.list"), "/f/0.pem entrance.invalid\n/f/1.pem b.test\n");
        assert_null(strstr(json_text(after, HAPROXY_MAIN_FILE), ":443 ssl"));
}

static void assert_lines(const StringList *lines, const char *expected) {
        _cleanup_buffer_ Buffer all = BUFFER_INIT;

        for (size_t i = 0; i < lines->length; i++)
                (void)buffer_append_string(&all, lines->items[i]);
        assert_string_equal(text_of(&all), expected);
}

static void test_steering_adds_before_it_withdraws(void **state) {
        static const char servers[] = "1\n# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state\n"
                                      "2 successor 1 next - 2 0\n"
                                      "3 a.test:x_2by 1 10.0.0.1:80 10.0.0.1 2 0 1\n"
                                      "3 a.test:x_2by 2 10.0.0.2:80 10.0.0.2 2 1 1\n"
                                      "4 b.test: 1 10.0.0.1:80 10.0.0.1 2 1 1\n"
                                      "5 c.test: 1 10.0.0.1:80 10.0.0.1 0 0 1\n";
        json_auto_t *routes = json_pack("[ooo]", route("a.test", "/x+y", "::1"), route("b.test", "/", "10.0.0.1"),
                                        route("c.test", "/", "10.0.0.1"));
        _cleanup_string_list_ StringList commands = {0};

        (void)state;
        assert_int_equal(haproxy_steer(routes, servers, &commands, NULL), 0);
        assert_lines(&commands, "add server a.test:x_2by/::1:80 ::1:80 pool-max-conn -1 pool-purge-delay 5s\n"
                                "set server a.test:x_2by/::1:80 state ready\n"
                                "set server a.test:x_2by/10.0.0.1:80 state maint\n"
                                "set server b.test:/10.0.0.1:80 state ready\n");
}

static void test_a_second_instance_brings_checks_and_each_keeps_its_protocol(void **state) {
        json_auto_t *routes = json_pack("[o]", route("a.test", "/", "10.0.0.1"));
        _cleanup_string_list_ StringList commands = {0};

        (void)state;
        json_array_append_new(json_object_get(json_array_get(routes, 0), "backends"),
                              json_pack("{ss,si,ss}", "address", "10.0.0.2", "port", 81, "protocol", "h2c"));
        assert_int_equal(haproxy_steer(routes,
                                       "3 a.test: 1 10.0.0.1:80 10.0.0.1 2 0\n"
                                       "3 a.test: 2 10.0.0.1:80-checked 10.0.0.1 0 1\n",
                                       &commands, NULL),
                         0);
        assert_lines(&commands, "enable health a.test:/10.0.0.1:80-checked\n"
                                "set server a.test:/10.0.0.1:80-checked state ready\n"
                                "add server a.test:/10.0.0.2:81-h2c-checked 10.0.0.2:81 proto h2 check inter 700ms "
                                "fastinter 100ms downinter 700ms fall 2 rise 1 pool-max-conn -1 pool-purge-delay 5s\n"
                                "enable health a.test:/10.0.0.2:81-h2c-checked\n"
                                "set server a.test:/10.0.0.2:81-h2c-checked state ready\n"
                                "set server a.test:/10.0.0.1:80 state maint\n");
}

static void test_both_ports_of_a_name_with_passthrough_are_steered(void **state) {
        json_auto_t *routes = json_pack("[o]", passed("a.test"));
        _cleanup_string_list_ StringList commands = {0};

        (void)state;
        assert_int_equal(haproxy_steer(routes,
                                       "3 a.test:-tls 1 10.0.0.9:443 10.0.0.9 2 1\n"
                                       "4 a.test:-plain 1 10.0.0.9:8080 10.0.0.9 2 1\n",
                                       &commands, NULL),
                         0);
        assert_lines(&commands, "set server a.test:-tls/10.0.0.9:443 state ready\n"
                                "set server a.test:-plain/10.0.0.9:8080 state ready\n");
}

static void test_only_withdrawn_servers_with_requests_linger(void **state) {
        _cleanup_string_list_ StringList found = {0};

        (void)state;
        assert_int_equal(haproxy_list_lingering("# pxname,svname,qcur,qmax,scur,,,,,,,,,,,,,status\n"
                                                "a.test:,10.0.0.1:80,0,0,2,,,,,,,,,,,,,UP,1\n"
                                                "a.test:,10.0.0.2:80,0,0,0,,,,,,,,,,,,,MAINT,1\n"
                                                "a.test:,10.0.0.3:80,0,0,1,,,,,,,,,,,,,MAINT,1\n\n",
                                                &found),
                         0);
        assert_lines(&found, "a.test:/10.0.0.3:80");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_longer_paths_come_first_and_each_has_the_limit),
                cmocka_unit_test(test_a_route_that_is_not_one_word_is_refused),
                cmocka_unit_test(test_a_thousand_names_add_no_rule),
                cmocka_unit_test(test_wildcards_and_ports_have_places_of_their_own),
                cmocka_unit_test(test_only_passthrough_moves_port_443),
                cmocka_unit_test(test_both_ports_of_a_name_with_passthrough_are_steered),
                cmocka_unit_test(test_steering_adds_before_it_withdraws),
                cmocka_unit_test(test_a_second_instance_brings_checks_and_each_keeps_its_protocol),
                cmocka_unit_test(test_only_withdrawn_servers_with_requests_linger),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
