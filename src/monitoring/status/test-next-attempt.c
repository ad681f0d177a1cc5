/* Which machines count as able to take the next copy, and what is said of facts that are missing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "monitoring/status/judge.h"

static json_t *machine(const char *name, const char *role, const char *state) {
        return json_pack("{s:s, s:s, s:s, s:s}", "id", name, "name", name, "role", role, "state", state);
}

/* These volumes are as version 0.4.0 reports them. */
static void test_who_takes_the_next_copy(void **state) {
        static const struct {
                const char *role, *state, *usage, *copy_to, *problem; /* of m2, beside the home m1 */
        } cases[] = {
                {"voter", "up", "{}", "null", ""},
                {"voter", "down", "{}", "null", ""},
                {"voter", "draining", "{}", "null", "m2 is cordoned."},
                {"worker", "up", "{}", "null", "m2 is a worker."},
                {"worker", "cordoned", "{}", "[\"m2\"]", ""},
                {"voter", "cordoned", "{}", "an earlier release", ""},
                {"voter", "up", "{\"copyRoom\":false}", "[\"m2\"]", "m2 has no room"},
                {"voter", "up", "{\"rsync\":false}", "[\"m1\",\"m2\"]", ""},
                {"voter", "up", "{}", "[]", "names no machine"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *problems = json_array();
                json_auto_t *facts = json_pack("{s:{s:o}}", "usage", "m2", json_loads(cases[i].usage, 0, NULL));
                json_auto_t *machines = json_pack("[o, o]", machine("m1", "leader", "up"),
                                                  machine("m2", cases[i].role, cases[i].state));
                json_auto_t *volume = json_pack("{s:s, s:s, s:o*}", "name", "db", "machine", "m1", "copyTo",
                                                json_loads(cases[i].copy_to, JSON_DECODE_ANY, NULL));
                Judge judge = {.facts = facts, .machines = machines, .problems = problems};

                judge_next_copy(&judge, volume, "volume db");
                assert_int_equal(json_array_size(problems), *cases[i].problem != '\0');
                assert_non_null(strstr(json_text(json_array_get(problems, 0), "text"), cases[i].problem));
        }
}

static void test_the_obstacles_that_fleet_reports_count(void **state) {
        static const struct {
                const char *role, *word;
                int days; /* until the next copy */
                const char *problem;
        } cases[] = {
                {"voter", "", 0, ""},
                {"voter", "away", 0, ""},
                {"voter", "old-release", 7, ": m2 runs an older release."},
                {"voter", "cordoned", 0, ": m2 is cordoned."},
                {"voter", "cordoned", 7, ""},
                {"voter", "of-a-later-release", 0, ": m2 takes no copies."},
                {"voter", "worker", 0, ""},
                {"worker", "", 0, ": m2 is a worker."},
                {"", "worker", 0, ": m2 is a worker."},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *problems = json_array(), *facts = json_object();
                json_auto_t *machines =
                        json_pack("[o, o]", machine("m1", "leader", "up"), machine("m2", cases[i].role, "up"));
                json_auto_t *volume = json_pack("{s:s, s:s, s:n, s:i, s:{s:s, s:s}}", "name", "db", "machine", "m1",
                                                "copyTo", "copyEverySec", cases[i].days * 86400, "copyObstacles", "m1",
                                                "home", "m2", cases[i].word);
                Judge judge = {.facts = facts, .machines = machines, .problems = problems};

                judge_next_copy(&judge, volume, "volume db");
                assert_int_equal(json_array_size(problems), *cases[i].problem != '\0');
                assert_non_null(strstr(json_text(json_array_get(problems, 0), "text"), cases[i].problem));
        }
}

static void test_a_machine_that_only_votes_takes_no_copy(void **state) {
        json_auto_t *problems = json_array(), *facts = json_object();
        json_auto_t *machines = json_pack("[o, o]", machine("m1", "leader", "up"), machine("m2", "voter", "up"));
        json_auto_t *volume = json_pack("{s:s, s:s, s:n}", "name", "db", "machine", "m1", "copyTo");
        Judge judge = {.facts = facts, .machines = machines, .problems = problems};

        (void)state;
        assert_int_equal(json_object_set_new(json_array_get(machines, 1), "voteOnly", json_true()), 0);
        judge_next_copy(&judge, volume, "volume db"); /* the home is alone, and keeps the copy itself */
        assert_int_equal(json_array_size(problems), 0);
        assert_int_equal(json_array_append_new(machines, machine("m3", "voter", "cordoned")), 0);
        judge_next_copy(&judge, volume, "volume db");
        assert_non_null(strstr(json_text(json_array_get(problems, 0), "text"), "m2 only votes, m3 is cordoned."));
}

static void test_copies_that_stay_beside_the_data_are_noted(void **state) {
        json_auto_t *problems = json_array(), *notes = json_array(), *facts = json_object();
        json_auto_t *machines = json_pack("[o]", machine("m1", "leader", "up"));
        json_auto_t *volume = json_pack("{s:s, s:s, s:[s]}", "name", "db", "machine", "m1", "copyTo", "m1");
        Judge judge = {.facts = facts, .machines = machines, .problems = problems, .notes = notes};

        (void)state;
        judge_next_copy(&judge, volume, "volume db");
        assert_int_equal(json_array_size(notes), 0);
        assert_int_equal(json_array_append_new(machines, machine("m2", "voter", "up")), 0);
        judge_next_copy(&judge, volume, "volume db");
        assert_non_null(strstr(json_item(notes, 0), "stay beside the data on m1"));
        assert_int_equal(json_array_append_new(json_object_get(volume, "copyTo"), json_string("m2")), 0);
        judge_next_copy(&judge, volume, "volume db");
        assert_int_equal(json_array_size(notes), 1);
        assert_int_equal(json_array_size(problems), 0);
}

static void test_not_knowing_is_a_problem_and_advice_is_quoted(void **state) {
        static const char *const cases[][2] = {
                {"{\"backup\":{},\"usage\":{\"m1\":{}}}", NULL},
                {"{\"backup\":{},\"usage\":{\"m1\":{\"backupUnknown\":\"it hangs\"}}}", "regular backup: it hangs"},
                {"{\"entrance\":{\"certificates\":{\"*.a.test\":{\"order\":\"failed\",\"problem\":\"no\"}}}}",
                 "renew '*.a.test'"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *problems = json_array(), *notes = json_array(), *facts = json_loads(cases[i][0], 0, NULL);
                json_auto_t *machines = json_pack("[o]", machine("m1", "leader", "up"));
                Judge judge = {.facts = facts, .machines = machines, .problems = problems, .notes = notes};
                _cleanup_free_ char *text = NULL;

                assert_non_null(facts);
                judge_entrance(&judge);
                judge_next_backup(&judge);
                text = json_dumps(problems, 0);
                assert_non_null(strstr(text, cases[i][1] ?: "[]"));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_who_takes_the_next_copy),
                                           cmocka_unit_test(test_the_obstacles_that_fleet_reports_count),
                                           cmocka_unit_test(test_a_machine_that_only_votes_takes_no_copy),
                                           cmocka_unit_test(test_copies_that_stay_beside_the_data_are_noted),
                                           cmocka_unit_test(test_not_knowing_is_a_problem_and_advice_is_quoted)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
