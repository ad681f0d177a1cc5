#include "containers/network/tunnel-plan.h"

#include "base/buffer.h"
#include "containers/network/test-cluster.h"

#define HEAD "private\t" KEY_OWN "\t2372\toff\n"
#define LINE(key, endpoint, blocks) key "\t(none)\t" endpoint "\t" blocks "\t1700000000\t92\t180\t25\n"
#define RIGHT HEAD LINE(KEY_A, "192.0.2.2:2372", "10.210.3.0/24,10.210.2.0/24")
#define PEER(key, address, block) "{'name':'m','key':'" key "','address':'" address "','blocks':['" block "']}"

static void expect(const char *changes, const char *dump, const char *words) {
        _cleanup_(cluster_document_freep) ClusterDocument *document = test_document(changes);
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(tunnel_plan_peers(document, slice_from(dump), &arguments), 0);
        for (size_t i = 0; i < arguments.length; i++)
                (void)buffer_printf(&text, "%s%s", i > 0 ? " " : "", arguments.items[i]);
        assert_string_equal(buffer_string(&text), words);
}

static void test_only_differences_are_named(void **state) {
        (void)state;
        expect("{}", RIGHT, "");
        expect("{}", RIGHT LINE(KEY_B, "(none)", "(none)"), "peer " KEY_B " remove");
        expect("{'port':9}", RIGHT, "listen-port 9 peer " KEY_A " endpoint 192.0.2.2:9 persistent-keepalive 25");
        expect("{'peers':[" PEER(KEY_A, "2001:DB8:0::2", "10.210.2.0/24") "]}",
               HEAD LINE(KEY_A, "[2001:db8::2]:2372", "10.210.2.0/24"), "");
}

static void test_a_new_link(void **state) {
        (void)state;
        expect("{}", "(none)\t(none)\t41000\toff\n",
               "listen-port 2372 peer " KEY_A
               " endpoint 192.0.2.2:2372 persistent-keepalive 25 allowed-ips 10.210.2.0/24,10.210.3.0/24");
}

static void test_a_key_that_is_listed_twice_or_is_our_own(void **state) {
        (void)state;
        expect("{'peers':[" PEER(KEY_A, "192.0.2.2", "10.210.2.0/24") "," PEER(
                       KEY_A, "192.0.2.9", "10.210.3.0/24") "," PEER(KEY_OWN, "192.0.2.1", "10.210.4.0/24") "]}",
               RIGHT, "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_differences_are_named),
                cmocka_unit_test(test_a_new_link),
                cmocka_unit_test(test_a_key_that_is_listed_twice_or_is_our_own),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
