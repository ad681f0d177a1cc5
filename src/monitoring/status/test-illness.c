/* What the report says of ill machines and their consequences, and whom each problem concerns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "base/text.h"
#include "monitoring/status/model/problem.h"
#include "monitoring/status/report.h"

#define M1 "c4a86e72333333333333333333333333"
#define M2 "7be3d015222222222222222222222222"
#define M3 "2c1f9a40111111111111111111111111"
#define COPY_ON_M2 "'copies':[{'id':'c','machine':'" M2 "','present':true,'ageSec':40}]"

static const char *const ids[] = {M1, M2, M3};

/* Merges JSON into the object. The text has apostrophes for quotation marks. */
static void merge(json_t *object, const char *text) {
        _cleanup_free_ char *copy = strdup(text);
        json_auto_t *members = NULL;

        for (char *c = copy; c && *c; c++)
                if (*c == '\'')
                        *c = '"';
        members = json_loads(copy, 0, NULL);
        assert_int_equal(json_object_update_recursive(object, members), 0);
}

static json_t *machine_in(const json_t *object, const char *part, size_t i) {
        return json_array_get(json_object_get(part ? json_object_get(object, part) : object, "machines"), i);
}

/* Three voters that are well. */
static json_t *make_facts(void) {
        json_t *facts = json_object();

        merge(facts, "{'now':1800000000,'cluster':{'certificates':true,'majority':true,'machines':[{},{},{}]},"
                     "'fleet':{'current':true,'machine':'" M1 "','machines':[{},{},{}]}}");
        for (size_t i = 0; i < ARRAY_SIZE(ids); i++) {
                _cleanup_free_ char *member = str_printf(
                        "{'name':'m%zu','id':'%s','address':'10.0.0.%zu','role':'voter','answers':true,'votes':true}",
                        i + 1, ids[i], i + 1);
                _cleanup_free_ char *registration = str_printf("{'id':'%s','present':true,'state':'active'}", ids[i]);

                merge(machine_in(facts, "cluster", i), member);
                merge(machine_in(facts, "fleet", i), registration);
        }
        return facts;
}

static void set_illness(json_t *facts, size_t i, const char *members) {
        _cleanup_free_ char *text = str_printf("{'illness':{'moves':true,'refuge':true,%s}}", members);

        merge(machine_in(facts, "fleet", i), text);
}

static void set_database(json_t *facts, const char *illness, const char *fate, const char *volume_members) {
        _cleanup_free_ char *members = str_printf(
                "'ill':['%s'],'work':[{'unit':'shop-db@1.service','application':'shop','volume':'rows','fate':'%s'}]",
                illness, fate);
        _cleanup_free_ char *volumes =
                str_printf("{'volumes':{'volumes':[{'name':'rows','machine':'" M3 "','present':true,'group':['rows'],"
                           "'users':['shop-db@1.service'],'copyState':'fresh',%s}]}}",
                           volume_members);

        set_illness(facts, 2, members);
        merge(facts, volumes);
}

/* `wanted` has each problem's kind, ">" before a consequence, and "V" and "P" for visitors and a person. */
static json_t *expect(const json_t *facts, const char *wanted) {
        json_t *report = report_make(facts), *problem;
        _cleanup_buffer_ Buffer found = BUFFER_INIT;
        size_t i;

        assert_non_null(report);
        json_array_foreach (json_object_get(report, "problems"), i, problem)
                (void)buffer_printf(&found, "%s%s%s(%s%s)", i ? " " : "", *json_text(problem, "cause") ? ">" : "",
                                    json_text(problem, "kind"), json_flag(problem, "visitorsAffected") ? "V" : "",
                                    json_flag(problem, "needsPerson") ? "P" : "");
        assert_string_equal(text_of(&found), wanted);
        return report;
}

static void expect_only(const json_t *facts, const char *wanted) {
        json_decref(expect(facts, wanted));
}

static const char *said(const json_t *report, size_t i, const char *member) {
        return json_text(json_array_get(json_object_get(report, "problems"), i), member);
}

static void expect_words(const char *text, const char *words) {
        if (!strstr(text, words))
                fail_msg("\"%s\" lacks \"%s\"", text, words);
}

static void test_the_cause_comes_first_and_its_consequences_next(void **state) {
        json_auto_t *facts = make_facts(), *report = NULL;

        (void)state;
        set_illness(facts, 2,
                    "'ill':['disk-failed','stalling'],'path':'/var','detail':'Input/output error','work':["
                    "{'unit':'shop-web@2.service','application':'shop','volume':'','fate':'moves'}]");
        merge(machine_in(facts, "cluster", 2), "{'answers':false}");
        merge(machine_in(facts, "fleet", 2), "{'diskFull':'it is full'}");
        merge(facts, "{'fleet':{'troubles':[{'unit':'a.service','condition':'failed','machine':'" M1 "'},"
                     "{'unit':'shop-web@2.service','application':'shop','condition':'ended','machine':'" M3 "'}]}}");
        report = expect(facts, "ill(VP) >disk-full(P) >daemon(P) >no-margin(P) >ended(VP) failed(P)");
        assert_string_equal(said(report, 0, "text"), "The disk of m3 has failed: Input/output error (/var). It also "
                                                     "keeps stalling. Faering moves web 2 of shop to another machine.");
        assert_string_equal(said(report, 0, "title"), "The disk of m3 has failed");
        assert_string_equal(said(report, 1, "cause"), "m3");
        assert_string_equal(said(report, 1, "next"), "");
        assert_string_equal(said(report, 4, "next"), "");
        assert_string_equal(json_text(machine_in(report, NULL, 2), "state"), "no-store");
}

static void test_data_that_waits_gets_the_command_that_works(void **state) {
        static const char *const cases[][3] = {
                {"unguarded", COPY_ON_M2, "\"faering volume move rows m2\""},
                {"stays", "'harm':'unwritable'", "\"faering volume move rows m1\""},
                {"wandered", "'copies':[]", "\"faering volume move rows m1\""},
                {"no-refuge", "'copies':[]", "Once m1 can run its units, \"faering volume move rows m1\""},
                {"unguarded", "'harm':'unreadable'," COPY_ON_M2, "\"faering volume recover rows\" starts now from"},
                {"unguarded", "'harm':'unreadable','copies':[{'machine':'" M2 "'}]", "Bring back m2"},
                {"unguarded", "'harm':'unreadable'", "has no copy on another machine"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *facts = make_facts(), *report = NULL;

                set_database(facts, "disk-failed", cases[i][0], cases[i][1]);
                report = expect(facts, "ill(VP)");
                expect_words(said(report, 0, "text"), "db of shop");
                expect_words(said(report, 0, "next"), cases[i][2]);
        }
}

static void test_data_is_not_sent_to_a_machine_that_is_unwell(void **state) {
        json_auto_t *facts = make_facts(), *report = NULL, *later = NULL;

        (void)state;
        set_database(facts, "disk-full", "unguarded", COPY_ON_M2);
        set_illness(facts, 1, "'ill':['stalling']");
        report = expect(facts, "ill() ill(VP)");
        expect_words(said(report, 1, "next"), "move rows m1");
        merge(machine_in(facts, "fleet", 0), "{'state':'cordoned'}");
        later = expect(facts, "ill() ill(VP)");
        expect_words(said(later, 1, "next"), "no well machine");
}

static void test_nobody_is_told_to_start_a_home_that_runs(void **state) {
        json_auto_t *facts = make_facts(), *counting = NULL, *held = NULL;

        (void)state;
        set_database(facts, "disk-failed", "recovers",
                     "'harm':'unreadable','recovery':{'state':'waiting','inSec':20}," COPY_ON_M2);
        counting = expect(facts, "ill(VP)");
        expect_words(said(counting, 0, "text"), "recovers from its copy within 20 s");
        set_database(facts, "disk-failed", "recovers",
                     "'harm':'unreadable','copyProblem':'x','recovery':{'state':'held','why':'y'}," COPY_ON_M2);
        held = expect(facts, "ill(VP) >recovery(VP) >copy(P)");
        assert_string_equal(said(held, 1, "next"),
                            "It goes on if that is settled. Otherwise run \"faering volume recover rows\".");
        assert_string_equal(said(held, 2, "next"), "");
}

static void test_data_that_has_left_lacks_its_first_copy_for_the_same_cause(void **state) {
        static const char *const cases[][2] = {{"20270105T121645Z-d536f1", "ill(P) >recovery(P)"},
                                               {"20270105T121722Z-51585a", "ill(P) recovery(P)"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *facts = make_facts();
                _cleanup_free_ char *volumes = str_printf(
                        "{'volumes':{'volumes':[{'name':'rows','machine':'" M1 "','present':true,'group':['rows'],"
                        "'users':['shop-db@1.service'],'copyState':'fresh','copy':{'id':'%s'}," COPY_ON_M2 ","
                        "'recovery':{'state':'held','why':'y'},'transfers':[{'id':'20270105T121715Z-0000b7',"
                        "'kind':'move','step':'dropping','from':'" M3 "','to':'" M1 "','waitsForDisk':true}]}]}}",
                        cases[i][0]);

                set_illness(facts, 2, "'ill':['disk-read-only']");
                merge(facts, volumes);
                expect_only(facts, cases[i][1]);
        }
}

static void test_stalling_needs_a_person_only_for_what_stays(void **state) {
        json_auto_t *facts = make_facts(), *report = NULL;

        (void)state;
        set_database(facts, "stalling", "rests", "'copyProblem':'it has timed out'");
        report = expect(facts, "ill() >copy()");
        assert_string_equal(json_text(machine_in(report, NULL, 2), "state"), "ill");
        assert_non_null(json_object_get(machine_in(report, NULL, 2), "illness"));
        set_database(facts, "stalling", "moves", COPY_ON_M2);
        expect_only(facts, "ill(V)");
        set_database(facts, "stalling", "unguarded", COPY_ON_M2);
        expect_only(facts, "ill(VP)");
        set_database(facts, "stalling", "spare", COPY_ON_M2);
        merge(facts, "{'fleet':{'troubles':[{'unit':'a.service','condition':'failed','machine':'" M3 "'}]}}");
        expect_only(facts, "ill(P) >failed(P)");
}

static void test_an_illness_comes_before_the_lost_majority(void **state) {
        json_auto_t *facts = make_facts(), *report = NULL;

        (void)state;
        merge(facts, "{'cluster':{'majority':false,'notes':['Start these machines: m2, m3.']}}");
        for (size_t i = 1; i < 3; i++) {
                set_illness(facts, i, "'ill':['disk-read-only']");
                merge(machine_in(facts, "cluster", i), "{'answers':false,'fleetListens':true}");
        }
        report = expect(facts, "ill(P) >no-majority(P) >daemon(P) ill(P) >daemon(P)");
        expect_words(said(report, 0, "text"), "as last known");
        assert_null(strstr(said(report, 1, "text"), "Start"));
        merge(machine_in(facts, "cluster", 2), "{'fleetListens':false}"); /* its verdict is stale now */
        expect_only(facts, "ill(P) >daemon(P) no-majority(P)");
}

static void test_a_machine_that_recovers_gets_a_note(void **state) {
        json_auto_t *facts = make_facts(), *report = NULL;

        (void)state;
        set_illness(facts, 2, "'ill':[],'recovering':true");
        report = expect(facts, "");
        expect_words(json_item(json_object_get(report, "notes"), 0), "m3 has been ill. For five minutes");
        assert_string_equal(json_text(machine_in(report, NULL, 2), "state"), "up");
}

static void test_a_tunnel_that_fails_everywhere_is_no_illness(void **state) {
        json_auto_t *facts = make_facts(), *report = NULL;

        (void)state;
        merge(facts, "{'network':{'units':1,'namesMax':9,'blocksMax':9,'machines':[{'id':'" M3 "'},{'id':'" M1 "'}]},"
                     "'tunnels':{'" M1 "':{'silent':['" M3 "']},'" M3 "':{'silent':['" M1 "']}}}");
        set_illness(facts, 2, "'ill':['tunnel']");
        expect_only(facts, "ill(VP) >tunnel(VP)");
        set_illness(facts, 0, "'ill':['tunnel']");
        set_illness(facts, 1, "'ill':['tunnel']");
        report = expect(facts, "tunnel(VP)");
        assert_string_equal(json_text(machine_in(report, NULL, 2), "state"), "up");
}

static void test_an_illness_of_a_later_release_is_reported(void **state) {
        json_auto_t *facts = make_facts();

        (void)state;
        set_database(facts, "overheating", "melts", COPY_ON_M2);
        expect_only(facts, "ill(VP)");
}

static void test_a_machine_that_is_down_affects_visitors_only_by_its_data(void **state) {
        json_auto_t *facts = make_facts();

        (void)state;
        merge(machine_in(facts, "cluster", 2), "{'answers':false}");
        expect_only(facts, "machine-down(P) no-margin(P)");
        merge(facts, "{'volumes':{'volumes':[{'name':'rows','machine':'" M3 "','users':['shop-db@1.service'],"
                     "'recovery':{'state':'waiting'}," COPY_ON_M2 "}]},'fleet':{'troubles':["
                     "{'unit':'shop-db@1.service','application':'shop','condition':'waiting'},"
                     "{'unit':'shop-web@1.service','application':'shop','condition':'held',"
                     "'needs':['shop-db@.service']}]}}");
        expect_only(facts, "machine-down(VP) no-margin(P) home-away(V) waiting(V) held(V)");
        merge(json_array_get(json_object_get(json_object_get(facts, "volumes"), "volumes"), 0), "{'recovery':null}");
        expect_only(facts, "machine-down(VP) no-margin(P) home-away(VP) waiting(VP) held(V)");
}

static void test_visitors_miss_no_instance_that_has_a_stand_in(void **state) {
        json_auto_t *facts = make_facts();

        (void)state;
        merge(facts,
              "{'entrance':{'routes':[{'owner':'shop','backends':[{'unit':'shop-web@2.service'}]},"
              "{'owner':'blog.service','backends':[]}]},"
              "'fleet':{'roles':{'primary':{'holders':['shop-db@2.service']}},'troubles':["
              "{'unit':'shop-web@1.service','application':'shop','condition':'failed'},"
              "{'unit':'shop-db@1.service','application':'shop','condition':'unhealthy'},"
              "{'unit':'shop-cron@1.service','application':'shop','condition':'failed','trigger':'shop-cron@1.timer'},"
              "{'unit':'shop-cache@1.service','application':'shop','condition':'unplaced'},"
              "{'unit':'blog.service','condition':'ended'},{'unit':'own.service','condition':'ended'}]}}");
        expect_only(facts, "failed(P) unhealthy(P) failed(P) unplaced(VP) ended(VP) ended(P)");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_cause_comes_first_and_its_consequences_next),
                cmocka_unit_test(test_data_that_waits_gets_the_command_that_works),
                cmocka_unit_test(test_data_is_not_sent_to_a_machine_that_is_unwell),
                cmocka_unit_test(test_nobody_is_told_to_start_a_home_that_runs),
                cmocka_unit_test(test_data_that_has_left_lacks_its_first_copy_for_the_same_cause),
                cmocka_unit_test(test_stalling_needs_a_person_only_for_what_stays),
                cmocka_unit_test(test_an_illness_comes_before_the_lost_majority),
                cmocka_unit_test(test_a_machine_that_recovers_gets_a_note),
                cmocka_unit_test(test_a_tunnel_that_fails_everywhere_is_no_illness),
                cmocka_unit_test(test_an_illness_of_a_later_release_is_reported),
                cmocka_unit_test(test_a_machine_that_is_down_affects_visitors_only_by_its_data),
                cmocka_unit_test(test_visitors_miss_no_instance_that_has_a_stand_in),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
