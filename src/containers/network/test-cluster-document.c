#include "containers/network/test-cluster.h"

#include <errno.h>

#define PEER(address, key, block)                                                                                      \
        "{'peers':[{'name':'m2','key':'" key "','address':'" address "','blocks':['" block "']}]}"
#define MEMBER(address, more) "{'address':'" address "','networks':['shop']" more "}"
#define SERVICE(address, name) "{'address':'" address "','network':'n','name':'" name "','instances':[]}"

static void test_what_is_refused(void **state) {
        static const char *const cases[][2] = {
                {"{'format':2}", "has format 2"},
                {"{'range':'10.210.0.1/16'}", "is not an IPv4 range"},
                {"{'range':'10.210.0.0/24'}", "is not an IPv4 range"},
                {"{'range':'10.210.0.0/016'}", "is not an IPv4 range"},
                {"{'range':'127.0.0.0/16'}", "reserved"},
                {"{'port':65536}", "\"port\" must be"},
                {"{'mtu':'1280'}", "\"mtu\" must be"},
                {"{'blocks':[]}", "at least one block"},
                {"{'blocks':['10.210.128.0/24']}", "lower half"},
                {"{'peers':{}}", "\"peers\" must be a list"},
                {PEER("192.0.2.2", KEY_A, "10.210.1.0/24"), "peers[0]: the block 10.210.1.0/24 is listed twice"},
                {PEER("192.0.2.2", "remove", "10.210.2.0/24"), "not a public key"},
                {PEER("m2.example.org", KEY_A, "10.210.2.0/24"), "not an IP address"},
                {PEER("10.210.200.2", KEY_A, "10.210.2.0/24"), "--range CIDR"},
                {"{'members':[" MEMBER("10.210.1.1", "") "]}", "from .2 to .254"},
                {"{'members':[" MEMBER("10.210.2.2", "") "," MEMBER("10.210.2.2", "") "]}", "members[1]: the address"},
                {"{'members':[" MEMBER("10.210.2.2", ",'unit':'a'") "]}", "not in a block of this machine"},
                {"{'members':[" MEMBER("10.210.1.2", ",'unit':'a'") "," MEMBER("10.210.1.3", ",'unit':'a'") "]}",
                 "the unit a is"},
                {"{'members':[" MEMBER("10.210.1.2", ",'names':[1]") "]}", "lists of names"},
                {"{'members':[" MEMBER("10.210.1.2", ",'internal':1") "]}", "true or false"},
                {"{'services':[" SERVICE("10.210.1.2", "a") "]}", "upper half"},
                {"{'services':[" SERVICE("10.210.128.1", "a") "," SERVICE("10.210.128.1", "b") "]}", "listed twice"},
                {"{'services':[" SERVICE("10.210.128.1", "a") "," SERVICE("10.210.128.2", "a") "]}", "listed twice"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                ClusterDocument *document = NULL;
                Error error = ERROR_NONE;

                assert_int_equal(test_parse(cases[i][0], &document, &error), -EINVAL);
                if (!strstr(error.text, cases[i][1]))
                        fail_msg("%s: %s", cases[i][0], error.text);
        }
}

static bool keeps(const char *changes) {
        _cleanup_(cluster_document_freep)
                ClusterDocument *before = test_document("{'members':[" MEMBER("10.210.1.2", ",'unit':'a'") "]}"),
                                *after = test_document(changes);

        return cluster_document_keeps(after, &before->members[0]);
}

static void test_flows_end_when_a_member_may_do_less(void **state) {
        (void)state;
        assert_true(keeps("{'members':[{'address':'10.210.1.2','networks':['more','shop'],'unit':'a'}]}"));
        assert_false(keeps("{'members':[{'address':'10.210.1.2','networks':['blog'],'unit':'a'}]}"));
        assert_false(keeps("{'members':[" MEMBER("10.210.1.2", ",'unit':'b'") "]}"));
        assert_false(keeps("{'members':[" MEMBER("10.210.1.2", ",'unit':'a','internal':true") "]}"));
        assert_false(keeps("{'members':[]}"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_is_refused),
                cmocka_unit_test(test_flows_end_when_a_member_may_do_less),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
