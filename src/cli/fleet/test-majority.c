/* Which losses end the majority, and what is advised then. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "cli/fleet/majority.h"

/* Each word of `cluster` is "ROLE" or "ROLE:STATE". The machines are called 1, 2, …, and `lost` has those digits. */
static Majority without(const char *cluster, const char *lost) {
        json_auto_t *machines = json_array(), *ids = json_array();
        Slice rest = slice_from(cluster), word, role;

        while (slice_split(&rest, ' ', &word)) {
                assert_true(slice_split(&word, ':', &role));
                (void)json_array_append_new(machines,
                                            json_pack("{s:o, s:s%, s:s%}", "id",
                                                      json_sprintf("%zu", json_array_size(machines) + 1), "role",
                                                      role.data, role.length, "state", word.data ?: "", word.length));
        }
        for (; *lost; lost++)
                (void)json_array_append_new(ids, json_stringn(lost, 1));
        return majority_without(machines, ids);
}

static void test_only_voters_that_answer_count(void **state) {
        static const struct {
                const char *cluster, *lost;
                bool is_missed;
        } cases[] = {
                {"leader", "1", false}, /* no machine is left that could miss it */
                {"leader worker", "1", true},
                {"leader worker", "2", false},
                {"leader copy", "1", true},
                {"leader copy", "2", false},
                {"leader voter", "2", true},
                {"leader voter voter", "1", false},
                {"leader voter voter", "23", true},
                {"leader voter voter worker copy", "145", false},
                {"leader voter voter:down", "2", true},
                {"leader voter voter:down", "3", false},
                {"leader voter voter:no-store", "2", true},
                {"leader voter voter:no-fleet", "2", false},
                {"leader voter voter:cordoned", "2", false},
                {"leader voter voter voter voter", "12", false},
                {"leader voter voter voter voter:down", "12", true},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const Majority majority = without(cases[i].cluster, cases[i].lost);

                if (majority_is_missed(&majority) != cases[i].is_missed)
                        fail_msg("%s without %s", cases[i].cluster, cases[i].lost);
        }
}

static bool says(const char *cluster, const char *words) {
        const Majority majority = without(cluster, "1");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        majority_describe(&majority, &text);
        majority_advise(&majority, &text);
        return strstr(text_of(&text), words);
}

static void test_the_advice_counts_the_missing_members(void **state) {
        (void)state;
        assert_true(says("leader copy", "its only voter"));
        assert_true(says("leader copy", "With a third machine"));
        assert_true(says("leader voter worker", "With a third machine"));
        assert_true(says("leader worker worker", "With two more machines"));
        assert_true(
                says("leader voter voter:down", "1 of its 3 voters would be left, and it needs 2 (1 is down already)"));
        assert_false(says("leader voter voter:down", "With"));
        assert_false(says("leader voter voter", "majority"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_voters_that_answer_count),
                cmocka_unit_test(test_the_advice_counts_the_missing_members),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
