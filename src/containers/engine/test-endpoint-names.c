/* An engine of three containers and three networks, made by hand. */
#include "containers/engine/endpoint-names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "containers/engine/engine.h"
#include "containers/engine/networks.h"

#define TEXT(text) ((char[]){text})
#define LIST(text) {.items = (char *[]){TEXT(text), NULL}, .length = 1}

static Engine engine;
static Network networks[] = {
        {.id = "n1", .name = TEXT("zebra")},
        {.id = "n2", .name = TEXT("apple"), .internal = true},
        {.id = "n3", .name = TEXT("mango")},
};
static Endpoint of_asker[] = {
        {.network = TEXT("bridge"), .address = "10.0.0.2", .up = true},
        {.network = TEXT("n2"), .address = "10.2.0.2", .up = true, .links = LIST("two:one")},
        {.network = TEXT("n1"), .address = "10.1.0.2", .up = true},
        {.network = TEXT("n3"), .address = "10.3.0.2", .up = true},
};
static Endpoint of_one[] = {
        {.network = TEXT("bridge"), .address = "10.0.0.3", .up = true},
        {.network = TEXT("n1"), .address = "10.1.0.3", .up = true, .aliases = LIST("db")},
};
static Endpoint of_two[] = {
        {.network = TEXT("n2"), .address = "10.2.0.4", .up = true, .aliases = LIST("db")},
        {.network = TEXT("n3"), .address = "10.3.0.4", .address6 = "fd03::4", .up = true, .aliases = LIST("DB")},
};
static Container containers[] = {
        {.engine = &engine, .id = "a1", .name = TEXT("asker"), .endpoints = of_asker, .n_endpoints = 4},
        {.engine = &engine, .id = "b2", .name = TEXT("one"), .endpoints = of_one, .n_endpoints = 2},
        {.engine = &engine, .id = "c3", .name = TEXT("two"), .endpoints = of_two, .n_endpoints = 2},
};

static int set_up(void **state) {
        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(networks); i++)
                assert_int_equal(map_put(&engine.networks, slice_from(networks[i].id), &networks[i], NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(containers); i++) {
                assert_int_equal(map_put(&engine.by_id, slice_from(containers[i].id), &containers[i], NULL), 0);
                assert_int_equal(map_put(&engine.by_name, slice_from(containers[i].name), &containers[i], NULL), 0);
        }
        return 0;
}

static int tear_down(void **state) {
        (void)state;
        map_deinit(&engine.networks);
        map_deinit(&engine.by_id);
        map_deinit(&engine.by_name);
        return 0;
}

static void expect(const Container *asker, const char *name, const char *wanted) {
        _cleanup_string_list_ StringList addresses = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(endpoint_names_find(asker, name, &addresses), wanted[0] != '\0');
        for (size_t i = 0; i < addresses.length; i++)
                assert_int_equal(buffer_printf(&text, i > 0 ? " %s" : "%s", addresses.items[i]), 0);
        assert_string_equal(buffer_string(&text), wanted);
}

static void test_one_network_answers_for_a_name_that_several_have(void **state) {
        (void)state;
        expect(&containers[0], "db", "10.3.0.4 fd03::4");
        expect(&containers[0], "db.zebra", "10.1.0.3");
        expect(&containers[0], "db.apple", "10.2.0.4");
}

static void test_a_link_hides_a_name(void **state) {
        (void)state;
        expect(&containers[0], "one", "10.2.0.4");
        expect(&containers[1], "one", "10.1.0.3");
}

static void test_other_networks_are_unknown(void **state) {
        (void)state;
        expect(&containers[1], "two", "");
        expect(&containers[1], "db.mango", "");
        assert_null(endpoint_names_find_by_address(&containers[1], "10.3.0.4"));
        assert_null(endpoint_names_find_by_address(&containers[0], "10.0.0.3"));
}

static void test_addresses_of_both_families_have_names(void **state) {
        _cleanup_free_ char *four = endpoint_names_find_by_address(&containers[0], "10.1.0.3"),
                            *six = endpoint_names_find_by_address(&containers[0], "fd03::4");

        (void)state;
        assert_string_equal(four, "one.zebra");
        assert_string_equal(six, "two.mango");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_one_network_answers_for_a_name_that_several_have),
                cmocka_unit_test(test_a_link_hides_a_name),
                cmocka_unit_test(test_other_networks_are_unknown),
                cmocka_unit_test(test_addresses_of_both_families_have_names),
        };

        return cmocka_run_group_tests(tests, set_up, tear_down);
}
