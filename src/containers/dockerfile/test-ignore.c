#include "base/random.h"
#include "base/test-seeds.h"
#include "base/text.h"
#include "containers/dockerfile/ignore.h"

#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "containers/dockerfile/glob.h"

static bool ignored(const char *patterns, const char *path) {
        _cleanup_string_list_ StringList list = {0};
        Error error;

        assert_int_equal(ignore_parse(slice_from(patterns), &list, &error), 0);
        return ignore_matches(&list, path);
}

static void test_patterns(void **state) {
        (void)state;
        assert_true(ignored("*.log", "x.log"));
        assert_false(ignored("*.log", "a/x.log"));
        assert_true(ignored("**/*.log", "x.log"));
        assert_true(ignored("**/*.log", "a/b/x.log"));
        assert_true(ignored("a/**", "a/b/c"));
        assert_true(ignored("a/b", "a/b/c/d"));
        assert_true(ignored("/a/./b/", "a/b"));
        assert_true(ignored("a[0-9].?", "a7.c"));
        assert_false(ignored("a[^0-9]", "a7"));
        assert_true(ignored("\\*", "*"));
        assert_false(ignored("\\?", "a"));
        assert_false(ignored("# *\n\n  \n", "a"));
}

static void test_last_pattern_counts(void **state) {
        (void)state;
        assert_false(ignored("*.log\n!y.log\n", "y.log"));
        assert_true(ignored("!y.log\r\n*.log\r\n", "y.log"));
        assert_false(ignored("a\n!a/keep", "a/keep/x"));
}

static void test_exceptions_keep_a_folder_open(void **state) {
        _cleanup_string_list_ StringList list = {0};
        Error error;

        (void)state;
        assert_int_equal(ignore_parse(slice_from("a\nb\n!a/keep"), &list, &error), 0);
        assert_true(ignore_may_have_exceptions(&list, "a"));
        assert_false(ignore_may_have_exceptions(&list, "b"));
        assert_true(ignore_parse(slice_from("!"), &list, &error) < 0);
}

/* Nothing takes longer than pattern times path. */
static void test_many_stars_cost_little(void **state) {
        char pattern[2001], path[2001];

        (void)state;
        for (size_t i = 0; i < 2000; i++)
                pattern[i] = i % 2 ? 'a' : '*';
        memset(path, 'a', 2000);
        pattern[2000] = path[2000] = '\0';
        path[1999] = 'b';
        assert_false(glob_match(pattern, path, true));
}

/* As find would judge the path or a folder above it. */
static bool is_skipped(const char *patterns, const char *path) {
        _cleanup_string_list_ StringList list = {0}, skips = {0};
        _cleanup_free_ char *part = str_printf("./%s", path);

        assert_int_equal(ignore_parse(slice_from(patterns), &list, NULL), 0);
        assert_int_equal(ignore_list_skips(&list, &skips), 0);
        for (size_t i = 0; i < skips.length; i++)
                *strchr(skips.items[i], '\t') = '\0';
        for (; strchr(part, '/'); *strrchr(part, '/') = '\0')
                for (size_t i = 0; i < skips.length; i++)
                        if (fnmatch(skips.items[i], part, 0) == 0 &&
                            fnmatch(strchr(skips.items[i], '\0') + 1, part, 0) != 0)
                                return true;
        return false;
}

static void test_find_skips_the_usual_large_folders(void **state) {
        (void)state;
        assert_true(is_skipped("node_modules\n*.md\n!README.md", "node_modules/a"));
        assert_true(is_skipped("**/node_modules", "web/node_modules/a"));
        assert_true(is_skipped("data*", "data-old/a"));
        assert_false(is_skipped("*.log", "a/x.log"));
}

/* As the walk of a build's context decides. */
static bool is_left_out(const char *patterns, const char *path) {
        _cleanup_string_list_ StringList list = {0};
        _cleanup_free_ char *folder = strdup(path);

        assert_int_equal(ignore_parse(slice_from(patterns), &list, NULL), 0);
        while (strchr(folder, '/')) {
                *strrchr(folder, '/') = '\0';
                if (ignore_matches(&list, folder) && !ignore_may_have_exceptions(&list, folder))
                        return true;
        }
        return ignore_matches(&list, path);
}

static void append_random_path(Random *random, const char *const *parts, size_t count, Buffer *to) {
        for (uint64_t left = 1 + random_below(random, 3); left > 0; left--)
                (void)buffer_printf(to, "%s%s", parts[random_below(random, count)], left > 1 ? "/" : "");
}

static void test_find_skips_nothing_that_is_needed(void **state) {
        static const char *const parts[] = {"a", "b", "ab", "a.x", "*", "a*", "*.x", "**", "?"};
        const size_t names = 4;

        (void)state;
        for (uint64_t seed = 0; seed < test_seeds(50000); seed++) {
                _cleanup_buffer_ Buffer patterns = BUFFER_INIT, path = BUFFER_INIT;
                Random random;

                random_seed(&random, seed);
                for (uint64_t lines = 1 + random_below(&random, 3); lines > 0; lines--) {
                        (void)buffer_append_string(&patterns, random_chance(&random, 1, 3) ? "\n!" : "\n");
                        append_random_path(&random, parts, ARRAY_SIZE(parts), &patterns);
                }
                append_random_path(&random, parts, names, &path);
                if (is_skipped(text_of(&patterns), text_of(&path)) && !is_left_out(text_of(&patterns), text_of(&path)))
                        fail_msg("%s is skipped by:%s", text_of(&path), text_of(&patterns));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_patterns),
                cmocka_unit_test(test_last_pattern_counts),
                cmocka_unit_test(test_exceptions_keep_a_folder_open),
                cmocka_unit_test(test_many_stars_cost_little),
                cmocka_unit_test(test_find_skips_the_usual_large_folders),
                cmocka_unit_test(test_find_skips_nothing_that_is_needed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
