/* Who may hold a copy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/util.h"
#include "fleet/copy/obstacle.h"

static void test_each_machine_gets_its_reason(void **state) {
        static const struct {
                const char *word;
                CopyCandidate machine;
        } cases[] = {
                {"", {0}},
                {"", {.is_home = true, .is_alone = true, .is_worker = true, .is_cordoned = true}},
                {"", {.naming = COPY_NAMES_IT, .is_home = true}},
                {"", {.naming = COPY_NAMES_IT, .is_worker = true, .is_cordoned = true}},
                {"not-named", {.naming = COPY_NAMES_OTHERS, .is_home = true, .is_alone = true}},
                {"home", {.is_home = true}},
                {"vote-only", {.naming = COPY_NAMES_IT, .only_votes = true}},
                {"worker", {.is_worker = true}},
                {"old-release", {.naming = COPY_NAMES_IT, .has_old_release = true}},
                {"cordoned", {.is_cordoned = true, .is_away = true}},
                {"away", {.naming = COPY_NAMES_IT, .is_away = true}},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const CopyObstacle obstacle = copy_find_obstacle(&cases[i].machine);

                assert_string_equal(copy_obstacle_word(obstacle), cases[i].word);
                assert_int_equal(copy_obstacle_from_word(cases[i].word), obstacle);
        }
}

/* The status relies on this when it disregards a cordon or an absence. */
static void test_an_obstacle_that_passes_hides_none_that_lasts(void **state) {
        (void)state;
        for (unsigned bits = 0; bits < 3 * 32; bits++) {
                CopyCandidate machine = {.naming = bits / 32,
                                         .is_home = bits & 1,
                                         .is_alone = bits & 2,
                                         .only_votes = bits & 4,
                                         .is_worker = bits & 8,
                                         .has_old_release = bits & 16};
                const CopyObstacle lasting = copy_find_obstacle(&machine);

                machine.is_cordoned = machine.is_away = true;
                assert_int_not_equal(copy_find_obstacle(&machine), COPY_OBSTACLE_NONE);
                assert_true(lasting == COPY_OBSTACLE_NONE || copy_find_obstacle(&machine) == lasting);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_machine_gets_its_reason),
                cmocka_unit_test(test_an_obstacle_that_passes_hides_none_that_lasts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
