#include "containers/network/wireguard-plan.h"

#include "base/buffer.h"
#include "containers/network/test-cluster.h"

#define HEAD "private\t" KEY_OWN "\t2372\toff\n"
#define LINE(key, endpoint, blocks) key "\t(none)\t" endpoint "\t" blocks "\t1700000000\t92\t180\t25\n"
#define RIGHT HEAD LINE(KEY_A, "192.0.2.2:2372", "10.210.3.0/24,10.210.2.0/24")
#define PEER(key, address, block) "{'name':'m','key':'" key "','address':'" address "','blocks':['" block "']}"
#define KEY_HIGH "DDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDDE="
#define WITHOUT_KEEPALIVE HEAD KEY_A "\t(none)\t192.0.2.2:2372\t10.210.2.0/24,10.210.3.0/24\t0\t0\t0\toff\n"

static void expect(const char *changes, const char *dump, const char *words) {
        _cleanup_(cluster_document_freep) ClusterDocument *document = test_document(changes);
        _cleanup_string_list_ StringList arguments = {0}, later = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(wireguard_plan_peers(document, KEY_OWN, slice_from(dump), &arguments, &later), 0);
        for (size_t i = 0; i < arguments.length; i++)
                (void)buffer_printf(&text, "%s%s", i > 0 ? " " : "", arguments.items[i]);
        for (size_t i = 0; i < later.length; i++)
                (void)buffer_printf(&text, "%s %s", i > 0 ? "" : "; later:", later.items[i]);
        assert_string_equal(buffer_string(&text), words);
}

static void test_only_differences_are_named(void **state) {
        (void)state;
        expect("{}", RIGHT, "");
        expect("{}", RIGHT LINE(KEY_B, "(none)", "(none)"), "peer " KEY_B " remove");
        expect("{'port':9}", RIGHT, "listen-port 9 peer " KEY_A " endpoint 192.0.2.2:9");
        expect("{'peers':[" PEER(KEY_A, "2001:DB8:0::2", "10.210.2.0/24") "]}",
               HEAD LINE(KEY_A, "[2001:db8::2]:2372", "10.210.2.0/24"), "");
}

static void test_a_new_link(void **state) {
        (void)state;
        expect("{}", "(none)\t(none)\t41000\toff\n",
               "listen-port 2372 peer " KEY_A
               " endpoint 192.0.2.2:2372 allowed-ips 10.210.2.0/24,10.210.3.0/24; later: peer " KEY_A
               " persistent-keepalive 25");
}

static void test_only_the_lower_key_begins_a_handshake_at_once(void **state) {
        (void)state;
        expect("{'peers':[" PEER(KEY_HIGH, "192.0.2.2", "10.210.2.0/24") "]}", HEAD,
               "peer " KEY_HIGH " endpoint 192.0.2.2:2372 allowed-ips 10.210.2.0/24 peer " KEY_HIGH
               " persistent-keepalive 25");
        expect("{}", WITHOUT_KEEPALIVE, "; later: peer " KEY_A " persistent-keepalive 25");
        expect("{'peers':[]}", WITHOUT_KEEPALIVE, "peer " KEY_A " remove");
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
                cmocka_unit_test(test_only_the_lower_key_begins_a_handshake_at_once),
                cmocka_unit_test(test_a_key_that_is_listed_twice_or_is_our_own),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
