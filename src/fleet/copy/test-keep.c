/* Which copies stay, over weeks of a schedule. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/copy/keep.h"

#define MINUTE ((WallUsec)(60 * USEC_PER_SEC))
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define START (20000 * DAY)

typedef struct Shelf {
        CopyManifest copies[64];
        size_t count;
        json_t *db, *both;
} Shelf;

static int set_up(void **state) {
        Shelf *shelf = *state = calloc(1, sizeof(*shelf));

        shelf->db = json_pack("{si}", "db", 1);
        shelf->both = json_pack("{si,si}", "db", 1, "files", 1);
        return 0;
}

static int tear_down(void **state) {
        Shelf *shelf = *state;

        json_decref(shelf->db);
        json_decref(shelf->both);
        free(shelf);
        return 0;
}

static void thin_out(Shelf *shelf, WallUsec now, bool replaced_elsewhere) {
        Shelf before = *shelf;

        shelf->count = 0;
        for (size_t i = 0; i < before.count; i++)
                if (copy_is_kept(before.copies, before.count, i, now, replaced_elsewhere))
                        shelf->copies[shelf->count++] = before.copies[i];
}

static void add(Shelf *shelf, WallUsec at, CopyReason reason, json_t *volumes) {
        assert_true(shelf->count < ARRAY_SIZE(shelf->copies));
        shelf->copies[shelf->count++] =
                (CopyManifest){.id = "a", .reason = reason, .at = at, .keep = 7 * DAY, .volumes = volumes};
        thin_out(shelf, at, false);
}

static bool has_between(const Shelf *shelf, WallUsec from, WallUsec to) {
        for (size_t i = 0; i < shelf->count; i++)
                if (shelf->copies[i].at >= from && shelf->copies[i].at <= to)
                        return true;
        return false;
}

static void test_a_schedule_keeps_each_hour_of_a_day_and_each_day_of_a_week(void **state) {
        Shelf *shelf = *state;

        for (WallUsec now = START; now < START + 20 * DAY; now += 5 * MINUTE) {
                add(shelf, now, COPY_SCHEDULE, shelf->db);
                assert_true(shelf->count <= 3 + 24 + 7);
                for (WallUsec at = now - 2 * HOUR; at > now - 23 * HOUR && at > START; at -= HOUR)
                        assert_true(has_between(shelf, at, at + HOUR));
                for (WallUsec at = now - DAY; at >= now - 7 * DAY && at > START; at -= DAY)
                        assert_true(has_between(shelf, at, at + DAY));
                assert_false(has_between(shelf, 0, now - 7 * DAY - 1));
        }
}

static void test_nothing_expires_while_no_new_copy_comes(void **state) {
        Shelf *shelf = *state;

        for (int hour = 0; hour < 20; hour++)
                add(shelf, START + hour * HOUR, COPY_SCHEDULE, shelf->db);
        thin_out(shelf, START + 400 * DAY, false);
        assert_int_equal(shelf->count, 20);
        thin_out(shelf, START + 400 * DAY, true);
        assert_int_equal(shelf->count, 0);
}

static void test_a_copy_from_the_future_makes_no_other_one_expire(void **state) {
        Shelf *shelf = *state;

        for (int hour = 0; hour < 20; hour++)
                add(shelf, START + hour * HOUR, COPY_SCHEDULE, shelf->db);
        shelf->copies[shelf->count] = shelf->copies[0];
        shelf->copies[shelf->count++].at = START + 400 * DAY;
        thin_out(shelf, START + 20 * HOUR, false);
        assert_int_equal(shelf->count, 21);
}

static void test_a_jump_of_the_clocks_costs_no_history(void **state) {
        const WallUsec jumped = START + 400 * DAY;
        Shelf *shelf = *state;

        for (int day = 0; day < 7; day++)
                add(shelf, START + day * DAY, COPY_SCHEDULE, shelf->db);
        for (int hour = 0; hour < 20; hour++)
                add(shelf, jumped + hour * HOUR, COPY_SCHEDULE, shelf->db);
        for (int day = 0; day < 7; day++)
                assert_true(has_between(shelf, START + day * DAY, START + day * DAY));
        for (int day = 1; day <= 8; day++)
                add(shelf, jumped + day * DAY, COPY_SCHEDULE, shelf->db);
        assert_false(has_between(shelf, START, jumped - 1));
}

static void test_a_schedule_slower_than_the_time_to_keep_does_not_fill_the_shelf(void **state) {
        Shelf *shelf = *state;

        for (int round = 0; round < 20; round++)
                add(shelf, START + round * 8 * DAY, COPY_SCHEDULE, shelf->db);
        assert_int_equal(shelf->count, 3);
}

static void test_a_schedule_pushes_out_neither_a_deploy_nor_data_that_was_set_aside(void **state) {
        Shelf *shelf = *state;

        add(shelf, START, COPY_DEPLOY, shelf->db);
        add(shelf, START + 1, COPY_SET_ASIDE, shelf->db);
        add(shelf, START + 2, COPY_REPLACED, shelf->db);
        for (WallUsec now = START + MINUTE; now < START + 30 * DAY; now += HOUR) {
                add(shelf, now, COPY_SCHEDULE, shelf->db);
                assert_int_equal(has_between(shelf, START, START), now <= START + 7 * DAY);
        }
        assert_true(has_between(shelf, START + 1, START + 1) && has_between(shelf, START + 2, START + 2));
}

static void test_copies_of_fewer_volumes_replace_none_of_more(void **state) {
        Shelf *shelf = *state;

        add(shelf, START, COPY_SCHEDULE, shelf->both);
        for (int day = 1; day < 30; day++)
                add(shelf, START + day * DAY, COPY_SCHEDULE, shelf->db);
        assert_true(has_between(shelf, START, START));
}

static void test_only_a_schedule_shortens_how_long_copies_are_kept(void **state) {
        Shelf *shelf = *state;

        for (int day = 0; day < 30; day++) {
                shelf->copies[shelf->count++] =
                        (CopyManifest){.id = "a", .at = START + day * DAY, .keep = 90 * DAY, .volumes = shelf->db};
        }
        add(shelf, START + 30 * DAY, COPY_REQUEST, shelf->db);
        assert_int_equal(shelf->count, 31);
        add(shelf, START + 31 * DAY, COPY_SCHEDULE, shelf->db);
        assert_int_equal(shelf->count, 8);
}

static void test_copies_of_an_empty_start_do_not_push_out_the_last_of_the_lost_data(void **state) {
        json_auto_t *next_generation = json_pack("{si}", "db", 2);
        Shelf *shelf = *state;

        add(shelf, START, COPY_SCHEDULE, shelf->db);
        for (WallUsec now = START + MINUTE; now < START + 9 * DAY; now += 10 * MINUTE) {
                add(shelf, now, COPY_SCHEDULE, next_generation);
                assert_int_equal(has_between(shelf, START, START), now <= START + 7 * DAY);
        }
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        const struct CMUnitTest tests[] = {
                TEST(test_a_schedule_keeps_each_hour_of_a_day_and_each_day_of_a_week),
                TEST(test_nothing_expires_while_no_new_copy_comes),
                TEST(test_a_copy_from_the_future_makes_no_other_one_expire),
                TEST(test_a_jump_of_the_clocks_costs_no_history),
                TEST(test_a_schedule_slower_than_the_time_to_keep_does_not_fill_the_shelf),
                TEST(test_a_schedule_pushes_out_neither_a_deploy_nor_data_that_was_set_aside),
                TEST(test_only_a_schedule_shortens_how_long_copies_are_kept),
                TEST(test_copies_of_an_empty_start_do_not_push_out_the_last_of_the_lost_data),
                TEST(test_copies_of_fewer_volumes_replace_none_of_more),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
