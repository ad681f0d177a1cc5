/* Which ports and names are found for a project's own proxy. test_deploy_proxies.py types the options that come of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/own-proxy.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/text.h"

static json_t *entry(const char *path, const char *text) {
        _cleanup_buffer_ Buffer data = BUFFER_INIT;

        assert_true(encode_base64(&data, BASE64_STANDARD, text, strlen(text)) >= 0);
        return json_pack("{ss,ss}", "path", path, "data", text_of(&data));
}

/* The proxy has the file, and it and another service have those members in the bodies of their containers. */
static void expect(const char *path, const char *text, const char *own, const char *other, const char *wanted) {
        _cleanup_free_ char *first = str_printf("{\"create\":{%s}}", own),
                            *second = str_printf("{\"create\":{%s}}", other);
        json_auto_t *bundles =
                json_pack("{s[oo],s[oo]}", "proxy", entry(path, text), entry("container.json", first), "web",
                          entry("files/inner.conf", "server_name inner.test;"), entry("container.json", second));
        _cleanup_string_list_ StringList hosts = {0};
        _cleanup_buffer_ Buffer found = BUFFER_INIT;

        assert_int_equal(own_proxy_find_hosts(bundles, "proxy", &hosts), 0);
        for (size_t i = 0; i < hosts.length; i++)
                text_list(&found, hosts.items[i]);
        assert_string_equal(text_of(&found), wanted);
}

static void test_the_sites_of_a_caddyfile_are_found(void **state) {
        static const char *const cases[][2] = {
                {"{\n email a@b.test\n}\n(more) {\n x.test\n}\nimport y.test\nA.test, *.b.test,\n https://c.test:443/x "
                 "{\n"
                 " reverse_proxy web.test:80 {\n }\n}\n# d.test {\ne.test {\n}\n",
                 "a.test, *.b.test, c.test, e.test"},
                {"a.test\r\n\r\nreverse_proxy web.test:80\r\nhandle /x {\r\n}\r\nfile_server\r\n", "a.test"},
                {"{$SITE} {\n}\n{$OTHER:o.test} {\n}\n{$UNSET} {\n}\nlocalhost {\n}", "s.test, o.test, localhost"},
                {":80 {\n}\nhttp:// {\n}\n192.0.2.1 {\n}\n", ""},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect("files/%2fetc%2fcaddy%2fCaddyfile", cases[i][0], "\"Env\":[\"SITE=s.test\"]", "", cases[i][1]);
}

static void test_the_names_of_other_files_are_found(void **state) {
        static const char *const cases[][2] = {
                {"server { server_name a.test *.b.test; listen 80; }\n\tserver_name\t${SITE};",
                 "a.test, *.b.test, s.test"},
                {"server_name _;\nserver_name localhost;\nserver_name ~^x$;\n# server_name a.test;", ""},
                {"server_names_hash_bucket_size big;\nproxy_ssl_server_name on;\nreturn 301 https://$server_name x;",
                 ""},
                {"ServerName a.test:443\nServerAlias b.test a.test", "a.test, b.test"},
                {"rule: \"Host(`a.test`, `b.test`) && PathPrefix(`/x`)\"\nrule: HostSNI(`*`)", "a.test, b.test"},
                {"server_name $(reboot) a;b.test", "a"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect("files/%2fetc%2fnginx/site.conf", cases[i][0], "\"Env\":[\"SITE=s.test\"]", "", cases[i][1]);
}

static void test_the_names_of_labels_variables_and_commands_are_found(void **state) {
        static const char *const cases[][3] = {
                {"", "\"Labels\":{\"traefik.http.routers.a.rule\":\"Host(`a.test`) || Host(`b.test`)\"}",
                 "a.test, b.test"},
                {"", "\"Labels\":{\"traefik.enable\":\"false\",\"traefik.http.routers.a.rule\":\"Host(`a.test`)\"}",
                 ""},
                {"", "\"Labels\":{\"caddy\":\"a.test\",\"caddy.reverse_proxy\":\"b.test\",\"caddy_1\":\"c.test\"}",
                 "a.test, c.test"},
                {"\"Env\":[\"DOMAIN=d.test\"]", "\"Env\":[\"VIRTUAL_HOST=a.test,b.test\"]", "a.test, b.test"},
                {"\"Env\":[\"DOMAIN=d.test\"]", "\"Env\":[\"DOMAIN=e.test\"]", "d.test"},
                {"\"Cmd\":[\"caddy\",\"reverse-proxy\",\"--from\",\"a.test\",\"--to\",\"web\"]", "", "a.test"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect("files/empty", "", cases[i][0], cases[i][1], cases[i][2]);
}

static void test_the_ports_are_those_of_the_container(void **state) {
        json_auto_t *container =
                json_loads("{\"create\":{\"HostConfig\":{\"PortBindings\":{\"8080/tcp\":[{\"HostPort\":\"80\"}],"
                           "\"8443/tcp\":[{\"HostPort\":\"1\"},{\"HostPort\":\"443\"}],"
                           "\"443/udp\":[{\"HostPort\":\"443\"}]}}}}",
                           0, NULL);

        (void)state;
        assert_int_equal(own_proxy_ports(container).http, 8080);
        assert_int_equal(own_proxy_ports(container).tls, 8443);
        assert_int_equal(own_proxy_ports(NULL).tls, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_sites_of_a_caddyfile_are_found),
                cmocka_unit_test(test_the_names_of_other_files_are_found),
                cmocka_unit_test(test_the_names_of_labels_variables_and_commands_are_found),
                cmocka_unit_test(test_the_ports_are_those_of_the_container),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
