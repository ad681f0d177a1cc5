#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/replica/cluster-time.h"

#define SECOND ((Usec)USEC_PER_SEC)
#define DAY (86400 * SECOND)
#define NOON ((WallUsec)1767225600 * 1000000)

static void test_a_new_leader_goes_on_whatever_its_wall_clock_says(void **state) {
        static const WallUsec jumps[] = {90, -90, 31536000, -31536000};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(jumps); i++) {
                ClusterTime time = {.base = NOON, .since = 5 * SECOND, .known = true};

                assert_false(cluster_time_lead(&time, 15 * SECOND, NOON + jumps[i] * (WallUsec)SECOND));
                assert_true(cluster_time_at(&time, 15 * SECOND) == NOON + 10 * (WallUsec)SECOND);
        }
}

static void test_the_wall_clock_counts_when_the_whole_cluster_was_down(void **state) {
        ClusterTime time = {.base = NOON, .since = 5 * SECOND};

        (void)state;
        assert_true(cluster_time_lead(&time, 6 * SECOND, NOON + (WallUsec)DAY));
        assert_true(cluster_time_at(&time, 7 * SECOND) == NOON + (WallUsec)DAY + (WallUsec)SECOND);
        assert_false(cluster_time_lead(&time, 8 * SECOND, NOON + 2 * (WallUsec)DAY));
}

static void test_a_wall_clock_behind_the_log_does_not_count(void **state) {
        ClusterTime time = {.base = NOON, .since = 5 * SECOND};

        (void)state;
        assert_true(cluster_time_lead(&time, 6 * SECOND, NOON - (WallUsec)DAY));
        assert_true(cluster_time_at(&time, 6 * SECOND) == NOON + (WallUsec)SECOND);
}

static void test_an_entry_that_was_long_on_its_way_does_not_set_the_time_back(void **state) {
        ClusterTime time = {.base = NOON, .since = 0, .known = true};

        (void)state;
        cluster_time_hear(&time, 60 * SECOND, NOON + 10 * (WallUsec)SECOND);
        assert_true(cluster_time_at(&time, 60 * SECOND) >= NOON + 59 * (WallUsec)SECOND);
}

/* One second in a day: after a year the follower would be six minutes ahead. */
static void test_a_follower_with_a_fast_clock_stays_with_the_leader(void **state) {
        ClusterTime time = {.base = NOON, .since = 0, .known = true};
        WallUsec leader = NOON;
        Usec now = 0;

        (void)state;
        for (int day = 0; day < 365; day++) {
                leader += (WallUsec)DAY;
                now += DAY + SECOND;
                cluster_time_hear(&time, now, leader);
                assert_true(cluster_time_at(&time, now) - leader <= (WallUsec)SECOND);
        }
}

/* The member kept running while the leader restarted, or it has restarted itself with an entry of a leader whose clock was ahead. */
static void test_a_member_that_is_ahead_goes_back_to_the_leaders_time(void **state) {
        (void)state;
        for (int known = 0; known <= 1; known++) {
                ClusterTime time = {.base = NOON + (WallUsec)DAY, .known = known};

                cluster_time_hear_member(&time, 0, NOON);
                cluster_time_hear_member(&time, 0, NOON + (WallUsec)DAY);
                cluster_time_hear(&time, 0, NOON - 60 * (WallUsec)SECOND);
                assert_true(cluster_time_at(&time, 0) == NOON);
                cluster_time_hear(&time, 0, NOON - 30 * (WallUsec)SECOND);
                assert_true(cluster_time_at(&time, 0) == NOON);
        }
}

static void test_a_member_that_differs_from_the_leader_moves_nobodys_time(void **state) {
        (void)state;
        for (WallUsec days = -1; days <= 1; days++) {
                ClusterTime time = {.base = NOON, .known = true};

                cluster_time_hear_member(&time, 0, NOON + days * (WallUsec)DAY);
                assert_true(cluster_time_at(&time, 0) == NOON);
                cluster_time_hear(&time, SECOND, NOON + (WallUsec)SECOND);
                assert_true(cluster_time_at(&time, SECOND) == NOON + (WallUsec)SECOND);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_new_leader_goes_on_whatever_its_wall_clock_says),
                cmocka_unit_test(test_the_wall_clock_counts_when_the_whole_cluster_was_down),
                cmocka_unit_test(test_a_wall_clock_behind_the_log_does_not_count),
                cmocka_unit_test(test_an_entry_that_was_long_on_its_way_does_not_set_the_time_back),
                cmocka_unit_test(test_a_follower_with_a_fast_clock_stays_with_the_leader),
                cmocka_unit_test(test_a_member_that_is_ahead_goes_back_to_the_leaders_time),
                cmocka_unit_test(test_a_member_that_differs_from_the_leader_moves_nobodys_time),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
