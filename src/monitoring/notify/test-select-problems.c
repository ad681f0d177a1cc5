/* Which problems of the report count, and what is unknown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "monitoring/notify/fields.h"
#include "monitoring/notify/select-problems.h"
#include "monitoring/status/model/problem.h"

/* The text has apostrophes for quotation marks. */
static json_t *parse(const char *text) {
        _cleanup_free_ char *copy = strdup(text);

        for (char *c = copy; c && *c; c++)
                if (*c == '\'')
                        *c = '"';
        return json_loads(copy, 0, NULL);
}

static json_t *look(const char *facts_text, bool is_current) {
        json_auto_t *facts = parse(facts_text);
        json_auto_t *report = parse(
                "{'machines':[{'name':'m1','id':'1','state':'up'},{'name':'m2','id':'2','state':'down'}],"
                "'problems':[{'kind':'machine-down','subject':'m2'},{'kind':'daemon','subject':'fleet'},{'kind':'no-"
                "margin'},"
                "{'kind':'failed','subject':'a'},{'kind':'waiting','subject':'b'},{'kind':'backup','subject':'m1'}]}");

        assert_non_null(facts);
        assert_int_equal(json_object_set(report, "unitsCurrent", json_boolean(is_current)), 0);
        return notify_select_cluster_problems(facts, report, "m1");
}

static void test_reboot_explains_only_its_own_problems(void **state) {
        json_auto_t *selection = look("{'fleet':{'machines':[{'id':'2','rebooting':true}]}}", true);
        _cleanup_buffer_ Buffer found = BUFFER_INIT;
        const char *key;
        json_t *problem;

        (void)state;
        json_object_foreach (json_object_get(selection, "problems"), key, problem)
                (void)buffer_printf(&found, "%s=%d ", key, json_flag(problem, "planned"));
        assert_string_equal(text_of(&found), "machine/2=1 machine/1=0 unit/a=0 unit/b=1 backup/=0 ");
}

static void test_each_part_of_offsite_is_a_problem_of_its_own(void **state) {
        json_auto_t *facts = json_pack("{s:{s:s}}", "offsiteMark", "state", "unreadable");
        json_auto_t *report = json_pack("{s:b, s:[{s:s, s:s}, {s:s, s:s}]}", "unitsCurrent", true, "problems", "kind",
                                        "offsite", "part", "prune", "kind", "offsite", "subject", "m1");
        json_auto_t *selection = notify_select_cluster_problems(facts, report, "m1");

        (void)state;
        assert_non_null(json_object_get(json_object_get(selection, "problems"), "offsite/prune"));
        assert_non_null(json_object_get(json_object_get(selection, "problems"), "offsite/"));
        assert_false(notify_selection_knows(selection, "offsite/check"));
}

static void test_a_consequence_hides_no_problem_with_another_cause(void **state) {
        json_auto_t *report = parse("{'unitsCurrent':true,'machines':[{'name':'m3','id':'3'}],'problems':["
                                    "{'kind':'ill','subject':'m3'},{'kind':'no-margin','cause':'m3'},"
                                    "{'kind':'daemon','subject':'m3','cause':'m3'},"
                                    "{'kind':'entrance','subject':'m3','cause':'m3'},"
                                    "{'kind':'entrance','text':'own','needsPerson':true},"
                                    "{'kind':'firewall','visitorsAffected':true}]}");
        json_auto_t *selection = notify_select_cluster_problems(NULL, report, "m1");
        const json_t *problems = json_object_get(selection, "problems");
        const json_t *entrance = json_object_get(problems, "entrance/");

        (void)state;
        assert_int_equal(json_array_size(json_object_get(json_object_get(problems, "ill/3"), "consequences")), 3);
        assert_string_equal(json_text(json_object_get(problems, "machine/3"), "cause"), "ill/3");
        assert_null(json_object_get(entrance, "cause"));
        assert_string_equal(json_text(entrance, "text"), "own");
        assert_int_equal(impact_read(entrance), IMPACT_BOTH);
}

static void test_an_illness_is_not_over_when_its_machine_goes_down(void **state) {
        json_auto_t *selection = look("{}", true);

        (void)state;
        assert_true(notify_selection_knows(selection, "ill/1"));
        assert_false(notify_selection_knows(selection, "ill/2"));
}

static void test_a_service_keeps_its_subject_and_gets_its_name(void **state) {
        json_auto_t *facts = parse("{'services':['shop/web']}");
        json_auto_t *report =
                parse("{'unitsCurrent':true,'problems':[{'kind':'failed','subject':'shop-web@1.service'}]}");
        json_auto_t *selection = notify_select_cluster_problems(facts, report, "m1");
        const json_t *problem = json_object_get(json_object_get(selection, "problems"), "unit/shop-web@1.service");

        (void)state;
        assert_string_equal(json_text(problem, "subject"), "shop-web@1.service");
        assert_string_equal(json_text(problem, "service"), "web of shop");
}

static void test_hidden_facts_are_unknown(void **state) {
        json_auto_t *selection = look("{'volumes':{'volumes':[{'name':'away'},{'name':'here','present':true}]},"
                                      "'entrance':{'certificates':{'due':{'order':'due'},'good':{}}}}",
                                      true);
        json_auto_t *bare = look("{}", true);

        (void)state;
        assert_true(notify_selection_knows(selection, "disk/1") && !notify_selection_knows(selection, "disk/2"));
        assert_true(notify_selection_knows(selection, "copy/here") && !notify_selection_knows(selection, "copy/away"));
        assert_true(notify_selection_knows(selection, "certificate/good") &&
                    !notify_selection_knows(selection, "certificate/due"));
        assert_false(notify_selection_knows(bare, "copy/here") || notify_selection_knows(bare, "certificate/good"));
        assert_false(notify_selection_knows(selection, "later-topic/a"));
}

static void test_networks_are_told_by_the_name_of_their_machine(void **state) {
        json_auto_t *facts = parse("{'entrance':{},'network':{}}");
        json_auto_t *report =
                parse("{'unitsCurrent':true,'machines':[{'name':'m1','id':'1'},{'name':'m2','id':'2','state':'down'}],"
                      "'problems':[{'kind':'links','subject':'1'},{'kind':'tunnel','subject':'1'},{'kind':'network'},"
                      "{'kind':'entrance','subject':'m1'},{'kind':'memory','subject':'m1'}]}");
        json_auto_t *selection = notify_select_cluster_problems(facts, report, "m1");
        _cleanup_buffer_ Buffer found = BUFFER_INIT;
        const char *key;
        json_t *problem;

        (void)state;
        json_object_foreach (json_object_get(selection, "problems"), key, problem)
                (void)buffer_printf(&found, "%s=%s;", key, json_text(problem, "subject"));
        assert_string_equal(text_of(&found), "network/1=m1;network/=all machines;entrance/=;memory/1=m1;");
        assert_true(notify_selection_knows(selection, "network/1") && notify_selection_knows(selection, "entrance/"));
        assert_false(notify_selection_knows(selection, "network/2") || notify_selection_knows(selection, "memory/2"));
}

static void test_old_facts_begin_and_end_nothing(void **state) {
        json_auto_t *selection = look("{}", false);

        (void)state;
        assert_int_equal(json_object_size(json_object_get(selection, "problems")), 1);
        assert_false(notify_selection_knows(selection, "unit/c") || notify_selection_knows(selection, "machine/3"));
}

/* The name of the topic under which a problem of this kind is reported, or "". */
static const char *topic_for(const char *kind) {
        json_auto_t *report =
                json_pack("{s:b, s:[{s:s, s:s}]}", "unitsCurrent", true, "problems", "kind", kind, "subject", "shop");
        json_auto_t *selection = notify_select_cluster_problems(NULL, report, "m1");
        const char *key = json_object_iter_key(json_object_iter(json_object_get(selection, "problems")));

        return key ? notify_topic_of(key)->name : "";
}

static void test_each_kind_is_told_unless_its_row_says_why_not(void **state) {
        static const char *const lasting[] = {"writer", "transfer", "unfinished", "quota", "deploy-keys", "held"};

        (void)state;
        for (ProblemKind kind = 0; kind < PROBLEM_KIND_COUNT; kind++) {
                const ProblemInfo *info = problem_info(kind);

                assert_string_equal(topic_for(info->name), info->why_silent ? "" : info->topic ?: "other");
        }
        for (size_t i = 0; i < ARRAY_SIZE(lasting); i++)
                assert_string_not_equal(topic_for(lasting[i]), "");
        assert_string_equal(topic_for("not-in-the-table"), "other");
}

static void test_no_problem_ends_while_its_fact_is_unreadable(void **state) {
        json_auto_t *report = parse("{'unitsCurrent':true}");

        (void)state;
        for (Fact lost = 0; lost < FACT_USAGE; lost++) {
                json_auto_t *facts = parse("{'entrance':{'certificates':{}}}"), *selection = NULL;

                for (Fact one = 0; one < FACT_COUNT; one++)
                        assert_int_equal(fact_mark(facts, one, one == lost ? FACT_UNREADABLE : FACT_KNOWN, NULL, NULL),
                                         0);
                selection = notify_select_cluster_problems(facts, report, "m1");
                assert_true(notify_selection_knows(selection, "unit/a"));
                for (ProblemKind kind = 0; kind < PROBLEM_KIND_COUNT; kind++) {
                        _cleanup_free_ char *key = str_printf("%s/a", topic_for(problem_info(kind)->name));

                        assert_false(problem_info(kind)->rests_on & FACT_BIT(lost) &&
                                     notify_selection_knows(selection, key));
                }
        }
}

static void test_a_writer_is_not_gone_because_its_machine_is_silent(void **state) {
        json_auto_t *selection = look(
                "{'volumes':{'volumes':[{'name':'a','machine':'1','present':true},{'name':'b','machine':'2'},"
                "{'name':'c','machine':'3','present':true},{'name':'d','machine':'4','present':true}]},"
                "'sharing':[],'writers':{'1':{},'4':{'problem':'no engine'}},'writersMark':{'failures':{'3':'no'}}}",
                true);

        (void)state;
        assert_true(notify_selection_knows(selection, "writer/a"));
        assert_false(notify_selection_knows(selection, "writer/b") || notify_selection_knows(selection, "writer/c") ||
                     notify_selection_knows(selection, "writer/d"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_kind_is_told_unless_its_row_says_why_not),
                cmocka_unit_test(test_no_problem_ends_while_its_fact_is_unreadable),
                cmocka_unit_test(test_a_writer_is_not_gone_because_its_machine_is_silent),
                cmocka_unit_test(test_reboot_explains_only_its_own_problems),
                cmocka_unit_test(test_each_part_of_offsite_is_a_problem_of_its_own),
                cmocka_unit_test(test_a_consequence_hides_no_problem_with_another_cause),
                cmocka_unit_test(test_an_illness_is_not_over_when_its_machine_goes_down),
                cmocka_unit_test(test_a_service_keeps_its_subject_and_gets_its_name),
                cmocka_unit_test(test_hidden_facts_are_unknown),
                cmocka_unit_test(test_networks_are_told_by_the_name_of_their_machine),
                cmocka_unit_test(test_old_facts_begin_and_end_nothing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
