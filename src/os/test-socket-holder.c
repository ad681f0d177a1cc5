/* The order of the search, on a folder that looks like /proc. Where several processes hold a socket, the one that is found shows who came first. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "os/file.h"
#include "os/socket-holder.h"

static int make_proc(void **state) {
        char *proc = strdup("/tmp/faering-holder-XXXXXX");

        *state = proc;
        return proc && mkdtemp(proc) ? 0 : -1;
}

static int drop_proc(void **state) {
        _cleanup_free_ char *proc = *state;

        return file_remove_tree(proc, NULL);
}

static void set_youngest(const char *proc, pid_t pid) {
        _cleanup_free_ char *path = str_printf("%s/loadavg", proc);
        _cleanup_free_ char *text = str_printf("0.20 0.18 0.12 1/80 %d\n", (int)pid);

        assert_int_equal(file_replace(path, 0600, slice_from(text), false, NULL), 0);
}

/* The process gets the sockets from `first` to `last`. */
static void give(const char *proc, pid_t pid, unsigned first, unsigned last) {
        _cleanup_free_ char *folder = str_printf("%s/%d/fd", proc, (int)pid);

        assert_int_equal(file_make_folder(folder, 0700, NULL), 0);
        for (unsigned inode = first; inode <= last; inode++) {
                _cleanup_free_ char *path = str_printf("%s/%u", folder, inode);
                _cleanup_free_ char *link = str_printf("socket:[%u]", inode);

                assert_int_equal(symlink(link, path), 0);
        }
}

static pid_t find_first(const char *proc, uint64_t inode) {
        return socket_holder_find(&(SocketHolders){0}, proc, inode);
}

static void test_the_youngest_comes_first_also_when_ids_have_wrapped(void **state) {
        const char *proc = *state;

        give(proc, 10, 1, 1);
        give(proc, 20, 1, 1);
        give(proc, 30000, 1, 2);
        give(proc, 500, 1, 2);
        assert_int_equal(find_first(proc, 1), 30000); /* without loadavg */
        set_youngest(proc, 25);
        assert_int_equal(find_first(proc, 1), 20);
        assert_int_equal(find_first(proc, 2), 30000);
        assert_int_equal(find_first(proc, 11), -ESRCH);
}

static void test_a_process_with_many_files_waits_and_is_then_read_whole(void **state) {
        const unsigned many = 2 * SOCKET_HOLDER_FEW_FILES;
        const char *proc = *state;
        unsigned found_early = 0;

        give(proc, 20, 1, many);
        for (unsigned inode = 1; inode <= many; inode++) {
                _cleanup_free_ char *small = str_printf("%s/10", proc);

                assert_int_equal(find_first(proc, inode), 20);
                give(proc, 10, inode, inode);
                found_early += find_first(proc, inode) == 20;
                assert_int_equal(file_remove_tree(small, NULL), 0);
        }
        assert_in_range(found_early, 1, SOCKET_HOLDER_FEW_FILES);
}

static void test_recent_holders_come_first_but_must_hold_the_socket(void **state) {
        const char *proc = *state;
        SocketHolders holders = {0};

        give(proc, 10, 1, 2);
        give(proc, 20, 2, 3);
        assert_int_equal(socket_holder_find(&holders, proc, 1), 10);
        assert_int_equal(socket_holder_find(&holders, proc, 2), 10);
        assert_int_equal(socket_holder_find(&holders, proc, 3), 20);
        assert_int_equal(socket_holder_find(&holders, proc, 4), -ESRCH);
}

static void test_a_steady_client_stays_known_among_passing_ones(void **state) {
        const char *proc = *state;
        SocketHolders holders = {0};

        give(proc, 10, 1, 1);
        assert_int_equal(socket_holder_find(&holders, proc, 1), 10);
        give(proc, 20, 1, 1);
        for (unsigned passing = 100; passing < 100 + 3 * SOCKET_HOLDERS_KEPT; passing++) {
                give(proc, (pid_t)passing, passing, passing);
                assert_int_equal(socket_holder_find(&holders, proc, passing), passing);
                assert_int_equal(socket_holder_find(&holders, proc, 1), 10);
        }
}

static void test_the_real_procfs_names_this_process(void **state) {
        _cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct stat status;

        (void)state;
        assert_int_equal(fstat(fd, &status), 0);
        assert_int_equal(find_first("/proc", status.st_ino), getpid());
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_the_youngest_comes_first_also_when_ids_have_wrapped, make_proc,
                                                drop_proc),
                cmocka_unit_test_setup_teardown(test_a_process_with_many_files_waits_and_is_then_read_whole, make_proc,
                                                drop_proc),
                cmocka_unit_test_setup_teardown(test_recent_holders_come_first_but_must_hold_the_socket, make_proc,
                                                drop_proc),
                cmocka_unit_test_setup_teardown(test_a_steady_client_stays_known_among_passing_ones, make_proc,
                                                drop_proc),
                cmocka_unit_test(test_the_real_procfs_names_this_process),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
