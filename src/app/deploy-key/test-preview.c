/* A file for production becomes a preview that the check lets through, and a preview gets nothing from outside. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/deploy-key/test-sides.h"

#define WEB "services:\n  web:\n    image: web\n"
#define VOLUME(keys) WEB "    volumes: [vol:/v]\nvolumes: {vol: " keys "}\n"
#define NETWORK(keys) WEB "    networks: [n]\nnetworks: {n: " keys "}\n"

static bool has_line(const StringList *lines, const char *part) {
        for (size_t i = 0; i < lines->length; i++)
                if (strstr(lines->items[i], part))
                        return true;
        return false;
}

/* `lines` gets the refusals. */
static void push(const char *text, Side *side, StringList *lines) {
        Error error = ERROR_NONE;

        if (side_push_preview(slice_from(text), side, lines, &error) < 0)
                fail_msg("%s\n%s", text, error.text);
}

static const json_t *host_of(const Side *side, const char *service) {
        return json_object_get(json_object_get(json_object_get(side->containers, service), "create"), "HostConfig");
}

static void test_what_belongs_to_production_is_reported_by_name(_unused_ void **state) {
        static const char *const cases[][2] = {
                {WEB "    ports: ['80:80']\n", "compose.yaml:4:5: in a preview, ports of web is left out"},
                {WEB "    x-faering: {publish: 80=shop.org}\n", "publish of web is left out"},
                {WEB "x-faering: {publish: web:80=shop.org, redirect: www.shop.org=shop.org}\n",
                 "redirect of the project"},
                {VOLUME("") "x-faering: {copy_every: 1h, recover_after: 1h}\n", "copy_every of the project"},
                {WEB "    volumes: [/d]\n    x-faering: {before_copy: dump, several_writers: true}\n",
                 "before_copy of web"},
                {VOLUME("{external: true}"), "vol is replaced by a new volume of its own"},
                {VOLUME("{name: shop_rows}"), "shop_rows is replaced"},
                {VOLUME("{driver_opts: {type: none, o: bind, device: /srv}}"), "driver_opts of vol is left out"},
                {NETWORK("{external: true, name: proxy}"), "proxy is replaced by a new network of its own"},
                {NETWORK("{external: true, name: host}"), "host is replaced"},
                {NETWORK("{enable_ipv6: true, ipam: {config: [{subnet: 10.1.0.0/24}]}}"), "ipam of n is left out"},
                {WEB "    mac_address: 02:00:00:00:00:01\n", "mac_address of web"},
                {WEB "    volumes: [/srv/a:/a]\n    x-faering: {shared: /srv/a}\n", "path /srv/a of web is replaced"},
                {WEB "    volumes: ['/srv/a:/a:ro']\n    x-faering: {data: /srv/a}\n",
                 "path /srv/a of web is left out"},
                {WEB "    volumes: ['/etc/timezone:/etc/timezone:ro']\n", "/etc/timezone of web is left out"},
                {WEB "    container_name: shop-web\n", "container_name of web is only a name in its networks"},
                {WEB "    scale: 3\n", "web has one instance"},
                {WEB "    deploy: {replicas: 3}\n", "web has one instance"},
                {WEB "    deploy: {mode: global}\n", "mode of web is left out"},
                {WEB "    mem_limit: 4g\n    mem_reservation: 1g\n    memswap_limit: 8g\n",
                 "the memory limit of web is 256m"},
                {WEB "    mem_limit: -1\n", "the memory limit of web is 256m"},
                {WEB "    deploy: {resources: {limits: {cpus: 4, memory: 4g}, reservations: {cpus: 2}}}\n",
                 "processors of web is 0.7"},
                {WEB "    mem_limit: 4g\n    cpus: 4\n    deploy: {resources: {limits: {cpus: 4, memory: 4g}}}\n",
                 "the memory limit of web is 256m"},
                {WEB "    cpu_quota: 400000\n", "cpu_quota of web"},
                {WEB "    stop_grace_period: 1h\n", "stop_grace_period of web is 300s"},
                {WEB "    logging: {driver: journald}\n", "logging of web"},
                {WEB "    logging: {options: {max-size: 1g}}\n", "logging of web"},
                {WEB "    ulimits: {memlock: -1, nofile: 9}\n    oom_score_adj: -9\n", "memlock of web"},
                {WEB "    sysctls: {net.ipv4.ip_forward: 1}\n", "net.ipv4.ip_forward of web"},
                {WEB "    labels: {traefik.enable: 'true'}\n", "traefik.enable of web"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_string_list_ StringList refusals = {0};
                _cleanup_side_ Side side = {0};

                push(cases[i][0], &side, &refusals);
                if (refusals.length > 0 || !has_line(&side.project.warnings, cases[i][1]))
                        fail_msg("%s\n%s", cases[i][0],
                                 refusals.length > 0                ? refusals.items[0]
                                 : side.project.warnings.length > 0 ? side.project.warnings.items[0]
                                                                    : "no warning");
        }
}

static void test_a_plain_file_only_gets_limits(_unused_ void **state) {
        _cleanup_string_list_ StringList refusals = {0};
        _cleanup_side_ Side side = {0};

        push("volumes: {vol: }\nnetworks: {default: {internal: true}}\n" WEB
             "    volumes: [vol:/v, ./files:/f, '/etc/localtime:/etc/localtime:ro']\n"
             "  small: {image: web, mem_limit: 64m, cpus: 0.1, logging: {options: {max-size: 1m}}}\n",
             &side, &refusals);
        assert_int_equal(refusals.length + side.project.warnings.length, 0);
        assert_int_equal(json_int(host_of(&side, "web"), "Memory"), 256 << 20);
        assert_in_range(json_int(host_of(&side, "web"), "NanoCpus"), 699999000, 700001000);
        assert_int_equal(json_int(host_of(&side, "small"), "Memory"), 64 << 20);
        assert_string_equal(version_service(side.draft.version, "web")->publish.keys.items[0], "project.preview.test");
}

static void test_services_still_share_their_paths_and_find_each_other(_unused_ void **state) {
        _cleanup_string_list_ StringList refusals = {0};
        _cleanup_side_ Side side = {0};
        const Service *web, *db;

        push(WEB "    volumes: ['/srv/a/:/a:ro']\n  db: {image: db, container_name: shop-db, volumes: [/srv/a:/b]}\n",
             &side, &refusals);
        web = version_service(side.draft.version, "web");
        db = version_service(side.draft.version, "db");
        assert_int_equal(refusals.length, 0);
        assert_string_equal(web->own_volumes.items[0], db->own_volumes.items[0]);
        assert_true(string_list_contains(&service_membership(db, "project_default")->names, "shop-db"));
}

static void test_privileges_are_refused(_unused_ void **state) {
        static const char *const cases[][2] = {
                {WEB "    privileged: true\n", "\"privileged\", which a preview cannot have"},
                {WEB "    volumes: ['/var/run/docker.sock:/s:ro']\n", "docker.sock"},
                {WEB "    volumes: [/etc:/e]\n", "/etc to write to"},
                {WEB "    network_mode: host\n", "the machine's network"},
                {WEB "  other: {image: web, network_mode: shop_default}\n", "the shared network shop_default"},
                {WEB "    volumes_from: ['container:shop.db.1']\n", "shop.db.1"},
                {WEB "    volumes: [../shop:/s]\n", "outside of the archive"},
                {WEB "  a: &a {image: a}\n  b: *a\n  c: *a\n", "\"faering app allow 'pro*' ci --max-instances 4\""},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_string_list_ StringList refusals = {0};
                _cleanup_side_ Side side = {0};

                push(cases[i][0], &side, &refusals);
                if (!has_line(&refusals, cases[i][1]) || has_line(&refusals, "faering deploy"))
                        fail_msg("%s\n%s", cases[i][0], refusals.length > 0 ? refusals.items[0] : "it was accepted");
        }
}

static void test_a_pattern_opens_only_names_that_can_be_a_host(_unused_ void **state) {
        static const char *const bad_patterns[] = {"*",        "shop", "shop-*-x", "*shop*",
                                                   "shop_pr*", "-a*",  "a.b*",     "Shop*"};
        static const char *const bad_names[] = {
                "shop-pr-",     "shop-pr-*",  "shop",
                "shop-pr-1_db", "shop-pr-1-", "shop-pr-1.a",
                "shop-pr-A",    "xshop-pr-1", "shop-pr-01234567890123456789012345678901234567890123456789012345"};
        char pattern[] = "shop-pr-*";
        const DeployKey key = {.application = pattern};

        assert_int_equal(preview_pattern_check(pattern, NULL), 0);
        assert_true(deploy_key_opens(&key, "shop-pr-1") && deploy_key_opens(&key, "shop-pr-fix-login"));
        for (size_t i = 0; i < ARRAY_SIZE(bad_patterns); i++)
                assert_int_equal(preview_pattern_check(bad_patterns[i], NULL), -EINVAL);
        for (size_t i = 0; i < ARRAY_SIZE(bad_names); i++)
                assert_false(deploy_key_opens(&key, bad_names[i]));
}

/* Release 0.4.0 keeps the mark, also when an administrator deploys over the preview. */
static void test_a_change_by_an_earlier_release_ends_the_mark(_unused_ void **state) {
        static const struct {
                const char *members;
                bool is_preview;
        } cases[] = {{"\"last\":2", true},
                     {"\"last\":3", false},
                     {"\"last\":2,\"granted\":{\"version\":2,\"last\":2}", false}};

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text =
                        str_printf("{%s,\"preview\":{\"pattern\":\"a*\",\"key\":\"ci\",\"expires\":9,\"last\":2}}",
                                   cases[i].members);
                json_auto_t *record = json_loads(text, 0, NULL), *again = NULL;
                _cleanup_head_ Head head = {0}, second = {0};

                assert_int_equal(head_read(record, &head), 0);
                head.last++;
                again = head_write(&head);
                assert_int_equal(head_read(again, &second), 0);
                assert_int_equal(head_is_preview(&second), cases[i].is_preview);
                assert_int_equal(json_object_get(again, "preview") != NULL, cases[i].is_preview);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_belongs_to_production_is_reported_by_name),
                cmocka_unit_test(test_a_plain_file_only_gets_limits),
                cmocka_unit_test(test_services_still_share_their_paths_and_find_each_other),
                cmocka_unit_test(test_privileges_are_refused),
                cmocka_unit_test(test_a_pattern_opens_only_names_that_can_be_a_host),
                cmocka_unit_test(test_a_change_by_an_earlier_release_ends_the_mark),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
