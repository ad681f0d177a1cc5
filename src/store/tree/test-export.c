/* Exports: what is read in pieces while the tree changes is what was there when it began. */
#include "store/tree/export.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/random.h"
#include "store/tree/restore.h"
#include "store/tree/snapshot.h"

#define NOW ((WallUsec)1500000000 * USEC_PER_SEC)

static void apply(Tree *tree, CommandKind kind, const char *path, const char *value, WallUsec expiry) {
        const Command command = {
                .kind = kind,
                .time = (WallUsec)(1000000000 + tree->index) * USEC_PER_SEC,
                .path = slice_from(path),
                .value = slice_from(value),
                .dir = kind == COMMAND_DELETE,
                .recursive = kind == COMMAND_DELETE,
                .has_expiry = expiry != 0,
                .expiry = expiry,
        };

        (void)tree_apply(tree, &command, NULL, NULL);
}

static void change(Tree *tree, Random *random) {
        static const char *const tops[] = {"/1", "/1/_hidden", "/2/users"};
        const unsigned key = (unsigned)random_below(random, 20), directory = (unsigned)random_below(random, 20);
        char path[64], value[32];
        WallUsec expiry;

        (void)snprintf(path, sizeof(path), "%s/%u/%u", tops[random_below(random, ARRAY_SIZE(tops))], directory, key);
        (void)snprintf(value, sizeof(value), "value %u", (unsigned)random_below(random, 1000));
        if (random_below(random, 8) == 0)
                *strrchr(path, '/') = '\0';
        expiry = random_below(random, 5) == 0 ? (WallUsec)2000000000 * USEC_PER_SEC : 0;
        apply(tree, random_below(random, 4) == 0 ? COMMAND_DELETE : COMMAND_SET, path, value, expiry);
}

/* Between pieces the tree changes if there is `random`. */
static void export_all(Tree *tree, bool with_users, Random *random, Buffer *bytes) {
        _cleanup_(export_freep) TreeExport *export = export_new(tree, with_users, NOW);
        int r;

        assert_non_null(export);
        do {
                r = export_write(export, bytes, buffer_length(bytes) + (random ? 100 : 1 << 20));
                for (int i = 0; random && i < 3; i++)
                        change(tree, random);
        } while (r > 0);
        assert_int_equal(r, 0);
}

static void test_an_export_is_not_changed_by_what_happens_meanwhile(void **state) {
        (void)state;
        for (uint64_t seed = 1; seed <= 200; seed++) {
                _cleanup_buffer_ Buffer at_once = BUFFER_INIT, meanwhile = BUFFER_INIT;
                Random random;
                Tree tree;

                random_seed(&random, seed);
                assert_int_equal(tree_init(&tree, NULL), 0);
                for (uint64_t i = random_below(&random, 300); i > 0; i--)
                        change(&tree, &random);
                export_all(&tree, true, NULL, &at_once);
                export_all(&tree, true, &random, &meanwhile);
                assert_int_equal(buffer_length(&at_once), buffer_length(&meanwhile));
                assert_memory_equal(buffer_data(&at_once), buffer_data(&meanwhile), buffer_length(&at_once));
                tree_deinit(&tree);
        }
}

static bool has(const Tree *tree, const char *path) {
        const Node *node;

        return tree_find(tree, slice_from(path), &node, NULL) == 0;
}

static void test_an_export_is_read_as_a_snapshot(void **state) {
        static const char *const paths[] = {"/1/a/b", "/1/_hidden/c", "/2/users/root"};

        (void)state;
        for (int with_users = 0; with_users < 2; with_users++) {
                _cleanup_(snapshot_reader_freep) SnapshotReader *reader = NULL;
                _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
                Tree tree, copy;

                assert_int_equal(tree_init(&tree, NULL), 0);
                assert_int_equal(tree_init(&copy, NULL), 0);
                for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                        apply(&tree, COMMAND_SET, paths[i], "x", 0);
                apply(&tree, COMMAND_SET, "/0/members/1", "x", 0);
                export_all(&tree, with_users, NULL, &bytes);
                assert_int_equal(snapshot_reader_new(NULL, &reader), 0);
                assert_int_equal(snapshot_reader_feed(reader, buffer_slice(&bytes), NULL), 0);
                assert_int_equal(snapshot_reader_finish(reader, &copy, NULL), 0);
                assert_int_equal(copy.index, tree.index);
                assert_int_equal(history_at(&copy.history, 0)->time, NOW);
                assert_true(has(&copy, "/1/a/b") && has(&copy, "/1/_hidden/c") && !has(&copy, "/0/members"));
                assert_int_equal(has(&copy, "/2/users/root"), with_users);
                tree_deinit(&tree);
                tree_deinit(&copy);
        }
}

static WallUsec expiry_of(const Tree *tree, const char *path) {
        const Node *node;

        assert_int_equal(tree_find(tree, slice_from(path), &node, NULL), 0);
        return node->expiry->at;
}

static void test_a_tree_that_goes_on_later_keeps_what_was_left_to_live(void **state) {
        const Command expire = {.kind = COMMAND_SYNC, .time = 3 * NOW + 15};
        const WatchOptions early = {.path = slice_from("/1"), .recursive = true, .since = 2};
        Watcher *watcher;
        Tree tree;

        (void)state;
        assert_int_equal(tree_init(&tree, NULL), 0);
        apply(&tree, COMMAND_SET, "/1/stays", "x", 0);
        apply(&tree, COMMAND_SET, "/1/first", "x", NOW + 10);
        apply(&tree, COMMAND_SET, "/1/then", "x", NOW + 20);
        assert_int_equal(tree_rebase(&tree, 1000, NOW, 3 * NOW), 0);
        assert_int_equal(tree.index, 1000);
        assert_int_equal(expiry_of(&tree, "/1/first"), 3 * NOW + 10);
        assert_int_equal(tree_watch(&tree, &early, &watcher, NULL), TREE_INDEX_CLEARED);
        assert_int_equal(tree_apply(&tree, &expire, NULL, NULL), 0);
        assert_true(has(&tree, "/1/stays") && !has(&tree, "/1/first") && has(&tree, "/1/then"));
        assert_int_equal(tree.index, 1001);
        tree_deinit(&tree);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_an_export_is_not_changed_by_what_happens_meanwhile),
                cmocka_unit_test(test_an_export_is_read_as_a_snapshot),
                cmocka_unit_test(test_a_tree_that_goes_on_later_keeps_what_was_left_to_live),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
