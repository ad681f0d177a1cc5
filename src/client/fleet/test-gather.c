/* A folder's way into a bundle and out of it again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <sys/stat.h>

#include "client/fleet/gather.h"
#include "fleet/secrets/bundle.h"
#include "fleet/secrets/unpack.h"
#include "os/file.h"

static char top[] = "/tmp/test-gather-XXXXXX";

static int set_up(void **state) {
        (void)state;
        if (!mkdtemp(top) || chdir(top) < 0 || mkdir("site", 0750) < 0 || mkdir("site/d", 0700) < 0 ||
            mkdir("outside", 0700) < 0)
                return -1;
        return file_replace("site/z", 0640, slice_from("zz"), false, NULL)
                       ?: symlink("../../outside", "site/d/link") ?: symlink("site", "named");
}

static int tear_down(void **state) {
        (void)state;
        return file_remove_tree(top, NULL);
}

/* Takes the entries. */
static Slice pack(FilesGathered *gathered, Buffer *to) {
        json_auto_t *bundle = json_pack("{si,so}", "format", 1, "files", take_ptr(gathered->files));
        _cleanup_free_ char *text = json_dumps(bundle, 0);

        assert_int_equal(bundle_pack(slice_from(text), to, NULL), 0);
        return buffer_text(to);
}

static void test_a_folder_comes_out_as_it_went_in(void **state) {
        static const char *const paths[] = {"a/b", "a/b/d", "a/b/d/link", "a/b/z"};
        _cleanup_buffer_ Buffer first = BUFFER_INIT, second = BUFFER_INIT;
        FilesGathered gathered = {0}, again = {0};
        struct stat status;

        (void)state;
        assert_int_equal(files_gather(&gathered, "named/", "a/b", NULL), 0);
        assert_int_equal(gathered.bytes, 2);
        assert_int_equal(json_array_size(gathered.files), ARRAY_SIZE(paths));
        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                assert_string_equal(json_string_value(json_object_get(json_array_get(gathered.files, i), "path")),
                                    paths[i]);
        assert_int_equal(unpack("unit", (Slice[]){pack(&gathered, &first)}, 1, NULL, NULL), 0);
        assert_true(stat("unit", &status) == 0 && (status.st_mode & ALLPERMS) == 0700);
        assert_true(stat("unit/a", &status) == 0 && (status.st_mode & ALLPERMS) == 0755);
        assert_int_equal(files_gather(&again, "unit/a/b", "a/b", NULL), 0);
        assert_true(slice_equals(pack(&again, &second), buffer_text(&first)));
}

static void test_one_bundle_cannot_write_through_a_link_of_another(void **state) {
        _cleanup_buffer_ Buffer first = BUFFER_INIT, second = BUFFER_INIT;
        FilesGathered links = {0}, below = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(files_gather(&links, "site/d", "d", NULL), 0);
        assert_int_equal(files_gather_text(&below, slice_from(""), "d/link/planted", 0644, 0, 0, NULL), 0);
        assert_int_equal(unpack("unit", (Slice[]){pack(&links, &first), pack(&below, &second)}, 2, NULL, &error),
                         -EEXIST);
        assert_non_null(strstr(error.text, "d/link/planted collides"));
        assert_true(access("outside/planted", F_OK) < 0 && access("unit", F_OK) < 0);
}

static void test_a_failure_adds_nothing(void **state) {
        FilesGathered gathered = {0};

        (void)state;
        assert_int_equal(files_gather(&gathered, "site/z", "z", NULL), 0);
        assert_int_equal(files_gather(&gathered, "missing", "m", NULL), -ENOENT);
        assert_int_equal(file_replace("site/large", 0600, slice_from(""), false, NULL), 0);
        assert_int_equal(truncate("site/large", BUNDLE_BYTES_MAX - 2), 0);
        assert_int_equal(files_gather(&gathered, "site", "site", NULL), -EFBIG);
        assert_int_equal(mkfifo("site/d/pipe", 0600), 0);
        assert_int_equal(files_gather(&gathered, "site", "site", NULL), -EINVAL);
        assert_true(gathered.bytes == 2 && json_array_size(gathered.files) == 1);
        assert_int_equal(files_gather(&gathered, "site/large", "fits", NULL), 0);
        json_decref(gathered.files);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_folder_comes_out_as_it_went_in),
                cmocka_unit_test(test_one_bundle_cannot_write_through_a_link_of_another),
                cmocka_unit_test(test_a_failure_adds_nothing),
        };

        return cmocka_run_group_tests(tests, set_up, tear_down);
}
