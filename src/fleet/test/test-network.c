/* What machine "a" derives from what the machines "b" and "c" report: its document, and the routes. */
#include <errno.h>

#include "base/json.h"
#include "fleet/network/document.h"
#include "fleet/network/role-report.h"
#include "fleet/network/routes.h"
#include "fleet/test/bench.h"

#define GRACE (10 * USEC_PER_SEC)
#define TTL (30 * USEC_PER_SEC)
#define WEB "[X-Fleet]\nNetwork=shop web\nPublish=shop.example 80\n"
#define OTHER_HASH "1111111111111111111111111111111111111111"
#define KEY(digit) digit "000000000000000000000000000000000000000000="

typedef struct Scene {
        Bench bench;
        Directory directory;
        RoleChecks checks;
        StringList checked; /* the keys of the checks that have begun */
        size_t ended;
        Usec now;
} Scene;

static void on_changed(void *userdata, RegistryChange change, const char *subject) {
        Scene *scene = userdata;

        if (scene->directory.registry)
                (void)directory_update(&scene->directory, change, subject);
}

static void on_reachable(void *userdata, int r, const Error *error) {
        (void)userdata;
        (void)r;
        (void)error;
}

static void put_tunnel(Scene *scene, const char *machine, const char *key, const char *address) {
        json_auto_t *json = json_pack("{s:i, s:s, s:s}", "format", 1, "key", key, "address", address);

        assert_int_equal(registry_put_tunnel(scene->bench.registry, machine, json, NULL, NULL), 0);
}

static void put_unit(Scene *scene, const char *name, const char *hash, const char *text, const char *machine) {
        Registry *registry = scene->bench.registry;

        assert_int_equal(registry_put_text(registry, hash, text, NULL, NULL), 0);
        assert_int_equal(registry_create_unit(registry, name, hash, NULL, NULL), 0);
        assert_int_equal(registry_set_desired(registry, name, UNIT_LAUNCHED, NULL, NULL), 0);
        assert_int_equal(registry_place(registry, name, machine, "", NULL, NULL), 0);
}

static void report(Scene *scene, const char *machine, const char *unit, StateRecord state) {
        state.load = "loaded";
        state.active = "active";
        state.sub = "running";
        state.hash = state.hash ?: BENCH_HASH;
        assert_int_equal(registry_put_state(scene->bench.registry, machine, unit, &state, NULL, NULL), 0);
}

/* web@1 runs on b, and web@2 on c. */
static int set_up(void **state) {
        static const RegistryEvents events = {on_changed, on_reachable};
        static const char *const machines[] = {"a", "b", "c"};
        Scene *scene = *state = calloc(1, sizeof(*scene));

        bench_init(&scene->bench, &events, scene, 1000);
        scene->directory = (Directory){.registry = scene->bench.registry, .grace = GRACE};
        scene->now = USEC_PER_SEC;
        for (uint32_t i = 0; i < ARRAY_SIZE(machines); i++) {
                bench_put_machine(&scene->bench, machines[i], TTL);
                assert_int_equal(registry_create_grant(scene->bench.registry, GRANT_BLOCK, i, machines[i], NULL, NULL),
                                 0);
        }
        assert_int_equal(registry_create_grant(scene->bench.registry, GRANT_SERVICE, 1, "shop web", NULL, NULL), 0);
        put_tunnel(scene, "b", KEY("b"), "192.0.2.2");
        put_tunnel(scene, "c", KEY("c"), "2001:db8::3");
        put_unit(scene, "web@1.service", BENCH_HASH, WEB, "b");
        put_unit(scene, "web@2.service", BENCH_HASH, WEB, "c");
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2"});
        report(scene, "c", "web@2.service", (StateRecord){.address = "10.210.2.2"});
        return 0;
}

static int tear_down(void **state) {
        Scene *scene = *state;

        role_checks_deinit(&scene->checks);
        string_list_deinit(&scene->checked);
        directory_deinit(&scene->directory);
        bench_deinit(&scene->bench);
        free(scene);
        return 0;
}

/* The addresses of a list, without "10.210.". */
static void check_addresses(const json_t *list, const char *expected) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const json_t *item;
        size_t i;

        json_array_foreach (list, i, item)
                (void)buffer_printf(&text, "%s%s", i ? " " : "",
                                    json_string_value(json_object_get(item, "address") ?: item) + strlen("10.210."));
        assert_string_equal(buffer_string(&text), expected);
}

static json_t *derive(Scene *scene) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        bench_settle(&scene->bench);
        assert_int_equal(directory_settle(&scene->directory, scene->now), 0);
        assert_true(document_write(&scene->directory, &scene->checks, "a", &(Map){0}, &text) >= 0);
        return json_loads(buffer_string(&text), 0, NULL);
}

/* The name and the route must agree. */
static void check(Scene *scene, const char *members, const char *instances) {
        json_auto_t *document = derive(scene), *routes = routes_derive(&scene->directory);

        check_addresses(json_object_get(document, "members"), members);
        check_addresses(json_object_get(json_array_get(json_object_get(document, "services"), 0), "instances"),
                        instances);
        check_addresses(json_object_get(json_array_get(routes, 0), "backends"), instances);
}

static void test_the_fittest_instances_get_the_connections(void **state) {
        Scene *scene = *state;

        check(scene, "1.2 2.2", "1.2 2.2");
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .health = "failing"});
        check(scene, "1.2 2.2", "2.2");
        report(scene, "c", "web@2.service", (StateRecord){.address = "10.210.2.2", .health = "pending"});
        check(scene, "1.2 2.2", "1.2 2.2");
        report(scene, "c", "web@2.service", (StateRecord){.address = "10.210.2.2", .leaving = true});
        check(scene, "1.2 2.2", "1.2");
}

static void check_backends(Scene *scene, const char *backends) {
        json_auto_t *document = derive(scene), *routes = routes_derive(&scene->directory);

        assert_non_null(document);
        check_addresses(json_object_get(json_array_get(routes, 0), "backends"), backends);
}

static void test_a_healthy_stand_in_gets_all_visitors_of_one_instance(void **state) {
        const StateRecord healthy = {.address = "10.210.2.3", .hash = OTHER_HASH, .health = "passing"};
        StateRecord unchecked = healthy, leaving = healthy;
        Scene *scene = *state;

        unchecked.health = "pending";
        leaving.leaving = true;
        put_unit(scene, "web@3.service", OTHER_HASH, WEB "[X-Faering]\nStandIn=true\n", "c");
        report(scene, "c", "web@3.service", healthy);
        check_backends(scene, "1.2 2.2 2.3");
        assert_int_equal(registry_destroy_unit(scene->bench.registry, "web@2.service", NULL, NULL), 0);
        check_backends(scene, "2.3");
        report(scene, "c", "web@3.service", unchecked);
        check_backends(scene, "1.2");
        report(scene, "c", "web@3.service", leaving);
        check_backends(scene, "1.2");
}

static void check_awaited(Scene *scene, bool is_awaited, const char *backends) {
        json_auto_t *document = derive(scene), *routes = routes_derive(&scene->directory);

        assert_non_null(document);
        assert_int_equal(json_flag(json_array_get(routes, 0), "awaited"), is_awaited);
        check_addresses(json_object_get(json_array_get(routes, 0), "backends"), backends);
}

static void test_visitors_wait_until_the_replaced_instance_accepts_them(void **state) {
        Scene *scene = *state;

        report(scene, "c", "web@2.service", (StateRecord){.address = "10.210.2.2", .leaving = true});
        check_awaited(scene, false, "1.2");
        assert_int_equal(registry_set_desired(scene->bench.registry, "web@2.service", UNIT_LOADED, NULL, NULL), 0);
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .leaving = true});
        check_awaited(scene, true, "");
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .closed_port = 80});
        check_awaited(scene, true, "");
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .health = "pending"});
        check_awaited(scene, false, "1.2");

        /* after a crash */
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .closed_port = 80});
        check_awaited(scene, false, "1.2");
}

static void test_visitors_do_not_wait_for_ever_or_for_a_stopped_unit(void **state) {
        Scene *scene = *state;

        assert_int_equal(registry_set_desired(scene->bench.registry, "web@2.service", UNIT_INACTIVE, NULL, NULL), 0);
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .leaving = true});
        check_awaited(scene, true, "");
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .closed_port = 80});
        check_awaited(scene, true, "");
        assert_int_equal(scene->directory.next, scene->now + DIRECTORY_RETURN);
        scene->now += DIRECTORY_RETURN;
        check_awaited(scene, false, "1.2");

        assert_int_equal(registry_set_desired(scene->bench.registry, "web@1.service", UNIT_LOADED, NULL, NULL), 0);
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2", .leaving = true});
        check_awaited(scene, false, "");
}

static void test_a_destroyed_unit_may_finish_its_work(void **state) {
        Scene *scene = *state;

        assert_int_equal(registry_destroy_unit(scene->bench.registry, "web@1.service", NULL, NULL), 0);
        check(scene, "1.2 2.2", "2.2");
        assert_int_equal(registry_drop_state(scene->bench.registry, "b", "web@1.service", NULL, NULL), 0);
        check(scene, "2.2", "2.2");
}

static void test_a_machine_cannot_claim_what_is_not_its_own(void **state) {
        Scene *scene = *state;

        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.2.9"});
        check(scene, "2.2", "2.2");
        report(scene, "b", "web@2.service", (StateRecord){.address = "10.210.1.3"});
        check(scene, "1.3 2.2", "2.2");
        put_unit(scene, "blog.service", OTHER_HASH, "[X-Fleet]\nNetwork=blog\n", "b");
        report(scene, "b", "blog.service", (StateRecord){.address = "10.210.1.4", .hash = BENCH_HASH});
        check(scene, "1.3 1.4 2.2", "2.2");
}

static void test_a_bad_record_costs_only_its_machine_the_tunnel(void **state) {
        static const char *const cases[][2] = {
                {KEY("c"), "192.0.2.2"},     {"", "192.0.2.2"},       {"short=", "192.0.2.2"}, {KEY("\n"), "192.0.2.2"},
                {KEY("b") "=", "192.0.2.2"}, {KEY("b"), "b.example"}, {KEY("b"), "10.210.9.9"}};
        Scene *scene = *state;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *document = NULL;

                put_tunnel(scene, "b", cases[i][0], cases[i][1]);
                document = derive(scene);
                assert_int_equal(json_array_size(json_object_get(document, "peers")), 1);
                check_addresses(json_object_get(document, "members"), "2.2");
        }
}

static void expire(Scene *scene, const char *machine) {
        assert_int_equal(registry_remove_machine(scene->bench.registry, machine, NULL, NULL), 0);
        assert_int_equal(registry_drop_states(scene->bench.registry, machine, NULL, NULL), 0);
}

static void test_instances_outlast_an_outage_of_the_store(void **state) {
        Scene *scene = *state;

        expire(scene, "b");
        expire(scene, "c");
        check(scene, "1.2 2.2", "1.2 2.2");
        bench_put_machine(&scene->bench, "b", TTL);
        report(scene, "b", "web@1.service", (StateRecord){.address = "10.210.1.2"});
        check(scene, "1.2 2.2", "1.2");
        assert_int_equal(scene->directory.next, scene->now + GRACE);
        scene->now += GRACE;
        check(scene, "1.2", "1.2");
        assert_int_equal(scene->directory.next, 0);
}

static void test_a_dead_instance_goes_with_its_place(void **state) {
        Scene *scene = *state;

        expire(scene, "b");
        check(scene, "1.2 2.2", "2.2");
        assert_int_equal(registry_unplace(scene->bench.registry, "web@1.service", "b", NULL, NULL), 0);
        check(scene, "2.2", "2.2");
}

static void test_a_name_has_one_owner(void **state) {
        _cleanup_unitfile_ UnitFile same = {0}, below = {0};
        Error error = ERROR_NONE;
        Scene *scene = *state;

        check(scene, "1.2 2.2", "1.2 2.2");
        assert_int_equal(unitfile_parse(&same, slice_from("[X-Fleet]\nPublish=SHOP.example./ 81\n"), NULL, NULL), 0);
        assert_int_equal(unitfile_parse(&below, slice_from("[X-Fleet]\nPublish=shop.example/b 81\n"), NULL, NULL), 0);
        assert_int_equal(directory_admit(&scene->directory, &same, "web@3.service", &error), 0);
        assert_int_equal(directory_admit(&scene->directory, &below, "blog.service", &error), 0);
        assert_int_equal(directory_admit(&scene->directory, &same, "blog.service", &error), -EEXIST);
        assert_non_null(strstr(error.text, "web@.service has that name"));

        /* Two daemons have admitted one each. */
        put_unit(scene, "blog.service", OTHER_HASH, "[X-Fleet]\nNetwork=blog\nPublish=shop.example 80\n", "b");
        report(scene, "b", "blog.service", (StateRecord){.address = "10.210.1.4", .hash = OTHER_HASH});
        check(scene, "1.2 1.4 2.2", "1.2 2.2");
}

static void test_routes_have_options_only_where_they_apply(void **state) {
        json_auto_t
                *routes = NULL,
                *expected = json_loads(
                        "[{\"host\":\"*.blog.example\",\"path\":\"/"
                        "a\",\"owner\":\"blog.service\",\"stripPrefix\":true,\"hsts\":true,"
                        "\"backends\":[{\"unit\":\"blog.service\",\"address\":\"10.210.1.4\",\"port\":81,\"protocol\":"
                        "\"h2c\"}]},"
                        "{\"host\":\":2222\",\"path\":\"/\",\"owner\":\"blog.service\",\"backends\":"
                        "[{\"unit\":\"blog.service\",\"address\":\"10.210.1.4\",\"port\":22,\"proxyProtocol\":true}]},"
                        "{\"host\":\"old.example\",\"path\":\"/"
                        "\",\"owner\":\"blog.service\",\"redirect\":\"shop.example\","
                        "\"backends\":[]}]",
                        0, NULL);
        Scene *scene = *state;

        put_unit(scene, "blog.service", OTHER_HASH,
                 "[X-Fleet]\nNetwork=blog\nPublish=*.blog.example/a 81 h2c strip-prefix hsts\n"
                 "Publish=:2222 22 proxy-protocol\nRedirect=old.example shop.example\n",
                 "b");
        report(scene, "b", "blog.service", (StateRecord){.address = "10.210.1.4", .hash = OTHER_HASH});
        json_decref(derive(scene));
        routes = routes_derive(&scene->directory);
        assert_int_equal(json_object_size(json_array_get(routes, 3)), 4);
        assert_int_equal(json_array_remove(routes, 3), 0);
        assert_true(json_equal(routes, expected));
}

static int begin_check(void *scene, const char *key, uint32_t address, const UnitRole *role) {
        assert_string_equal(address_text(address, 0).text, "10.210.1.3");
        assert_string_equal(role->check, "tcp://:1");
        return string_list_add(&((Scene *)scene)->checked, key);
}

static void end_check(void *scene, const char *key) {
        assert_true(string_list_contains(&((Scene *)scene)->checked, key));
        ((Scene *)scene)->ended++;
}

/* This machine has one container, in that network. */
static void check_holders(Scene *scene, const char *network, const char *holders) {
        json_auto_t *document = derive(scene);
        const json_t *role = json_array_get(json_object_get(document, "services"), 1);
        OwnMember client = {.networking = {.networks = &(UnitNetwork){.name = (char *)network}, .n_networks = 1}};
        _cleanup_map_ Map own = {0};

        assert_true(json_is_true(json_object_get(role, "role")));
        check_addresses(json_object_get(role, "instances"), holders);
        assert_true(map_put(&own, slice_from("client"), &client, NULL) >= 0);
        assert_int_equal(role_checks_follow(&scene->checks, &scene->directory, &own), 0);
}

static void test_the_own_check_of_a_role_counts_more_than_the_state(void **state) {
        static const char text[] = "[X-Fleet]\nNetwork=shop\nRole=db tcp://:1\n";
        Scene *scene = *state;

        scene->checks.checker = (RoleChecker){begin_check, end_check, scene};
        assert_int_equal(registry_create_grant(scene->bench.registry, GRANT_SERVICE, 2, "shop db", NULL, NULL), 0);
        put_unit(scene, "pg.service", OTHER_HASH, text, "b");
        put_unit(scene, "liar.service", OTHER_HASH, text, "c");
        report(scene, "c", "liar.service", (StateRecord){.address = "192.0.2.9", .hash = OTHER_HASH});
        report(scene, "b", "pg.service",
               (StateRecord){.address = "10.210.1.3", .hash = OTHER_HASH, .roles = "db", .role_weight = 1});
        check_holders(scene, "blog", "1.3");
        assert_int_equal(scene->checked.length, 0);
        check_holders(scene, "shop", "1.3");
        check_holders(scene, "shop", "1.3");
        assert_int_equal(scene->checked.length, 1);

        assert_string_equal(role_checks_note(&scene->checks, scene->checked.items[0], false), "pg.service");
        check_holders(scene, "shop", "");
        report(scene, "b", "pg.service",
               (StateRecord){.address = "10.210.1.3", .hash = OTHER_HASH, .health = "failing", .leaving = true});
        (void)role_checks_note(&scene->checks, scene->checked.items[0], true);
        check_holders(scene, "blog", "1.3");
        assert_int_equal(scene->ended, 1);
        check_holders(scene, "blog", "");
}

static void check_vacancy(Scene *scene, const char *role, const char *network) {
        json_auto_t *roles = NULL;
        const json_t *vacant;

        json_decref(derive(scene));
        roles = role_report(&scene->directory, NULL);
        vacant = json_object_get(json_object_get(roles, role), "vacantIn");
        assert_non_null(vacant);
        assert_int_equal(json_array_size(vacant), *network != '\0');
        assert_string_equal(json_item(vacant, 0), network);
}

static void test_a_role_needs_a_holder_in_each_network(void **state) {
        static const char third[] = "2222222222222222222222222222222222222222";
        Scene *scene = *state;

        put_unit(scene, "a.service", OTHER_HASH, "[X-Fleet]\nNetwork=shop\nRole=db tcp://:1 optional\n", "b");
        check_vacancy(scene, "db of shop", "");
        put_unit(scene, "b.service", third, "[X-Fleet]\nNetwork=shop\nNetwork=back\nRole=db tcp://:1\n", "c");
        report(scene, "b", "a.service",
               (StateRecord){.address = "10.210.1.3", .hash = OTHER_HASH, .roles = "db", .role_weight = 1});
        check_vacancy(scene, "db of shop", "back");
        report(scene, "c", "b.service",
               (StateRecord){.address = "10.210.2.3", .hash = third, .roles = "db", .role_weight = 1});
        check_vacancy(scene, "db of shop", "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_the_fittest_instances_get_the_connections, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_healthy_stand_in_gets_all_visitors_of_one_instance, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_the_own_check_of_a_role_counts_more_than_the_state, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_a_role_needs_a_holder_in_each_network, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_visitors_wait_until_the_replaced_instance_accepts_them, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_visitors_do_not_wait_for_ever_or_for_a_stopped_unit, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(test_a_destroyed_unit_may_finish_its_work, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_machine_cannot_claim_what_is_not_its_own, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_bad_record_costs_only_its_machine_the_tunnel, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_instances_outlast_an_outage_of_the_store, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_dead_instance_goes_with_its_place, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_name_has_one_owner, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_routes_have_options_only_where_they_apply, set_up, tear_down),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
