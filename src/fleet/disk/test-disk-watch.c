/* Which disks are probed, with file systems in a mount namespace of the test's own. */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mount.h>

#include <cmocka.h>

#include "fleet/disk/disk-watch.h"

static char folder[] = "/tmp";
static bool has_namespace;

static void mount_disk(unsigned long flags) {
        if (!has_namespace)
                skip();
        assert_int_equal(mount("none", folder, "tmpfs", flags, NULL), 0);
}

/* Surveys one volume, and returns the samples once a probe has ended that began after that. */
static DiskSamples watch_volume(DiskWatch *watch, bool is_vital, Usec *now) {
        DiskPlaces places = {0};
        DiskSamples samples = {0};
        Usec surveyed;

        assert_int_equal(
                disk_places_add(
                        &places,
                        &(DiskPlace){.name = folder, .path = folder, .uses = DISK_VOLUMES, .is_vital = is_vital}),
                0);
        disk_watch_survey(watch, &places);
        while (watch->survey)
                disk_watch_run(watch, *now += PROBE_TICK, &samples);
        surveyed = *now;
        do
                disk_watch_run(watch, *now += PROBE_TICK, &samples);
        while (samples.length > 0 && samples.items[0].probed <= surveyed);
        return samples;
}

static void test_a_disk_that_was_mounted_read_only_counts_only_for_vital_data(void **state) {
        DiskWatch watch = {0};
        Usec now = 0;

        (void)state;
        mount_disk(MS_RDONLY);
        assert_int_equal(watch_volume(&watch, false, &now).length, 0);
        assert_int_equal(watch_volume(&watch, true, &now).items[0].write_error, EROFS);
        disk_watch_deinit(&watch);
}

static void test_a_disk_that_has_been_writable_stays_on_the_list(void **state) {
        DiskWatch watch = {0};
        DiskSamples samples = {0};
        Usec now = 0;

        (void)state;
        mount_disk(0);
        samples = watch_volume(&watch, false, &now);
        assert_int_equal(samples.length, 1);
        assert_int_equal(samples.items[0].write_error, 0);
        assert_int_equal(mount(NULL, folder, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL), 0);
        assert_int_equal(watch_volume(&watch, false, &now).items[0].write_error, EROFS);
        disk_watch_deinit(&watch);
}

/* As after an error: the file system is read-only, and its mount is not. */
static void test_a_read_only_file_system_behind_a_writable_mount_counts_at_once(void **state) {
        DiskWatch watch = {0};
        Usec now = 0;

        (void)state;
        mount_disk(MS_RDONLY);
        assert_int_equal(mount(NULL, folder, NULL, MS_REMOUNT | MS_BIND, NULL), 0);
        assert_int_equal(watch_volume(&watch, false, &now).items[0].write_error, EROFS);
        disk_watch_deinit(&watch);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_disk_that_was_mounted_read_only_counts_only_for_vital_data),
                cmocka_unit_test(test_a_disk_that_has_been_writable_stays_on_the_list),
                cmocka_unit_test(test_a_read_only_file_system_behind_a_writable_mount_counts_at_once),
        };

        has_namespace = unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
        return cmocka_run_group_tests(tests, NULL, NULL);
}
