#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "containers/log/kept-logs.h"
#include "os/file.h"
#include "os/folder.h"

enum { MIB = 1 << 20 };

static char folder[32];

static int enter_folder(_unused_ void **state) {
        (void)snprintf(folder, sizeof(folder), "/tmp/test-kept-logs-XXXXXX");
        return mkdtemp(folder) ? chdir(folder) : -1;
}

static int remove_folder(_unused_ void **state) {
        return file_remove_tree(folder, NULL);
}

/* Removes a container whose log has three parts of that size. */
static void remove_container(const char *name, WallUsec created, off_t part_size) {
        static const char *const parts[] = {"container/log", "container/log.1", "container/log.2.gz"};

        assert_int_equal(file_make_folder("container", 0700, NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
                _cleanup_close_ int fd = open(parts[i], O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

                assert_int_equal(ftruncate(fd, part_size), 0);
        }
        assert_int_equal(kept_logs_add("kept", &(KeptLog){created, name}, "container", NULL), 0);
        assert_int_equal(file_remove_tree("container", NULL), 0);
        kept_logs_prune("kept", clock_wall());
}

static size_t count_entries(const char *path, const char *suffix) {
        _cleanup_string_list_ StringList names = {0};

        assert_int_equal(folder_list(path, suffix, &names, NULL), 0);
        return names.length;
}

static void test_one_instance_does_not_push_out_another(_unused_ void **state) {
        remove_container("shop.db.1", 1, 100);
        for (WallUsec created = 2; created < 40; created++)
                remove_container("shop.web.1", created, (off_t)10 * MIB);
        assert_int_equal(count_entries("kept/000000000000000001-shop.db.1", ""), 3);
        assert_int_equal(count_entries("kept", "web.1"), 1);
        assert_int_equal(count_entries("kept/000000000000000039-shop.web.1", ""), 2);
}

static void test_count_size_and_age_are_limited(_unused_ void **state) {
        for (WallUsec created = 1; created <= 12; created++)
                remove_container("shop.db.1", created, 100);
        assert_int_equal(count_entries("kept", ""), KEPT_LOGS_EACH_COUNT);
        for (int i = 0; i < 14; i++)
                remove_container((char[]){(char)('a' + i), '\0'}, 100 + i, (off_t)10 * MIB);
        assert_int_equal(count_entries("kept", ""), 12);
        kept_logs_prune("kept", clock_wall() + (WallUsec)((KEPT_LOGS_DAYS + 1) * USEC_PER_SEC * 24 * 60 * 60));
        assert_int_equal(count_entries("kept", ""), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_one_instance_does_not_push_out_another, enter_folder,
                                                remove_folder),
                cmocka_unit_test_setup_teardown(test_count_size_and_age_are_limited, enter_folder, remove_folder),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
