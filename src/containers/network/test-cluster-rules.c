#include "containers/network/cluster-rules.h"

#include <errno.h>

#include "containers/network/test-cluster.h"

#define TABLE " element ip faering-cluster-networks "

/* The commands that lead from the sample to a changed one. The caller frees them. */
static char *change_to(const char *changes) {
        _cleanup_(cluster_document_freep) ClusterDocument *sample = test_document("{}"),
                                                          *document = test_document(changes);
        _cleanup_cluster_rules_ ClusterRules before = {0}, rules = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(cluster_rules_make(sample, &before), 0);
        assert_int_equal(cluster_rules_make(document, &rules), 0);
        assert_int_equal(cluster_rules_format_change(&before, &rules, &text), 0);
        return buffer_steal_string(&text, NULL);
}

static void test_nothing_is_written_for_what_the_rules_do_not_show(void **state) {
        _cleanup_free_ char *text = change_to("{'port':9}");

        (void)state;
        assert_string_equal(text, "");
}

static void test_a_mirrors_port_is_open_only_to_its_peer(void **state) {
#define PEER(ports)                                                                                                    \
        "{'peers':[{'name':'m2','key':'" KEY_A "','address':'192.0.2.2','blocks':['10.210.2.0/24']" ports "}]}"
        _cleanup_free_ char *text = change_to(PEER(",'mirrorPorts':[2407]")), *without = change_to(PEER(""));
        ClusterDocument *document;

        (void)state;
        assert_non_null(strstr(text, "ip saddr 10.210.2.1 ip daddr 10.210.1.1 tcp dport 2407 accept\n"));
        assert_non_null(strstr(text, "ip daddr 10.210.1.1 tcp dport 2407 goto refuse\n"));
        assert_null(strstr(without, "dport"));
        assert_int_equal(test_parse(PEER(",'mirrorPorts':[22]"), &document, NULL), -EINVAL);
        assert_int_equal(test_parse(PEER(",'mirrorPorts':2407"), &document, NULL), -EINVAL);
}

static void test_an_instance_moves(void **state) {
        _cleanup_free_ char *text = change_to(
                "{'services':[{'address':'10.210.128.1','network':'shop','name':'db','instances':['10.210.1.2']}]}");

        (void)state;
        assert_string_equal(text, "delete" TABLE
                                  "instances {\n 10.210.128.1 . 0 : 10.210.2.2,\n 10.210.128.3 . 0 : 10.210.2.3,\n}\n"
                                  "delete" TABLE "services {\n 10.210.128.3 : goto one_of_1,\n}\n"
                                  "add" TABLE "instances {\n 10.210.128.1 . 0 : 10.210.1.2,\n}\n");
}

static void test_networks_keep_their_numbers(void **state) {
        _cleanup_free_ char *text = change_to(
                "{'members':[{'address':'10.210.1.3','networks':['blog'],'unit':'a','internal':true},"
                "{'address':'10.210.1.2','networks':['shop','Back'],'unit':'web.service'},"
                "{'address':'10.210.2.2','networks':['shop','shop']},{'address':'10.210.2.3','networks':['blog']}]}");

        (void)state;
        assert_string_equal(text, "add" TABLE "itself {\n 10.210.1.3 . 10.210.1.3,\n}\n"
                                  "add" TABLE "members {\n d9c4:1a4a . 10.210.1.3,\n d9c4:1a4a . 10.210.2.3,\n}\n"
                                  "add" TABLE "network_0 {\n 10.210.1.3 : d9c4:1a4a,\n}\n");
}

static void test_names_with_one_checksum_get_different_numbers(void **state) {
        _cleanup_free_ char *text =
                change_to("{'services':[],'members':[{'address':'10.210.1.2','networks':['vrsvxkqp'],'unit':'a'},"
                          "{'address':'10.210.1.3','networks':['edknxurb'],'unit':'b'}]}");

        (void)state;
        assert_non_null(strstr(text, "network_0 {\n 10.210.1.2 : a1e8:2736,\n 10.210.1.3 : a1e8:2737,\n}\n"));
}

static void test_a_sender_gets_the_address_of_its_name(void **state) {
        _cleanup_free_ char *text = change_to(
                "{'members':[{'address':'10.210.1.2','networks':['shop','Back'],'unit':'web.service','callsAs':'web'},"
                "{'address':'10.210.2.2','networks':['shop'],'callsAs':'db'},"
                "{'address':'10.210.2.3','networks':['blog'],'callsAs':'cache'}]}");

        (void)state;
        assert_string_equal(text, "add" TABLE "callers {\n 93f2:6bd4 . 10.210.1.2 : 10.210.128.2,\n"
                                  " b7af:651 . 10.210.2.2 : 10.210.128.1,\n}\n");
}

static void test_a_shared_name_leads_to_the_senders_application(void **state) {
        _cleanup_free_ char *text = change_to(
                "{'members':[{'address':'10.210.1.2','networks':['shop'],'unit':'a','application':'shop'},"
                "{'address':'10.210.1.3','networks':['shop'],'unit':'b','application':'wiki'},"
                "{'address':'10.210.1.4','networks':['shop'],'unit':'c','application':'proxy'}],"
                "'services':[{'address':'10.210.128.1','network':'shop','name':'db','instances':['10.210.2.2'],"
                "'applications':{'shop':{'instances':['10.210.2.2']},'wiki':{'instances':[]}}}]}");

        (void)state;
        assert_non_null(strstr(text, "own_instances {\n 10.210.1.2 . 10.210.128.1 . 0 : 10.210.2.2,\n}\n"));
        assert_non_null(strstr(text, "own_services {\n 10.210.1.2 . 10.210.128.1 : goto own_one_of_1,\n"
                                     " 10.210.1.3 . 10.210.128.1 : accept,\n}\n"));
}

static void test_new_chains_are_written_in_place(void **state) {
        _cleanup_free_ char *text = change_to(
                "{'members':[{'address':'10.210.1.2','networks':['a','b','c','d','e'],'unit':'a'}],'services':[]}");

        (void)state;
        assert_null(strstr(text, "delete"));
        assert_non_null(strstr(text, "map @network_4"));
        assert_non_null(strstr(text, "add" TABLE "machines {\n 10.210.2.1,\n}\n"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_nothing_is_written_for_what_the_rules_do_not_show),
                cmocka_unit_test(test_a_mirrors_port_is_open_only_to_its_peer),
                cmocka_unit_test(test_an_instance_moves),
                cmocka_unit_test(test_networks_keep_their_numbers),
                cmocka_unit_test(test_names_with_one_checksum_get_different_numbers),
                cmocka_unit_test(test_a_sender_gets_the_address_of_its_name),
                cmocka_unit_test(test_a_shared_name_leads_to_the_senders_application),
                cmocka_unit_test(test_new_chains_are_written_in_place),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
