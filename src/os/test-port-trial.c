/* Knocks on the loopback link, and which addresses are public. Visits need root, so the integration tests have them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "os/port-trial.h"
#include "os/routes.h"

static void test_a_knock_does_not_reach_the_program(void **state) {
        struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        _cleanup_close_ int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        PortTrial trials[] = {{.address = "127.0.0.1"}, {.address = "no address"}};
        socklen_t length = sizeof(address);

        (void)state;
        assert_int_equal(bind(fd, (struct sockaddr *)&address, length), 0);
        assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &length), 0);
        trials[0].port = ntohs(address.sin_port);
        port_trials_knock(trials, ARRAY_SIZE(trials));
        assert_int_equal(trials[0].result, PORT_REFUSED);
        assert_int_equal(trials[1].result, PORT_UNTRIED);

        assert_int_equal(listen(fd, 1), 0);
        port_trials_knock(trials, 1);
        assert_int_equal(trials[0].result, PORT_OPEN);
        assert_true(accept(fd, NULL, NULL) < 0 && errno == EAGAIN);
}

static void test_private_addresses_are_not_public(void **state) {
        static const char *const others[] = {"10.1.2.3", "100.127.0.1", "127.0.0.1", "169.254.1.1",     "172.31.0.1",
                                             "fd00::1",  "fe80::1",     "::1",       "::ffff:10.0.0.1", "",
                                             "host",     "192.168.0.1", "224.0.0.1", "255.255.255.255", "0.0.0.0"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_false(routes_is_public(others[i]));
        assert_true(routes_is_public("203.0.113.1") && routes_is_public("172.32.0.1") &&
                    routes_is_public("2001:db8::1"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_knock_does_not_reach_the_program),
                cmocka_unit_test(test_private_addresses_are_not_public),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
