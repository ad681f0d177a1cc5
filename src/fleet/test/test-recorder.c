/* The recorder on a store in memory. */
#include "fleet/registry/recorder.h"
#include "fleet/test/bench.h"

typedef struct Desk {
        Bench bench;
        Usec now;
        bool awake;
} Desk;

static Usec read_clock(void *userdata) {
        return ((Desk *)userdata)->now;
}

static WallUsec read_wall(void *userdata) {
        return (WallUsec)read_clock(userdata);
}

static void on_wake(void *userdata) {
        ((Desk *)userdata)->awake = true;
}

static void on_note(void *userdata, const char *text) {
        (void)userdata;
        assert_non_null(strstr(text, "events wait"));
}

static void become(Desk *desk, const char *machine, bool is_worker) {
        recorder_enable(desk->bench.registry,
                        &(RecorderConfig){machine, is_worker, read_wall, read_clock, on_wake, NULL, on_note, desk});
        desk->awake = true;
}

static void desk_init(Desk *desk) {
        static const RegistryEvents events = {bench_changed, bench_reachable};

        desk->now = USEC_PER_SEC;
        bench_init(&desk->bench, &events, &desk->bench, 0);
        become(desk, "voter", false);
}

static void desk_deinit(Desk *desk) {
        bench_deinit(&desk->bench);
}

/* Ten seconds pass, in which the daemon does not lead. */
static void pass(Desk *desk) {
        const Usec end = desk->now + 10 * USEC_PER_SEC;

        while (desk->awake || recorder_next(desk->bench.registry) < end) {
                if (!desk->awake)
                        desk->now = max_of(desk->now, recorder_next(desk->bench.registry));
                desk->awake = false;
                recorder_run(desk->bench.registry, false);
                bench_settle(&desk->bench);
        }
}

static void add(Desk *desk, const char *action, size_t count) {
        const Event event = {
                .type = "unit", .subject = "web.service", .action = action, .by = "alice", .machine = "other"};

        while (count-- > 0)
                recorder_commit(desk->bench.registry,
                                recorder_draft(desk->bench.registry, EVENT_CLASS_UNITS, &event, "did"));
}

static bool has(const Desk *desk, const char *text) {
        map_foreach (&recorder_chronicle(desk->bench.registry)->by_name, entry)
                if (strstr(((const ChronicleBatch *)entry->value)->value, text))
                        return true;
        return false;
}

static void test_a_thousand_events_take_few_writes_and_expire_by_themselves(void **state) {
        _cleanup_(desk_deinit) Desk desk;

        (void)state;
        desk_init(&desk);
        add(&desk, "started", 1000);
        pass(&desk);
        assert_in_range(fake_store_count(desk.bench.store, STORE_SET), 1, 6);
        assert_true(recorder_next(desk.bench.registry) == USEC_INFINITY);
        assert_true(has(&desk, "started"));
        fake_store_advance(desk.bench.store, (CHRONICLE_AGE_SEC + 1) * USEC_PER_SEC);
        bench_settle(&desk.bench);
        assert_false(has(&desk, "started"));
}

static void test_events_outlast_an_outage_and_those_beyond_the_queue_are_counted(void **state) {
        _cleanup_(desk_deinit) Desk desk;

        (void)state;
        desk_init(&desk);
        fake_store_set_reachable(desk.bench.store, false);
        add(&desk, "started", 10007);
        pass(&desk);
        fake_store_set_reachable(desk.bench.store, true);
        bench_fire_timer(&desk.bench);
        pass(&desk);
        assert_true(has(&desk, "did not record 7 events"));
        assert_in_range(recorder_chronicle(desk.bench.registry)->bytes[EVENT_CLASS_UNITS],
                        chronicle_classes[EVENT_CLASS_UNITS].bytes / 2, chronicle_classes[EVENT_CLASS_UNITS].bytes);
}

static void test_a_worker_speaks_only_of_itself(void **state) {
        _cleanup_(desk_deinit) Desk desk;

        (void)state;
        desk_init(&desk);
        become(&desk, "worker", true);
        add(&desk, "started", 1);
        add(&desk, "failed", 1);
        pass(&desk);
        assert_false(has(&desk, "web"));
        become(&desk, "voter", false);
        pass(&desk);
        assert_true(has(&desk, "failed") && has(&desk, "worker"));
        assert_false(has(&desk, "started") || has(&desk, "alice") || has(&desk, "other"));
        assert_int_equal(fake_store_count(desk.bench.store, STORE_DELETE), 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_thousand_events_take_few_writes_and_expire_by_themselves),
                cmocka_unit_test(test_events_outlast_an_outage_and_those_beyond_the_queue_are_counted),
                cmocka_unit_test(test_a_worker_speaks_only_of_itself),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
