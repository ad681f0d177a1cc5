/* From a container's ports to the object that clients see. */
#include "containers/api/ports.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_bindings_are_grouped_and_the_rest_is_null(void **state) {
        static const char *const names[] = {"80", "53/udp", "53/tcp", "9/sctp"};
        static const NetworkPort ports[] = {
                {.address = "0.0.0.0", .host = 8080, .container = 80, .protocol = "tcp", .both = true},
                {.address = "127.0.0.1", .host = 53, .container = 53, .protocol = "udp"},
                {.address = "::1", .host = 81, .container = 80, .protocol = "tcp"},
        };
        _cleanup_string_list_ StringList exposed = {0};
        _cleanup_free_ char *text = NULL;
        json_auto_t *described = NULL;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                assert_int_equal(string_list_add(&exposed, names[i]), 0);
        described = api_ports_describe(ports, ARRAY_SIZE(ports), &exposed);
        text = json_dumps(described, JSON_COMPACT);
        assert_string_equal(text, "{\"80/tcp\":[{\"HostIp\":\"0.0.0.0\",\"HostPort\":\"8080\"},"
                                  "{\"HostIp\":\"::\",\"HostPort\":\"8080\"},{\"HostIp\":\"::1\",\"HostPort\":\"81\"}],"
                                  "\"53/udp\":[{\"HostIp\":\"127.0.0.1\",\"HostPort\":\"53\"}],"
                                  "\"53/tcp\":null,\"9/sctp\":null}");
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_bindings_are_grouped_and_the_rest_is_null)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
