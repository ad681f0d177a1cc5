#include "containers/image/large.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdio.h>
#include <sys/stat.h>

#include "os/file.h"

static char folder[64];

static void write_file(const char *path) {
        assert_int_equal(file_replace(path, 0600, slice_from("text"), false, NULL), 0);
}

static int set_up(void **state) {
        (void)state;
        (void)snprintf(folder, sizeof(folder), "/tmp/test-large-XXXXXX");
        if (!mkdtemp(folder) || chdir(folder) < 0 || mkdir("sha256", 0700) < 0 ||
            file_make_folder("layers/b", 0700, NULL) < 0)
                return -1;
        write_file("sha256/a");
        write_file("layers/b/file");
        return 0;
}

static int tear_down(void **state) {
        (void)state;
        return chdir("/") < 0 ? -1 : file_remove_tree(folder, NULL);
}

static void protect(void) {
        _cleanup_string_list_ StringList names = {0};

        assert_int_equal(string_list_add(&names, "sha256/a"), 0);
        assert_int_equal(string_list_add(&names, "layers/b"), 0);
        assert_int_equal(large_protect(folder, &names, NULL), 0);
        assert_int_equal(access("layers/b/file", F_OK), 0);
}

/* What release 0.2.0 does at its start. */
static void sweep(void) {
        assert_int_equal(file_remove_tree("sha256/a", NULL), 0);
        assert_int_equal(file_remove_tree("layers/b", NULL), 0);
}

static void restore(void) {
        assert_int_equal(large_restore(folder, NULL), 0);
        assert_int_equal(access("sha256/a", F_OK), 0);
        assert_int_equal(access("layers/b/file", F_OK), 0);
}

static void test_protected_files_come_back(void **state) {
        (void)state;
        protect();
        protect();
        sweep();
        restore();
}

static void test_move_that_was_cut_off_is_made_again(void **state) {
        (void)state;
        assert_int_equal(file_make_folder("large/layers", 0700, NULL), 0);
        assert_int_equal(symlink("../large/layers/b", "large/layers/b"), 0);
        restore();
        protect();
        sweep();
        restore();
}

static void test_layer_that_the_old_release_fetched_again_stays(void **state) {
        (void)state;
        protect();
        sweep();
        assert_int_equal(mkdir("layers/b", 0700), 0);
        write_file("layers/b/file");
        restore();
        protect();
        sweep();
        restore();
}

static void test_only_images_beyond_the_old_limits_are_large(void **state) {
        _cleanup_image_config_ ImageConfig config = {.json_values = 65536};
        Manifest manifest = {.layer_count = 64, .layers = {{.size = UINT64_C(64) << 30}}};

        (void)state;
        for (int i = 0; i < 4096; i++)
                assert_int_equal(string_list_take(&config.ports, str_printf("%d/udp", i)), 0);
        assert_int_equal(string_list_take(&config.labels, str_printf("a=%65534s", "")), 0);
        assert_false(large_is_needed(&manifest, &config));
        assert_true(large_is_needed(&(Manifest){.layer_count = 65}, &config));
        assert_true(large_is_needed(&manifest, &(ImageConfig){.json_values = 65537}));
        manifest.layers[0].size++;
        assert_true(large_is_needed(&manifest, &config));
        manifest.layers[0].size--;
        assert_int_equal(string_list_take(&config.labels, str_printf("b=%65537s", "")), 0);
        assert_true(large_is_needed(&manifest, &config));
        string_list_deinit(&config.labels);
        assert_int_equal(string_list_add(&config.ports, "80/tcp"), 0);
        assert_true(large_is_needed(&manifest, &config));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_protected_files_come_back),
                TEST(test_move_that_was_cut_off_is_made_again),
                TEST(test_layer_that_the_old_release_fetched_again_stays),
                cmocka_unit_test(test_only_images_beyond_the_old_limits_are_large),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
