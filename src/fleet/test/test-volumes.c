/* The mirror's part of volumes, where a store that went back in time matters. */
#include "fleet/registry/internal.h"
#include "fleet/registry/volumes.h"
#include "fleet/test/bench.h"

static const RegistryEvents events = {bench_changed, bench_reachable};

static void ignore(void *userdata, const StoreReply *reply) {
        (void)userdata;
        (void)reply;
}

static void set_key(Bench *bench, const char *key, const char *value) {
        const StoreRequest request = {.verb = STORE_SET, .key = key, .value = value};

        assert_int_equal(storeclient_send(fake_store_client(bench->store), &request, ignore, NULL, NULL), 0);
        bench_settle(bench);
}

/* A recovered store may reuse the indexes that a worker's mirror has passed. Then no event shows the new epoch. */
static void test_a_mirror_that_is_ahead_of_a_recovered_store_is_read_again(void **state) {
        Bench bench, recovered;

        (void)state;
        bench_init(&bench, &events, &bench, 0);
        bench_init(&recovered, &events, &recovered, 0);
        for (int i = 0; i < 5; i++)
                set_key(&bench, REGISTRY_PREFIX_DEFAULT "volume/db", "{}");
        set_key(&recovered, REGISTRY_PREFIX_DEFAULT "rewound", "x");
        fake_store_set_reachable(bench.store, false);
        bench_settle(&bench);

        bench.registry->client = fake_store_client(recovered.store);
        bench_fire_timer(&bench);
        bench_settle(&recovered);
        assert_string_equal(registry_epoch(bench.registry), "x");
        assert_null(registry_volume(bench.registry, "db"));
        bench_deinit(&bench);
        bench_deinit(&recovered);
}

static size_t count_witnesses(Bench *bench) {
        _cleanup_volume_case_ VolumeCase volume = {0};

        assert_int_equal(registry_volume_case(bench->registry, registry_volume(bench->registry, "db"), &volume), 0);
        return volume.n_witnesses;
}

static void take_census(Bench *bench) {
        _cleanup_census_ Census census = {0};

        assert_true(registry_take_census(bench->registry, &census) >= 0);
        assert_int_equal(registry_put_census(bench->registry, &census, NULL, NULL), 0);
        bench_settle(bench);
}

static void drop_machine(Bench *bench, const char *id) {
        assert_int_equal(registry_forget_machine(bench->registry, id, NULL, NULL), 0);
        bench_settle(bench);
}

static void test_a_machine_that_a_rewind_left_behind_is_still_asked(void **state) {
        Bench bench;

        (void)state;
        bench_init(&bench, &events, &bench, 0);
        set_key(&bench, REGISTRY_PREFIX_DEFAULT "volume/db", "{}");
        bench_put_machine(&bench, "removed", USEC_PER_SEC);
        bench_put_machine(&bench, "left-behind", USEC_PER_SEC);
        take_census(&bench);
        drop_machine(&bench, "removed");
        assert_int_equal(count_witnesses(&bench), 1);
        take_census(&bench);

        set_key(&bench, REGISTRY_PREFIX_DEFAULT "rewound", "x");
        take_census(&bench); /* its key has survived, but it has not been heard */
        drop_machine(&bench, "left-behind");
        take_census(&bench);
        assert_int_equal(count_witnesses(&bench), 1);
        bench_deinit(&bench);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_mirror_that_is_ahead_of_a_recovered_store_is_read_again),
                cmocka_unit_test(test_a_machine_that_a_rewind_left_behind_is_still_asked),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
