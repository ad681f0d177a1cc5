#include "containers/image/layer-turn.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdio.h>

static bool give_up(void *userdata) {
        (void)userdata;
        return true;
}

static bool has_come(LayerTurn *turn) {
        return layer_turn_wait(turn, give_up, NULL) == 0;
}

static void test_turns_beyond_the_limit_come_in_their_order(void **state) {
        LayerTurn turns[LAYER_TURNS_MAX + 2];
        char keys[ARRAY_SIZE(turns)][8];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(turns); i++) {
                (void)snprintf(keys[i], sizeof(keys[i]), "%zu", i);
                assert_int_equal(layer_turn_ask(&turns[i], keys[i]), i < LAYER_TURNS_MAX);
        }
        layer_turn_end(&turns[3]);
        assert_true(has_come(&turns[LAYER_TURNS_MAX]));
        assert_false(has_come(&turns[LAYER_TURNS_MAX + 1]));
        for (size_t i = 0; i < ARRAY_SIZE(turns); i++)
                layer_turn_end(&turns[i]);
}

static void test_one_key_has_one_turn_at_a_time_and_takes_one_place(void **state) {
        LayerTurn same[LAYER_TURNS_MAX + 1], other;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(same); i++)
                assert_int_equal(layer_turn_ask(&same[i], "same"), i == 0);
        assert_true(layer_turn_ask(&other, "other"));
        layer_turn_end(&same[1]); /* gives up while it waits */
        assert_false(has_come(&same[2]));
        layer_turn_end(&same[0]);
        assert_true(has_come(&same[2]));
        assert_false(has_come(&same[3]));
        for (size_t i = 0; i < ARRAY_SIZE(same); i++)
                layer_turn_end(&same[i]);
        layer_turn_end(&other);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_turns_beyond_the_limit_come_in_their_order),
                cmocka_unit_test(test_one_key_has_one_turn_at_a_time_and_takes_one_place),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
