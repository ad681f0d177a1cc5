/* Heads, origins and the order of a replacement. tests/sim-fleet/deploys.c has rollouts write and read these records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/test-project.h"
#include "app/model/application.h"
#include "base/json.h"

static void test_a_head_keeps_what_other_releases_have_written(void **state) {
        json_auto_t *old =
                json_loads("{\"format\": 1, \"current\": 2, \"pending\": 0, \"last\": 3, \"versions\": [1, 2], "
                           "\"abandoned\": [3], "
                           "\"scale\": {\"web\": {\"replicas\": 3, \"instead\": 1}}, \"volumes\": [\"shop_rows\"], "
                           "\"renamed\": {\"a\": \"b\"}, \"networks\": {}, \"builder\": \"id\", \"later\": [true], "
                           "\"copies\": {\"every\": {\"value\": \"1h\", \"instead\": {\"2h\": true}}}, "
                           "\"publish\": {\"a.test\": {\"value\": \"web:80\", \"instead\": \"\"}}}",
                           0, NULL);
        json_auto_t *new = NULL;
        _cleanup_head_ Head head = {0};

        (void)state;
        assert_int_equal(head_read(old, &head), 0);
        new = head_write(&head);
        assert_true(json_equal(old, new));
        assert_int_equal(head_unfinished(&head), CHANGE_NONE);
}

/* After a fall-back, 0.3.0 changes the numbers and leaves the member "change" as it is. */
static void test_a_change_ends_when_an_older_release_has_ended_it(void **state) {
        _cleanup_head_ Head head = {.current = 1, .pending = 2, .last = 2, .change.verb = CHANGE_ROLLBACK}, same = {0},
                            ended = {0};
        json_auto_t *record = head_write(&head);

        (void)state;
        assert_int_equal(head_read(record, &same), 0);
        assert_int_equal(head_unfinished(&same), CHANGE_ROLLBACK);
        assert_int_equal(json_object_set_new(record, "pending", json_integer(0)), 0);
        assert_int_equal(head_read(record, &ended), 0);
        assert_int_equal(head_unfinished(&ended), CHANGE_NONE);
}

static void test_a_remote_is_the_same_in_all_its_forms(void **state) {
        static const char *const cases[][2] = {
                {"https://git.example/Team/shop.git", "git.example/team/shop"},
                {"https://ci-token:secret@git.example/team/shop/", "git.example/team/shop"},
                {"https://user:se/cr@t@git.example:8443/team/shop?token=secret", "git.example/team/shop"},
                {"git@git.example:team/shop.git", "git.example/team/shop"},
                {"git.example:/team/shop", "git.example/team/shop"},
                {"ssh://git@git.example:2222/team/shop.git", "git.example/team/shop"},
                {"/srv/shop.git", "/srv/shop"},
                {"file:///srv/shop/.git", "/srv/shop"},
                {"/srv/a:b@c/shop", "/srv/a:b@c/shop"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_(origin_deinit) Origin origin = {0};

                assert_int_equal(origin_add_remote(&origin, slice_from(cases[i][0])), 0);
                assert_string_equal(origin.remotes.items[0], cases[i][1]);
        }
}

static Origin make_origin(const char *remote, const char *path, const char *folder) {
        Origin origin = {.path = strdup(path), .folder = strdup(folder)};

        assert_int_equal(origin_add_remote(&origin, slice_from(remote)), 0);
        return origin;
}

static void test_git_tells_projects_apart_and_otherwise_the_folder_does(void **state) {
        _cleanup_(origin_deinit) Origin stored = {0}, first = make_origin("a:shop", "docker/", "m1:/a"),
                                        clone = make_origin("https://a/shop", "docker/", "ci:/b"),
                                        sibling = make_origin("a:shop", "blog/docker/", "m1:/c"),
                                        other = make_origin("a:blog", "docker/", "m1:/a"),
                                        plain = make_origin("", "", "m1:/d");

        (void)state;
        assert_int_equal(origin_compare(&stored, &first), ORIGIN_SAME);
        assert_int_equal(origin_merge(&stored, &first), 0);
        assert_int_equal(origin_compare(&stored, &clone), ORIGIN_SAME);
        assert_int_equal(origin_compare(&stored, &sibling), ORIGIN_OTHER_PROJECT);
        assert_int_equal(origin_compare(&stored, &plain), ORIGIN_OTHER_FOLDER);
        assert_int_equal(origin_merge(&stored, &plain), 0);
        assert_int_equal(origin_compare(&stored, &plain), ORIGIN_SAME);
        assert_int_equal(origin_compare(&stored, &other), ORIGIN_OTHER_PROJECT);
        assert_int_equal(origin_merge(&stored, &other), 0);
        assert_int_equal(origin_compare(&stored, &first), ORIGIN_SAME);
}

#define CHECKED "healthcheck: {test: x}, x-faering: {publish: 80=a.test}"
#define FIRST "deploy: {update_config: {order: start-first}}"
#define ONLY_A ", x-faering: {several_writers: [/a]}"

static void test_only_a_service_that_may_run_twice_starts_first(void **state) {
        static const struct {
                const char *keys;
                bool is_old;
                Order order;
        } cases[] = {
                {CHECKED, false, ORDER_STARTS_FIRST},
                {CHECKED, true, ORDER_FROM_BEFORE},
                {CHECKED ", " FIRST, true, ORDER_STARTS_FIRST},
                {CHECKED ", deploy: {update_config: {order: stop-first}}", false, ORDER_FILE_SAYS_SO},
                {CHECKED ", scale: 2", false, ORDER_SEVERAL},
                {CHECKED ", volumes: ['./pages:/p:ro', '/srv/a:/a:ro']", false, ORDER_STARTS_FIRST},
                {"healthcheck: {test: x}", false, ORDER_UNPUBLISHED},
                {"x-faering: {publish: 80=a.test}", false, ORDER_UNCHECKED},
                {FIRST, false, ORDER_STARTS_FIRST},
                {FIRST ", volumes: [/a]", false, ORDER_WRITES_DATA},
                {FIRST ", volumes: [./pages:/p]", false, ORDER_WRITES_DATA},
                {FIRST ", volumes: [/srv/a:/a], x-faering: {shared: /srv/a}", false, ORDER_WRITES_DATA},
                {FIRST ", volumes: [/srv/a:/a], x-faering: {several_writers: true}", false, ORDER_STARTS_FIRST},
                {FIRST ", volumes: [/srv/a:/a], x-faering: {several_writers: /srv/a}", false, ORDER_STARTS_FIRST},
                {FIRST ", volumes: [./pages:/p/], x-faering: {several_writers: [/p]}", false, ORDER_STARTS_FIRST},
                {FIRST ", volumes: [/srv/a:/a, '/srv/b:/b:ro']" ONLY_A, false, ORDER_STARTS_FIRST},
                {FIRST ", volumes: [/srv/a:/a, /srv/b:/b]" ONLY_A, false, ORDER_WRITES_DATA},
                {FIRST ", volumes: [/srv/a:/a, /dev/bus:/dev/bus]" ONLY_A, false, ORDER_WRITES_DATA},
                {FIRST ", volumes: [/srv/a:/a], devices: [/dev/fuse]" ONLY_A, false, ORDER_WRITES_DATA},
                {FIRST ", volumes: [/srv/a:/a], ports: ['81:81']" ONLY_A, false, ORDER_FIXED_PORT},
                {FIRST ", volumes: [/srv/a:/a], command: postgres -D /a" ONLY_A, false, ORDER_WRITES_DATA},
                {FIRST ", volumes: [/srv/a:/a, /b], x-faering: {several_writers: true}", false, ORDER_WRITES_DATA},
                {FIRST ", network_mode: host", false, ORDER_SHARES_NAMESPACE},
                {FIRST ", ports: ['81:81'], volumes: ['/srv/a:/a:ro'], x-faering: {data: /srv/a}", false,
                 ORDER_FIXED_PORT},
                {FIRST ", ports: ['81:81'], volumes: ['/srv/a:/a:ro']", false, ORDER_STARTS_FIRST},
                {FIRST ", mac_address: '02:00:00:00:00:01'", false, ORDER_ON_BRIDGES},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("services: {web: {image: x, tmpfs: /image, %s}}", cases[i].keys);
                _cleanup_compose_project_ ComposeProject project = {0};
                _cleanup_app_draft_ AppDraft draft = {0};
                Application app = {.name = "project", .head.starts_first = !cases[i].is_old};
                Error error = ERROR_NONE;

                if (draft_bundle(slice_from(text), &project, &draft, &error) < 0)
                        fail_msg("%s", error.text);
                app.head.options.orders = draft.orders;
                if (application_order(&app, draft.version, draft.version->services[0]) != cases[i].order)
                        fail_msg("%s has another order", cases[i].keys);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_head_keeps_what_other_releases_have_written),
                cmocka_unit_test(test_a_change_ends_when_an_older_release_has_ended_it),
                cmocka_unit_test(test_a_remote_is_the_same_in_all_its_forms),
                cmocka_unit_test(test_git_tells_projects_apart_and_otherwise_the_folder_does),
                cmocka_unit_test(test_only_a_service_that_may_run_twice_starts_first),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
