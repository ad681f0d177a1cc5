/* Errors on virtual time, and when they become a finding. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "fleet/entrance/rules/faults.h"

typedef struct World {
        EntranceFaults faults;
        json_t *routes;
        Usec now;
        unsigned changes; /* how often the caller was told to judge */
} World;

static void world_deinit(World *world) {
        entrance_faults_deinit(&world->faults);
        json_decref(world->routes);
}

static World world_of(unsigned names) {
        World world = {.routes = json_array(), .now = USEC_PER_SEC};

        for (unsigned i = 0; i < names; i++)
                json_array_append_new(world.routes, json_pack("{so,s[{si}]}", "host", json_sprintf("%u.test", i),
                                                              "backends", "port", 80));
        return world;
}

static size_t count_findings(World *world) {
        Usec next = USEC_INFINITY;
        json_auto_t *findings = entrance_faults_judge(&world->faults, world->routes, world->now, &next);

        assert_true(next > world->now);
        assert_int_equal(next == USEC_INFINITY, world->faults.length == 0);
        return json_object_size(findings);
}

/* Each route gets `count` errors, `milliseconds` apart, while it has `rate` requests a second. */
static size_t suffer(World *world, unsigned count, unsigned milliseconds, unsigned rate) {
        const EntranceRecord record = {
                .ending = "SH", .backend = "b", .server = "s", .method = "GET", .status = 502, .rate = rate};

        for (unsigned i = 0; i < count; i++) {
                world->now += milliseconds * USEC_PER_MSEC;
                (void)count_findings(world);
                for (size_t k = 0; k < json_array_size(world->routes); k++)
                        world->changes += entrance_faults_add(&world->faults, &record, json_array_get(world->routes, k),
                                                              world->now);
        }
        return count_findings(world);
}

static void test_lasting_errors_are_found_and_the_finding_ends(void **state) {
        _cleanup_(world_deinit) World world = world_of(1);

        (void)state;
        assert_int_equal(suffer(&world, 40, 1000, 1), 0);
        assert_int_equal(suffer(&world, 1, 1000, 1), 1);
        assert_int_equal(suffer(&world, 1000, 1000, 1), 1);
        assert_int_equal(world.changes, 2);
        world.now += 179 * USEC_PER_SEC;
        assert_int_equal(count_findings(&world), 1);
        world.now += USEC_PER_SEC;
        assert_int_equal(count_findings(&world), 0);
}

static void test_a_quiet_site_is_found_too(void **state) {
        _cleanup_(world_deinit) World world = world_of(1);

        (void)state;
        assert_int_equal(suffer(&world, 5, 150000, 1), 1);
}

static void test_bursts_and_rare_errors_are_no_finding(void **state) {
        _cleanup_(world_deinit) World world = world_of(1);

        (void)state;
        assert_int_equal(suffer(&world, 20000, 1, 1000), 0);
        assert_int_equal(suffer(&world, 100, 200000, 1), 0);
}

static void test_a_busy_site_is_judged_by_its_share_of_errors(void **state) {
        _cleanup_(world_deinit) World world = world_of(1);

        (void)state;
        assert_int_equal(suffer(&world, 5000, 1000, 1000), 0);
        assert_int_equal(suffer(&world, 5000, 20, 1000), 1);
}

static void test_other_instances_begin_at_nothing(void **state) {
        _cleanup_(world_deinit) World world = world_of(1);
        json_t *backends = json_object_get(json_array_get(world.routes, 0), "backends");

        (void)state;
        assert_int_equal(suffer(&world, 5, 10000, 1), 1);
        json_object_set_new(json_array_get(backends, 0), "port", json_integer(81));
        assert_int_equal(suffer(&world, 4, 10000, 1), 0);
        json_array_clear(backends);
        assert_int_equal(suffer(&world, 100, 10000, 1), 0);
}

static void test_the_findings_are_bounded(void **state) {
        _cleanup_(world_deinit) World world = world_of(2 * ENTRANCE_STREAKS_MAX);

        (void)state;
        assert_int_equal(suffer(&world, 5, 10000, 1), ENTRANCE_STREAKS_MAX);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_lasting_errors_are_found_and_the_finding_ends),
                cmocka_unit_test(test_a_quiet_site_is_found_too),
                cmocka_unit_test(test_bursts_and_rare_errors_are_no_finding),
                cmocka_unit_test(test_a_busy_site_is_judged_by_its_share_of_errors),
                cmocka_unit_test(test_other_instances_begin_at_nothing),
                cmocka_unit_test(test_the_findings_are_bounded),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
