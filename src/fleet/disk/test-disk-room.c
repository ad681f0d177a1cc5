/* When a disk counts as nearly full. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/disk/disk-room.h"

#define MIB ((uint64_t)1 << 20)
#define GIB ((uint64_t)1 << 30)

static void test_reserve_fits_small_and_huge_disks(void **state) {
        (void)state;
        assert_int_equal(disk_reserve(64 * MIB), 16 * MIB);
        assert_int_equal(disk_reserve(2 * GIB), 256 * MIB);
        assert_int_equal(disk_reserve(20 * GIB), 2 * GIB);
        assert_int_equal(disk_reserve(16384 * GIB), 5 * GIB);
}

static bool judge(Disks *known, uint64_t free, uint64_t free_files) {
        Disks now = {.items = {{.path = "/a", .size = 40 * GIB, .free = free, .files = 1000, .free_files = free_files}},
                     .length = 1};

        disks_judge(&now, known);
        *known = now;
        return now.items[0].nearly_full;
}

static void test_disk_at_the_threshold_does_not_flap(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Disks known = {0};

        (void)state;
        assert_false(judge(&known, 4 * GIB, 500));
        assert_false(disks_describe(&known, &text));
        assert_true(judge(&known, 4 * GIB - 1, 500));
        assert_true(judge(&known, 5 * GIB - 1, 500));
        assert_true(disks_describe(&known, &text));
        assert_string_equal(buffer_string(&text),
                            "the disk of /a is nearly full, and the machine takes no new units until 5G are free");
        assert_false(judge(&known, 5 * GIB, 500));
        assert_false(judge(&known, 4 * GIB, 500));
}

static void test_disk_without_inodes_is_full(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Disks known = {0};

        (void)state;
        assert_true(judge(&known, 30 * GIB, 49));
        assert_true(disks_describe(&known, &text));
        assert_non_null(strstr(buffer_string(&text), "until 62 inodes are free"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_reserve_fits_small_and_huge_disks),
                cmocka_unit_test(test_disk_at_the_threshold_does_not_flap),
                cmocka_unit_test(test_disk_without_inodes_is_full),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
