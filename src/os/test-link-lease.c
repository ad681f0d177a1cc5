/* The kernel's filter, on the loopback link of a network namespace. The kernel lets only root load it. */
#include "os/link-lease.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/mount.h>

#include <cmocka.h>

#include "base/util.h"
#include "os/file.h"
#include "os/link.h"

#define FILE_NAME "/run/leases"
#define ADDRESS UINT32_C(0xc0a80102) /* its highest bit is set */
#define HOUR (3600 * USEC_PER_SEC)

static int connect_to_itself(void) {
        const struct sockaddr_in own = {AF_INET, htons(9), {htonl(INADDR_LOOPBACK)}, {0}};
        const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

        assert_int_equal(bind(fd, (const struct sockaddr *)&own, sizeof(own)), 0);
        assert_int_equal(connect(fd, (const struct sockaddr *)&own, sizeof(own)), 0);
        return fd;
}

/* The sender gets no error either way. What has not passed shows by the next datagram arriving first. */
static void expect_silence(int table, int fd) {
        char first;

        assert_int_equal(send(fd, "a", 1, 0), 1);
        assert_int_equal(link_leases_set(table, ADDRESS, clock_with_sleep() + HOUR, NULL), 0);
        assert_int_equal(send(fd, "b", 1, 0), 1);
        assert_int_equal(recv(fd, &first, 1, 0), 1);
        assert_int_equal(first, 'b');
}

static void test_link_carries_packets_only_under_its_lease(_unused_ void **state) {
        _cleanup_close_ int table = -1, fd = -1;

        if (unshare(CLONE_NEWNET | CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            mount("tmpfs", "/run", "tmpfs", 0, NULL) < 0)
                skip();
        assert_int_equal(link_leases_open(FILE_NAME, NULL), -ENOENT);
        table = link_leases_create(FILE_NAME, NULL);
        if (table == -EPERM || table == -ENOSYS)
                skip();
        assert_true(link_lacks_filter("lo"));
        assert_int_equal(link_leases_bind(table, "lo", ADDRESS, NULL), 0);
        assert_false(link_lacks_filter("lo"));
        assert_int_equal(link_set_up("lo", NULL), 0);
        fd = connect_to_itself();

        assert_int_equal(link_leases_set(table, ADDRESS + 1, clock_with_sleep() + HOUR, NULL), 0);
        expect_silence(table, fd);
        assert_int_equal(link_leases_set(table, ADDRESS, clock_with_sleep() - USEC_PER_MSEC, NULL), 0);
        expect_silence(table, fd);

        /* The table outlives its daemon. */
        assert_int_equal(close(table), 0);
        table = link_leases_open(FILE_NAME, NULL);
        assert_int_equal(link_leases_set(table, ADDRESS, 0, NULL), 0);
        expect_silence(table, fd);
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_link_carries_packets_only_under_its_lease)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
