/* Where a backup goes, and which files of a folder a regular backup removes. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/backup/target.h"
#include "os/file.h"

static char folder[] = "/tmp/test-regular-XXXXXX";

static char *path_of(const char *name) {
        static char path[200];

        (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
        return path;
}

static void make(const char *name, time_t age) {
        const struct timespec times[2] = {{.tv_sec = time(NULL) - age}, {.tv_sec = time(NULL) - age}};
        int fd = open(path_of(name), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

        assert_true(fd >= 0);
        assert_int_equal(futimens(fd, times), 0);
        (void)close(fd);
}

static bool is_there(const char *name) {
        struct stat is;

        return lstat(path_of(name), &is) == 0;
}

static void test_a_name_has_the_time(void **state) {
        _cleanup_free_ char *name = backup_regular_name("/backup", "a41c3f9e", 1798046425);

        (void)state;
        assert_string_equal(name, "/backup/faering-a41c3f9e-20261223T172025Z.backup");
}

static void test_only_earlier_backups_of_this_cluster_go(void **state) {
        static const char *const others[] = {
                "faering-b-20200101T000000Z.backup",
                "faering-a-20200101T000000Z.backup.txt",
                "faering-a-2020010xT000000Z.backup",
                "faering-a-before-20200101T000000Z.backup",
                "notes",
                "faering-a-20200101T000000Z",
                "faering-a-20200102T000000Z.backup.Ab12Cd~x",
        };
        _cleanup_free_ char *newest = strdup(path_of("faering-a-20260101T000000Z.backup"));

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                make(others[i], 0);
        make("faering-a-20260101T000000Z.backup", 0);
        make("faering-a-20250101T000000Z.backup", 0);
        make("faering-a-20250102T000000Z.backup", 0);
        make("faering-a-20250103T000000Z.backup", 0);
        make("faering-a-20250103T000000Z.backup.Ab12Cd~", 100000);
        make("faering-a-20250104T000000Z.backup.Ab12Cd~", 10);
        assert_int_equal(symlink("notes", path_of("faering-a-20240101T000000Z.backup")), 0);
        assert_int_equal(backup_regular_prune(newest, "a", 2, NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_true(is_there(others[i]));
        assert_true(is_there("faering-a-20260101T000000Z.backup"));
        assert_false(is_there("faering-a-20250101T000000Z.backup"));
        assert_false(is_there("faering-a-20250102T000000Z.backup"));
        assert_true(is_there("faering-a-20250103T000000Z.backup"));
        assert_false(is_there("faering-a-20250103T000000Z.backup.Ab12Cd~"));
        assert_true(is_there("faering-a-20250104T000000Z.backup.Ab12Cd~"));
        assert_true(is_there("faering-a-20240101T000000Z.backup"));
}

static void test_backups_from_the_future_do_not_use_up_the_number(void **state) {
        static const char *const names[] = {"faering-c-20250101T000000Z.backup", "faering-c-20250102T000000Z.backup",
                                            "faering-c-20250103T000000Z.backup", "faering-c-20990101T000000Z.backup",
                                            "faering-c-20990102T000000Z.backup"};
        _cleanup_free_ char *newest = strdup(path_of(names[2]));

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                make(names[i], 0);
        assert_int_equal(backup_regular_prune(newest, "c", 2, NULL), 2);
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                assert_int_equal(is_there(names[i]), i > 0);
}

/* A write to a pipe may block, and the store gives up on a backup whose reader waits. */
static void test_standard_output_gets_nothing_until_the_backup_is_whole(void **state) {
        _cleanup_backup_target_ BackupTarget target = BACKUP_TARGET_INIT;
        char bytes[16] = "";
        int ends[2];

        (void)state;
        assert_int_equal(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
        target.fd = ends[1]; /* in place of standard output */
        assert_int_equal(backup_target_write(&target, slice_from("one "), NULL), 0);
        assert_int_equal(backup_target_write(&target, slice_from("two"), NULL), 0);
        assert_int_equal(read(ends[0], bytes, sizeof(bytes)), -1);
        assert_int_equal(backup_target_finish(&target, NULL), 0);
        assert_int_equal(read(ends[0], bytes, sizeof(bytes)), strlen("one two"));
        assert_string_equal(bytes, "one two");
        (void)close(ends[0]);
        (void)close(ends[1]);
}

static int set_up(void **state) {
        (void)state;
        return mkdtemp(folder) ? 0 : -1;
}

static int tear_down(void **state) {
        (void)state;
        return file_remove_tree(folder, NULL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_name_has_the_time),
                cmocka_unit_test(test_only_earlier_backups_of_this_cluster_go),
                cmocka_unit_test(test_backups_from_the_future_do_not_use_up_the_number),
                cmocka_unit_test(test_standard_output_gets_nothing_until_the_backup_is_whole),
        };

        return cmocka_run_group_tests(tests, set_up, tear_down);
}
