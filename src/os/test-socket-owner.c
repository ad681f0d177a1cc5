#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "os/socket-owner.h"

typedef struct Pair {
        int listener, client, server;
        struct sockaddr_storage near, far; /* as the server sees them */
} Pair;

static Pair pair_new(int family) {
        struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_ANY_INIT};
        struct sockaddr_in four = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        Pair pair = {.listener = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0),
                     .client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
        struct sockaddr_storage bound = {0};
        socklen_t length = sizeof(bound);

        assert_int_equal(family == AF_INET ? bind(pair.listener, (struct sockaddr *)&four, sizeof(four))
                                           : bind(pair.listener, (struct sockaddr *)&six, sizeof(six)),
                         0);
        assert_int_equal(listen(pair.listener, 1), 0);
        assert_int_equal(getsockname(pair.listener, (struct sockaddr *)&bound, &length), 0);
        four.sin_port = family == AF_INET ? ((struct sockaddr_in *)&bound)->sin_port
                                          : ((struct sockaddr_in6 *)&bound)->sin6_port;
        assert_int_equal(connect(pair.client, (struct sockaddr *)&four, sizeof(four)), 0);
        pair.server = accept(pair.listener, NULL, NULL);
        assert_true(pair.server >= 0);
        length = sizeof(pair.near);
        assert_int_equal(getsockname(pair.server, (struct sockaddr *)&pair.near, &length), 0);
        length = sizeof(pair.far);
        assert_int_equal(getpeername(pair.server, (struct sockaddr *)&pair.far, &length), 0);
        return pair;
}

static void pair_close(Pair *pair) {
        (void)close(pair->server);
        (void)close(pair->client);
        (void)close(pair->listener);
}

static void check_own(int family) {
        Pair pair = pair_new(family);
        SocketOwner owner = {.uid = 12345};

        assert_int_equal(socket_owner_find(&(SocketOwnerCache){0}, &pair.near, &pair.far, &owner), 0);
        assert_int_equal(owner.uid, getuid());
        pair_close(&pair);
}

static void test_the_owner_of_a_connection_is_found(void **state) {
        (void)state;
        check_own(AF_INET);
        check_own(AF_INET6); /* a listener for both: it sees the client at a mapped address */
}

static void test_a_connection_whose_client_is_gone_belongs_to_nobody(void **state) {
        Pair pair = pair_new(AF_INET);
        SocketOwner owner;

        (void)state;
        (void)close(pair.client); /* the kernel keeps it for a while, and names root as its owner */
        assert_int_equal(socket_owner_find(&(SocketOwnerCache){0}, &pair.near, &pair.far, &owner), -ENOENT);
        pair.client = -1;
        pair_close(&pair);
}

static void test_a_second_connection_has_the_place_of_the_first(void **state) {
        Pair first = pair_new(AF_INET), second = pair_new(AF_INET);
        SocketOwnerCache cache = {0};
        SocketOwner one, other;

        (void)state;
        assert_int_equal(socket_owner_find(&cache, &first.near, &first.far, &one), 0);
        assert_int_equal(socket_owner_find(&cache, &second.near, &second.far, &other), 0);
        assert_int_equal(one.place != SOCKET_PLACE_UNKNOWN, getuid() == 0);
        assert_int_equal(other.place, one.place);
        assert_in_range(cache.added, 0, 1);
        pair_close(&first);
        pair_close(&second);
}

static void test_containers_are_known_by_their_groups(void **state) {
#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
        static const struct {
                const char *path;
                bool is;
        } cases[] = {
                {"0::/system.slice/docker-" ID ".scope", true},
                {"0::/faering-containers/" ID "/child", true},
                {"9:name=systemd:/mine/of/my/own/" ID "\n0::/", true},
                {"0::/machine.slice/machine-x.scope/payload", true},
                {"0::/lxc.payload.x/system.slice", true},
                {"0::/system.slice/fleet.service", false},
                {"0::/user.slice/user-0.slice/session-1.scope", false},
                {"4:memory:/jobs/81b85bae93949c1bab3422dbfb652fa3\n0::/", false},
                {"", false},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(cgroup_path_is_container(slice_from(cases[i].path)), cases[i].is);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_owner_of_a_connection_is_found),
                cmocka_unit_test(test_a_connection_whose_client_is_gone_belongs_to_nobody),
                cmocka_unit_test(test_a_second_connection_has_the_place_of_the_first),
                cmocka_unit_test(test_containers_are_known_by_their_groups),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
