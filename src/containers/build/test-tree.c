/* Links, patterns and copies in a small tree of the test's own. */
#include "containers/build/tree.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>

#include "containers/build/tree-copy.h"
#include "os/file.h"

static char root[] = "/tmp/faering-test-XXXXXX";

static int make_tree(void **state) {
        static const char *const files[] = {"a/b/one.c", "a/b/two.h", "a/three.c", "z"};
        static const char *const links[][2] = {
                {"/a", "absolute"}, {"../../../../a/b", "a/up"}, {"loop", "loop"}, {"/no/where", "dangling"}};

        (void)state;
        if (!mkdtemp(root) || chdir(root) < 0 || file_make_folder("a/b", 0755, NULL) < 0)
                return -1;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (mknod(files[i], S_IFREG | 0644, 0) < 0)
                        return -1;
        for (size_t i = 0; i < ARRAY_SIZE(links); i++)
                if (symlink(links[i][0], links[i][1]) < 0)
                        return -1;
        return link("a/three.c", "a/same");
}

static int remove_tree(void **state) {
        (void)state;
        return file_remove_tree(root, NULL);
}

static void test_no_link_leads_out(void **state) {
        static const char *const cases[][2] = {
                {"/absolute/b", "/a/b"}, {"a/up/one.c", "/a/b/one.c"},  {"a/up/..", "/a"},
                {"../../z", "/z"},       {"dangling/x", "/no/where/x"}, {"/", ""}};
        char *path = NULL;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                assert_int_equal(tree_follow(root, cases[i][0], &path, NULL), 0);
                assert_string_equal(path + strlen(root), cases[i][1]);
                free(path);
        }
        assert_int_equal(tree_follow(root, "loop", &path, NULL), -ELOOP);
}

static int note(void *userdata, const TreeEntry *entry, Error *error) {
        (void)error;
        return entry->is_left ? 0 : buffer_printf(userdata, entry->only_leads ? "(%s) " : "%s ", entry->below);
}

static void assert_walk(const char *pattern, const char *exclude, const char *exception, const char *wanted) {
        _cleanup_string_list_ StringList excludes = {0};
        _cleanup_buffer_ Buffer seen = BUFFER_INIT;

        assert_true(string_list_add(&excludes, exclude) == 0 && string_list_add(&excludes, exception) == 0);
        assert_int_equal(tree_walk(&(TreeWalk){.top = root,
                                               .pattern = pattern,
                                               .excludes = &excludes,
                                               .visit = note,
                                               .userdata = &seen},
                                   NULL),
                         0);
        assert_string_equal(buffer_string(&seen), wanted);
}

static void test_folders_come_only_for_what_is_wanted_in_them(void **state) {
        (void)state;
        assert_walk("**/*.c", "none", "none", " (/a) (/a/b) /a/b/one.c /a/three.c ");
        assert_walk("a/b", "**/*.h", "none", " (/a) /a/b /a/b/one.c ");
        assert_walk(NULL, "*", "!a/b/*.h", " (/a) (/a/b) /a/b/two.h ");
        assert_walk("a/*.txt", "none", "none", " ");
}

static void test_a_wildcard_matches_one_name(void **state) {
        _cleanup_string_list_ StringList matches = {0};

        (void)state;
        assert_int_equal(tree_match(root, "a*/*.c", &matches, NULL), 0);
        assert_int_equal(matches.length, 1);
        assert_string_equal(matches.items[0], "/a/three.c");
}

static void test_only_the_classic_builder_puts_a_folder_in_place_of_a_file(void **state) {
        TreeCopy copy = {.from = "a", .to = "copy", .rules = BUILD_BUILDKIT, .mode = "u+x"};
        struct stat first, second;
        Error error = ERROR_NONE;

        (void)state;
        assert_true(mkdir("copy", 0700) == 0 && symlink("/tmp", "copy/b") == 0);
        assert_int_equal(tree_copy(&copy, &error), -EEXIST);
        assert_non_null(strstr(error.text, "copy/b"));
        copy.rules = BUILD_CLASSIC;
        assert_int_equal(tree_copy(&copy, &error), 0);
        assert_true(lstat("copy/b", &first) == 0 && S_ISDIR(first.st_mode));
        assert_true(lstat("copy/same", &first) == 0 && lstat("copy/three.c", &second) == 0 &&
                    first.st_ino == second.st_ino && (first.st_mode & S_IXUSR));
        assert_true(lstat("copy", &first) == 0 && (first.st_mode & 0777) == 0700);
        assert_int_equal(file_remove_tree("copy", NULL), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_link_leads_out),
                cmocka_unit_test(test_folders_come_only_for_what_is_wanted_in_them),
                cmocka_unit_test(test_a_wildcard_matches_one_name),
                cmocka_unit_test(test_only_the_classic_builder_puts_a_folder_in_place_of_a_file),
        };

        return cmocka_run_group_tests(tests, make_tree, remove_tree);
}
