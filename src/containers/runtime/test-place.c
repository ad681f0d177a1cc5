/* Places behind links of all kinds, in a root below /tmp. */
#include "containers/runtime/place.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "os/file.h"

static char folder[] = "/tmp/test-place-XXXXXX";
static int root;

static int make_root(void **state) {
        (void)state;
        root = mkdtemp(folder) ? open(folder, O_PATH | O_DIRECTORY) : -1;
        return root < 0 ? -1 : 0;
}

static int remove_root(void **state) {
        (void)state;
        (void)close(root);
        return file_remove_tree(folder, NULL);
}

/* 0: there is nothing. */
static mode_t kind_of(const char *path) {
        struct stat info;

        return fstatat(root, path, &info, AT_SYMLINK_NOFOLLOW) < 0 ? 0 : info.st_mode & S_IFMT;
}

static void test_missing_names_are_made(void **state) {
        (void)state;
        assert_int_equal(place_make(root, "/a//b/", PLACE_FOLDER), 0);
        assert_int_equal(place_make(root, "/a/c/file", PLACE_FILE), 0);
        assert_int_equal(kind_of("a/b"), S_IFDIR);
        assert_int_equal(kind_of("a/c/file"), S_IFREG);
        assert_int_equal(place_make(root, "/a/c/file/more", PLACE_FOLDER), -ENOTDIR);
        assert_int_equal(place_make(root, "/left/alone", PLACE_ONLY_BEHIND_LINKS), 0);
        assert_int_equal(kind_of("left"), 0);
}

static void test_a_dangling_link_gets_its_target_within_the_root(void **state) {
        (void)state;
        assert_int_equal(mkdirat(root, "in", 0755), 0);
        assert_int_equal(symlinkat("../../../far", root, "in/up") | symlinkat("/in/up/away", root, "first"), 0);
        assert_int_equal(place_make(root, "/first/file", PLACE_FILE | PLACE_ONLY_BEHIND_LINKS), 0);
        assert_int_equal(kind_of("far/away/file"), S_IFREG);
        assert_int_equal(kind_of("first"), S_IFLNK);
        assert_int_equal(symlinkat("loop", root, "loop"), 0);
        assert_int_equal(place_make(root, "/loop", PLACE_FOLDER), -ELOOP);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_missing_names_are_made),
                cmocka_unit_test(test_a_dangling_link_gets_its_target_within_the_root),
        };

        return cmocka_run_group_tests(tests, make_root, remove_root);
}
