/* Whose turn it is among the commands that wait for an application's lock. The simulation of deploys has the races. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/model/queue.h"
#include "base/json.h"

static json_t *record(const char *name, int index, const char *value) {
        return json_pack("{s:s, s:i, s:s}", "name", name, "index", index, "value", value);
}

static QueueWaiter waiter_at(const char *user, uint64_t place) {
        return (QueueWaiter){.application = "shop", .user = user, .place = place};
}

static void test_a_renewed_ticket_keeps_its_place(void **state) {
        json_auto_t *records = json_pack("[ooo]", record("shop@a", 90, "key:ci 10"), record("shop@b", 20, "key:ci 0"),
                                         record("shop@c", 31, "root@m1 30"));
        QueueWaiter first = waiter_at("key:ci", 10), last = waiter_at("root@m1", 30), new = waiter_at("root@m2", 0);

        (void)state;
        assert_int_equal(queue_look(&first, records, 0).ahead, 0);
        assert_int_equal(queue_look(&last, records, 0).ahead, 2);
        assert_int_equal(queue_look(&new, records, 0).ahead, 3);
}

static void test_other_applications_do_not_count(void **state) {
        json_auto_t *records = json_pack("[ooo]", record("shop2@a", 5, "key:ci 4"), record("shop2", 6, "key:ci 1"),
                                         record("@writers", 7, "key:ci 1"));
        QueueWaiter waiter = waiter_at("root@m1", 0);
        const QueueView view = queue_look(&waiter, records, 0);

        (void)state;
        assert_true(queue_is_turn(&view));
}

static void test_a_ticket_that_has_run_out_gives_no_place(void **state) {
        json_auto_t *records = json_pack("[o]", record("shop@b", 21, "key:ci 20"));
        QueueWaiter waiter = waiter_at("root@m1", 10);
        const QueueView view = queue_look(&waiter, records, 0);

        (void)state;
        assert_false(view.has_ticket);
        assert_int_equal(view.ahead, 1);
}

static void test_only_others_pass_a_stalled_command_and_those_behind_it(void **state) {
        json_auto_t *records = json_pack("[ooo]", record("shop@a", 11, "key:ci 10"), record("shop@b", 21, "key:ci 20"),
                                         record("shop@c", 31, "root@m1 30"));
        QueueWaiter same = waiter_at("key:ci", 20), other = waiter_at("root@m1", 30);

        (void)state;
        assert_int_equal(queue_look(&same, records, 1).ahead, 1);
        assert_int_equal(queue_look(&other, records, 1).ahead, 2);
        assert_int_equal(queue_look(&other, records, QUEUE_PATIENCE).ahead, 2);
        assert_int_equal(queue_look(&same, records, 1 + QUEUE_PATIENCE).ahead, 1);
        assert_int_equal(queue_look(&other, records, 1 + QUEUE_PATIENCE).ahead, 0);
}

static void test_nobody_is_passed_over_while_the_lock_is_held(void **state) {
        json_auto_t *records = json_pack("[ooo]", record("shop", 5, "root@m3 1f"), record("shop@a", 11, "key:ci 10"),
                                         record("shop@c", 31, "root@m1 30"));
        QueueWaiter waiter = waiter_at("root@m1", 30);

        (void)state;
        assert_true(slice_equals(queue_look(&waiter, records, 1).holder, slice_from("root@m3")));
        assert_int_equal(queue_look(&waiter, records, 9 * QUEUE_PATIENCE).ahead, 1);
        assert_int_equal(json_array_remove(records, 0), 0);
        assert_int_equal(queue_look(&waiter, records, 9 * QUEUE_PATIENCE).ahead, 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_renewed_ticket_keeps_its_place),
                cmocka_unit_test(test_other_applications_do_not_count),
                cmocka_unit_test(test_a_ticket_that_has_run_out_gives_no_place),
                cmocka_unit_test(test_only_others_pass_a_stalled_command_and_those_behind_it),
                cmocka_unit_test(test_nobody_is_passed_over_while_the_lock_is_held),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
