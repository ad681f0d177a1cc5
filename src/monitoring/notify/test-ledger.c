/* The times of the ledger, and a seeded simulation with senders that crash and a receiver that fails. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "base/random.h"
#include "monitoring/notify/fields.h"
#include "monitoring/notify/ledger.h"

enum { START = 1800000000, MINUTE = 60, HOUR = 3600, SEEDS = 100, SUBJECTS = 4 };

/* The sender looks only after a change and when the ledger asks for it, so a missing deadline shows. */
typedef struct World {
        json_t *ledger, *selection, *received;
        int64_t now, watched, retry_after;
        uint64_t ids;
        unsigned attempts;
        bool is_down;
        NotifyRefusal refusal; /* while it is down */
        Impact only;
        Random *crashes; /* may be NULL */
} World;

static World world_make(void) {
        return (World){.ledger = json_object(),
                       .selection = json_pack("{s:{}, s:{}}", "problems", "unknown"),
                       .received = json_array(),
                       .now = START};
}

static void world_deinit(World *world) {
        json_decref(world->ledger);
        json_decref(world->selection);
        json_decref(world->received);
}

#define _cleanup_world_ _cleanup_(world_deinit)

static json_t *set(World *world, const char *part, const char *key, bool is_there) {
        json_t *all = json_object_get(world->selection, part);

        if (is_there)
                (void)json_object_set_new(all, key, json_pack("{s:s, s:s}", "subject", key, "text", "why"));
        else
                (void)json_object_del(all, key);
        return json_object_get(all, key);
}

static json_t *last(const World *world) {
        return json_array_get(world->received, json_array_size(world->received) - 1);
}

static void attempt(World *world, const json_t *message) {
        NotifyOutcome outcome = {.retry_after = world->retry_after, .refusal = world->refusal};

        world->attempts++;
        TEXT_COPY(outcome.id, json_text(message, "id"));
        if (world->is_down)
                TEXT_COPY(outcome.failure, "down");
        else if (str_equals(json_text(last(world), "id"), outcome.id))
                assert_true(json_equal(last(world), message));
        else
                (void)json_array_append_new(world->received, json_deep_copy(message));
        if (!world->crashes || random_chance(world->crashes, 4, 5))
                assert_int_equal(notify_ledger_settle(world->ledger, &outcome, "m1", world->now), 0);
}

/* Returns the number of different messages that have arrived so far. */
static size_t pass(World *world, int64_t seconds) {
        const int64_t end = world->now + seconds;

        while (world->now < end) {
                const NotifyLook look = {world->selection, world->now, world->watched, MINUTE, "c", "m1",
                                         ++world->ids,     world->only};
                int64_t next;

                assert_int_equal(notify_ledger_observe(world->ledger, &look, &next), 0);
                assert_true(next > world->now);
                if (notify_ledger_due(world->ledger, world->now))
                        attempt(world, notify_ledger_due(world->ledger, world->now));
                else
                        world->now = min_of(next, end);
        }
        return json_array_size(world->received);
}

static size_t pass_with(World *world, const char *key, int64_t seconds) {
        (void)set(world, "problems", key, true);
        (void)pass(world, seconds);
        (void)set(world, "problems", key, false);
        return json_array_size(world->received);
}

static void test_problem_and_its_end_must_last(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        assert_int_equal(pass_with(&world, "unit/a", 59), 0);
        assert_int_equal(pass(&world, HOUR), 0);
        assert_int_equal(pass_with(&world, "unit/a", 60), 0);
        assert_int_equal(pass_with(&world, "unit/a", 1), 1);
        assert_int_equal(pass(&world, 30), 1);
        assert_int_equal(pass(&world, 1), 2);
        assert_string_equal(json_text(last(&world), "status"), "over");
}

static void test_titles_call_a_service_by_its_name(void **state) {
        _cleanup_world_ World world = world_make();
        json_t *problems = json_object_get(world.selection, "problems");
        const json_t *over;

        (void)state;
        assert_int_equal(json_object_set_new(problems, "unit/a-b@1.service",
                                             json_pack("{s:s, s:s}", "subject", "a-b@1.service", "service", "b of a")),
                         0);
        assert_int_equal(pass(&world, HOUR), 1);
        assert_int_equal(json_object_clear(problems), 0);
        assert_int_equal(pass(&world, HOUR), 2);
        over = json_array_get(json_object_get(last(&world), "over"), 0);
        assert_string_equal(json_text(over, "title"), "b of a did not work");
        assert_string_equal(json_text(over, "subject"), "a-b@1.service");
}

/* ---- consequences and impacts ---- */

static void set_with(World *world, const char *key, Impact impact) {
        assert_int_equal(impact_write(set(world, "problems", key, true), impact), 0);
}

/* With an illness, unit/a is its consequence. */
static void set_illness(World *world, bool is_ill, bool has_unit) {
        json_t *illness = set(world, "problems", "ill/3", is_ill), *unit = set(world, "problems", "unit/a", has_unit);

        (void)json_object_set_new(illness, "title", json_string("The disk of m3 has failed"));
        (void)json_object_set_new(illness, "consequences", has_unit ? json_pack("[O]", unit) : json_array());
        if (is_ill)
                (void)json_object_set_new(unit, "cause", json_string("ill/3"));
}

static void expect_counts(const World *world, json_int_t begun, json_int_t ended, json_int_t open) {
        assert_int_equal(json_int(last(world), "problemCount"), begun);
        assert_int_equal(json_int(last(world), "overCount"), ended);
        assert_int_equal(json_int(last(world), "openCount"), open);
}

static void test_a_cause_and_its_consequence_are_one_problem(void **state) {
        _cleanup_world_ World world = world_make();
        const json_t *item;

        (void)state;
        set_illness(&world, false, true);
        assert_int_equal(pass(&world, 50), 0);
        set_illness(&world, true, true);
        assert_int_equal(pass(&world, HOUR), 1);
        expect_counts(&world, 1, 0, 1);
        item = json_array_get(json_object_get(last(&world), "problems"), 0);
        assert_string_equal(json_text(item, "title"), "The disk of m3 has failed");
        assert_string_equal(json_text(json_array_get(json_object_get(item, "consequences"), 0), "subject"), "unit/a");
        set_illness(&world, false, true); /* the unit needs a moment more */
        assert_int_equal(pass(&world, 10), 1);
        set_illness(&world, false, false);
        assert_int_equal(pass(&world, HOUR), 2);
        expect_counts(&world, 0, 1, 0);
}

static void test_a_consequence_that_outlasts_its_cause_does_not_begin_anew(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        set_illness(&world, true, true);
        assert_int_equal(pass(&world, HOUR), 1);
        set_illness(&world, false, true);
        assert_int_equal(pass(&world, HOUR), 2);
        expect_counts(&world, 0, 1, 1);
        set_illness(&world, false, false);
        assert_int_equal(pass(&world, HOUR), 3);
        expect_counts(&world, 0, 1, 0);
}

static void test_a_told_problem_is_not_over_by_becoming_a_consequence(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        set_illness(&world, false, true);
        assert_int_equal(pass(&world, HOUR), 1);
        set_illness(&world, true, true);
        assert_int_equal(pass(&world, HOUR), 2);
        expect_counts(&world, 1, 0, 1);
        set_illness(&world, true, false);
        assert_int_equal(pass(&world, HOUR), 3);
        expect_counts(&world, 0, 1, 1);
}

static void test_a_late_consequence_is_told_only_if_it_outlasts_its_cause(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        set_illness(&world, true, false);
        assert_int_equal(pass(&world, HOUR), 1);
        set_illness(&world, true, true);
        assert_int_equal(pass(&world, HOUR), 1);
        set_illness(&world, false, true);
        assert_int_equal(pass(&world, HOUR), 2);
        expect_counts(&world, 1, 1, 1);
}

static void test_an_ill_machine_that_goes_down_is_news(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        set_illness(&world, true, false);
        (void)json_object_set_new(set(&world, "problems", "machine/3", true), "cause", json_string("ill/3"));
        assert_int_equal(pass(&world, HOUR), 1);
        set_illness(&world, false, false);
        (void)set(&world, "unknown", "ill/3", true);
        (void)json_object_set_new(set(&world, "problems", "machine/3", true), "down", json_true());
        assert_int_equal(pass(&world, HOUR), 2);
        expect_counts(&world, 1, 0, 2);
}

static void test_an_illness_is_told_again_once_when_it_comes_to_need_a_person(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        set_with(&world, "ill/3", IMPACT_NONE);
        assert_int_equal(pass(&world, HOUR), 1);
        set_with(&world, "ill/3", IMPACT_PERSON);
        assert_int_equal(pass(&world, 59), 1);
        for (int i = 0; i < 3; i++) {
                set_with(&world, "ill/3", IMPACT_PERSON);
                assert_int_equal(pass(&world, HOUR), 2);
                set_with(&world, "ill/3", IMPACT_NONE);
                assert_int_equal(pass(&world, HOUR), 2);
        }
        assert_int_equal(impact_read(last(&world)), IMPACT_PERSON);
}

static void test_each_illness_of_a_machine_is_told_once(void **state) {
        static const char *const titles[] = {"m3 keeps stalling", "The disk of m3 has failed"};
        _cleanup_world_ World world = world_make();

        (void)state;
        for (size_t i = 0; i < 6; i++) {
                (void)json_object_set_new(set(&world, "problems", "ill/3", true), "title", json_string(titles[i % 2]));
                assert_int_equal(pass(&world, HOUR), min_of(i + 1, (size_t)2));
        }
        assert_string_equal(json_text(json_array_get(json_object_get(last(&world), "problems"), 0), "title"),
                            titles[1]);
}

static void test_a_filter_tells_what_comes_to_qualify_and_its_end(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        world.only = IMPACT_VISITORS;
        set_with(&world, "machine/3", IMPACT_PERSON);
        set_with(&world, "unit/a", IMPACT_NONE);
        set_with(&world, "recovered/a", IMPACT_NONE);
        assert_int_equal(pass(&world, HOUR), 0);
        set_with(&world, "unit/a", IMPACT_VISITORS);
        assert_int_equal(pass(&world, MINUTE), 0);
        assert_int_equal(pass(&world, 1), 1);
        expect_counts(&world, 1, 0, 1);
        assert_int_equal(json_int(json_array_get(json_object_get(last(&world), "problems"), 0), "since"), START);
        set_with(&world, "unit/a", IMPACT_NONE);
        assert_int_equal(pass(&world, HOUR), 1);
        (void)set(&world, "problems", "unit/a", false);
        assert_int_equal(pass(&world, HOUR), 2);
        assert_int_equal(impact_read(json_array_get(json_object_get(last(&world), "over"), 0)), IMPACT_VISITORS);
        assert_int_equal(impact_read(last(&world)), IMPACT_PERSON); /* the machine is still down */
        assert_int_equal(json_object_clear(json_object_get(world.selection, "problems")), 0);
        assert_int_equal(pass(&world, (int64_t)24 * HOUR), 2);
        assert_int_equal(json_object_size(json_object_get(world.ledger, "entries")), 0);
}

static void test_recovery_is_told_at_once_and_is_never_over(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        assert_int_equal(pass_with(&world, "recovered/a", 1), 1);
        assert_int_equal(pass(&world, HOUR), 1);
        assert_int_equal(pass_with(&world, "recovered/a", HOUR), 1);
        assert_int_equal(pass_with(&world, "recovered/b", 1), 2);
        assert_int_equal(json_int(last(&world), "openCount"), 1);
        assert_int_equal(pass(&world, (int64_t)7 * HOUR), 2);
        assert_int_equal(json_object_size(json_object_get(world.ledger, "entries")), 0);
}

static void test_day_of_flapping_sends_few(void **state) {
        static const int64_t cases[][3] = {{2, 10, 1}, {90, 90, 3}, {90, 600, 5}, {90, HOUR, 7}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_world_ World world = world_make();

                while (world.now < START + 24 * HOUR) {
                        (void)pass_with(&world, "unit/a", cases[i][0]);
                        (void)pass(&world, cases[i][1]);
                }
                assert_int_equal(json_array_size(world.received), cases[i][2]);
        }
}

static void test_dead_machine_and_its_units_share_a_message(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        for (int i = 0; i < 100; i++) {
                _cleanup_free_ char *key = str_printf("unit/%d", i);

                (void)set(&world, "problems", key, true);
                (void)pass(&world, i % 5 == 0);
        }
        assert_int_equal(pass_with(&world, "machine/m2", HOUR), 1);
        assert_int_equal(notify_number(last(&world), "problemCount"), 101);
        assert_string_equal(json_text(json_array_get(json_object_get(last(&world), "problems"), 0), "topic"),
                            "machine");
}

static void test_stream_of_new_problems_is_slowed(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        for (int i = 0; i < 90; i++) {
                _cleanup_free_ char *key = str_printf("unit/%d", i);

                (void)pass_with(&world, key, 80);
        }
        assert_int_equal(json_array_size(world.received), NOTIFY_BURST + 19);
}

static void test_unknown_is_not_over(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        (void)pass_with(&world, "disk/m2", HOUR);
        (void)pass(&world, 20);
        (void)set(&world, "unknown", "disk", true);
        assert_int_equal(pass(&world, HOUR), 1);
        (void)set(&world, "unknown", "disk", false);
        assert_int_equal(pass(&world, 30), 1);
        assert_int_equal(pass(&world, 1), 2);
}

static void test_planned_reboot_has_a_limit(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        (void)json_object_set(set(&world, "problems", "machine/m2", true), "planned", json_true());
        assert_int_equal(pass(&world, NOTIFY_PLANNED_SEC), 0);
        assert_int_equal(pass(&world, 1), 1);
}

static void test_time_without_power_and_wrong_clocks_do_not_count(void **state) {
        (void)state;
        for (int sign = -1; sign <= 1; sign += 2) {
                _cleanup_world_ World world = world_make();

                (void)pass_with(&world, "majority/m1", 5);
                world.now += (int64_t)sign * HOUR;
                world.watched = world.now;
                assert_int_equal(pass_with(&world, "majority/m1", 60), 0);
                assert_int_equal(pass_with(&world, "majority/m1", 1), 1);
        }
}

static void test_retries_back_off_and_lose_nothing(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        world.is_down = true;
        (void)pass_with(&world, "unit/a", 60 + 2 + 4 + 8 + 1);
        assert_int_equal(world.attempts, 4);
        world.retry_after = INT64_MAX;
        (void)pass_with(&world, "unit/b", 600);
        world.is_down = false;
        assert_int_equal(pass(&world, HOUR - 600), 0);
        assert_int_equal(world.attempts, 5);
        assert_int_equal(pass(&world, MINUTE), 2);
        assert_int_equal(notify_number(last(&world), "overCount"), 2);
}

/* Replays the messages: no problem is announced twice, and the receiver ends up believing what is true. */
static void check_beliefs(const World *world, const char *key, bool has_lasted) {
        bool believes = false, has_heard = false;
        const json_t *message, *item;
        size_t i, k;

        json_array_foreach (world->received, i, message)
                for (int begins = 0; begins <= 1; begins++)
                        json_array_foreach (json_object_get(message, begins ? "problems" : "over"), k, item) {
                                if (!str_equals(json_text(item, "subject"), key))
                                        continue;
                                assert_false(begins && believes);
                                assert_true(begins || believes || *json_text(item, "text"));
                                assert_true(notify_number(message, "time") >= notify_number(item, "since") + MINUTE);
                                believes = begins;
                                has_heard = true;
                        }
        assert_true(has_heard || !has_lasted);
        assert_int_equal(believes, json_object_get(json_object_get(world->selection, "problems"), key) != NULL);
}

static void test_simulation(void **state) {
        static const char *const keys[SUBJECTS] = {"machine/a", "unit/b", "unit/c", "disk/d"};

        (void)state;
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
                _cleanup_world_ World world = world_make();
                bool has_lasted[SUBJECTS] = {false};
                Random random;

                random_seed(&random, seed);
                world.crashes = &random;
                for (uint64_t step = 0; step < 2 * seed; step++) {
                        const size_t which = random_below(&random, SUBJECTS);
                        const int64_t span = 1 + (int64_t)random_below(&random, 4U << random_below(&random, 10));

                        has_lasted[which] |=
                                set(&world, "problems", keys[which], random_chance(&random, 1, 2)) && span > MINUTE;
                        (void)set(&world, "unknown", "unit", random_chance(&random, 1, 8));
                        world.is_down ^= random_chance(&random, 1, 10);
                        (void)pass(&world, span);
                        assert_true((int64_t)json_array_size(world.received) <=
                                    NOTIFY_BURST + (world.now - START) / 360);
                }
                world.is_down = false;
                (void)set(&world, "unknown", "unit", false);
                (void)pass(&world, 3L * HOUR);
                for (size_t i = 0; i < SUBJECTS; i++)
                        check_beliefs(&world, keys[i], has_lasted[i]);
                (void)json_object_clear(json_object_get(world.selection, "problems"));
                (void)pass(&world, 9L * HOUR);
                (void)pass(&world, 1);
                assert_int_equal(json_object_size(json_object_get(world.ledger, "entries")), 0);
        }
}

static void test_a_refused_message_makes_way_for_the_next(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        world.is_down = true;
        world.refusal = NOTIFY_REFUSED;
        (void)set(&world, "problems", "unit/a", true);
        assert_int_equal(pass(&world, HOUR), 0);
        (void)set(&world, "problems", "unit/b", true);
        assert_int_equal(pass(&world, MINUTE), 0);
        world.is_down = false;
        assert_int_equal(pass(&world, 1), 1);
        assert_non_null(json_find(json_object_get(last(&world), "problems"), "subject", "unit/b"));
        assert_int_equal(json_int(last(&world), "missedCount"), 1);
        assert_int_equal(json_int(last(&world), "openCount"), 2);
}

static void test_refused_words_are_left_out(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        world.is_down = true;
        world.refusal = NOTIFY_REFUSED_CONTENT;
        (void)set(&world, "problems", "unit/a", true);
        assert_int_equal(pass(&world, MINUTE + 1), 0);
        world.is_down = false;
        assert_int_equal(pass(&world, 2), 1);
        assert_true(json_flag(last(&world), "shortened") && json_int(last(&world), "problemCount") == 1);
        assert_int_equal(json_array_size(json_object_get(last(&world), "problems")), 0);
        assert_string_equal(json_text(world.ledger, "shortenedFor"), "down");
}

static void test_no_pause_outlasts_a_clock_that_was_ahead(void **state) {
        _cleanup_world_ World world = world_make();

        (void)state;
        world.is_down = true;
        (void)set(&world, "problems", "unit/a", true);
        assert_int_equal(pass(&world, MINUTE + 1), 0);
        world.is_down = false;
        world.now -= HOUR;
        assert_int_equal(pass(&world, 1), 1);
}

static void test_a_heartbeat_keeps_its_interval(void **state) {
        json_auto_t *ledger = json_object();
        const NotifyOutcome failure = {.failure = "down"}, busy = {.failure = "busy", .retry_after = HOUR};

        (void)state;
        assert_true(notify_ledger_next_beat(ledger, MINUTE, START) <= START);
        assert_int_equal(notify_ledger_settle_beat(ledger, &failure, "m1", START), 0);
        assert_int_equal(notify_ledger_next_beat(ledger, MINUTE, START), START + 2);
        assert_int_equal(notify_ledger_settle_beat(ledger, &busy, "m1", START), 0);
        assert_int_equal(notify_ledger_next_beat(ledger, MINUTE, START), START + MINUTE);
        assert_int_equal(notify_ledger_settle_beat(ledger, &(NotifyOutcome){0}, "m1", START), 0);
        assert_int_equal(notify_ledger_next_beat(ledger, MINUTE, START + 5), START + MINUTE);
        assert_int_equal(notify_ledger_next_beat(ledger, MINUTE, START - HOUR), START - HOUR);
        assert_null(json_object_get(ledger, "failures"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_refused_message_makes_way_for_the_next),
                cmocka_unit_test(test_refused_words_are_left_out),
                cmocka_unit_test(test_no_pause_outlasts_a_clock_that_was_ahead),
                cmocka_unit_test(test_a_heartbeat_keeps_its_interval),
                cmocka_unit_test(test_problem_and_its_end_must_last),
                cmocka_unit_test(test_titles_call_a_service_by_its_name),
                cmocka_unit_test(test_a_cause_and_its_consequence_are_one_problem),
                cmocka_unit_test(test_a_consequence_that_outlasts_its_cause_does_not_begin_anew),
                cmocka_unit_test(test_a_told_problem_is_not_over_by_becoming_a_consequence),
                cmocka_unit_test(test_a_late_consequence_is_told_only_if_it_outlasts_its_cause),
                cmocka_unit_test(test_an_ill_machine_that_goes_down_is_news),
                cmocka_unit_test(test_each_illness_of_a_machine_is_told_once),
                cmocka_unit_test(test_an_illness_is_told_again_once_when_it_comes_to_need_a_person),
                cmocka_unit_test(test_a_filter_tells_what_comes_to_qualify_and_its_end),
                cmocka_unit_test(test_recovery_is_told_at_once_and_is_never_over),
                cmocka_unit_test(test_day_of_flapping_sends_few),
                cmocka_unit_test(test_dead_machine_and_its_units_share_a_message),
                cmocka_unit_test(test_stream_of_new_problems_is_slowed),
                cmocka_unit_test(test_unknown_is_not_over),
                cmocka_unit_test(test_planned_reboot_has_a_limit),
                cmocka_unit_test(test_time_without_power_and_wrong_clocks_do_not_count),
                cmocka_unit_test(test_retries_back_off_and_lose_nothing),
                cmocka_unit_test(test_simulation),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
