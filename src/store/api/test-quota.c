/* The tree's weights, and what the quota makes of them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/random.h"
#include "store/api/quota.h"
#include "store/tree/weight.h"

static void set(Tree *tree, const char *path, Slice value) {
        const Command command = {.kind = COMMAND_SET, .path = slice_from(path), .value = value};

        assert_int_equal(tree_apply(tree, &command, NULL, NULL), 0);
}

static size_t weigh_slowly(const Node *top) {
        size_t weight = 0;

        for (const Node *node = top; node; node = node_next(node, top))
                weight += WEIGHT_OF_NODE + node_path_length(node) + (node->dir ? 0 : value_slice(node->value).length);
        return weight;
}

static void test_weights_follow_every_command_and_growth_is_foreseen(void **state) {
        static const char *const paths[] = {"/1/a", "/1/a/bb", "/1/a/bb/c", "/1/a/d/e/f", "/1/g", "/1/g/h"};
        static const Command forms[] = {
                {.kind = COMMAND_SET, .value = {"long value", 10}},
                {.kind = COMMAND_SET, .value = {"v", 1}, .has_expiry = true, .expiry = TREE_EXPIRY_MIN},
                {.kind = COMMAND_SET, .dir = true},
                {.kind = COMMAND_CREATE, .value = {"new", 3}},
                {.kind = COMMAND_CREATE, .value = {"next", 4}, .unique = true},
                {.kind = COMMAND_UPDATE, .value = {"other", 5}},
                {.kind = COMMAND_COMPARE_AND_SWAP, .value = {"swapped", 7}, .prev_value = {"v", 1}},
                {.kind = COMMAND_DELETE, .recursive = true},
                {.kind = COMMAND_SYNC, .time = TREE_EXPIRY_MIN},
        };
        Random random;
        Tree tree;

        (void)state;
        random_seed(&random, 1);
        assert_int_equal(tree_init(&tree, NULL), 0);
        for (int i = 0; i < 3000; i++) {
                Command command = forms[random_u64(&random) % ARRAY_SIZE(forms)];
                const size_t before = weight_of(tree.root);
                size_t growth = 0;
                int r;

                if (command.kind != COMMAND_SYNC) {
                        command.path = slice_from(paths[random_u64(&random) % ARRAY_SIZE(paths)]);
                        growth = weight_added_by(&tree, &command);
                }
                r = tree_apply(&tree, &command, NULL, NULL);
                assert_true(r >= 0);
                assert_int_equal(max_of(weight_of(tree.root), before), before + (r == 0 ? growth : 0));
                for (const Node *node = tree.root; node; node = node_next(node, tree.root))
                        assert_int_equal(weight_of(node), weigh_slowly(node));
        }
        tree_deinit(&tree);
}

static void test_guarded_keys_are_left_out_once(void **state) {
        const uint64_t empty = WEIGHT_OF_NODE + strlen(TREE_KEYS);
        Guard guard;
        Tree tree;

        (void)state;
        assert_int_equal(tree_init(&tree, NULL), 0);
        assert_int_equal(guard_init(&guard), 0);
        set(&tree, TREE_KEYS FLEET_PREFIXES_KEY "/a", slice_from("/fleet/inner/"));
        set(&tree, TREE_KEYS FLEET_PREFIXES_KEY "/b", slice_from("/fleet/"));
        set(&tree, TREE_KEYS FLEET_PREFIXES_KEY "/c", slice_from("/fleet"));
        set(&tree, "/1/fleet/inner/key", slice_from("value"));
        guard_refresh(&guard, &tree);
        assert_int_equal(quota_used(&guard, &tree), empty);
        assert_int_equal(quota_check(&guard, &tree, empty + 10, 10, NULL), 0);
        assert_int_equal(quota_check(&guard, &tree, empty + 10, 11, NULL), -EDQUOT);
        assert_int_equal(quota_check(&guard, &tree, 0, 11, NULL), 0);
        guard_deinit(&guard);
        tree_deinit(&tree);
}

static void test_large_values_pass_again_when_the_history_has_moved_on(void **state) {
        Tree tree;

        (void)state;
        assert_int_equal(tree_init(&tree, &(TreeOptions){.history_capacity = 2}), 0);
        set(&tree, "/1/key", slice_from("12345"));
        set(&tree, "/1/key", slice_from("12345"));
        assert_int_equal(quota_check_history(&tree, QUOTA_DEFAULT, QUOTA_DEFAULT - 9, NULL), -EDQUOT);
        assert_int_equal(quota_check_history(&tree, 0, QUOTA_DEFAULT - 9, NULL), 0);
        set(&tree, "/1/other", slice_from("1"));
        assert_int_equal(quota_check_history(&tree, QUOTA_DEFAULT, QUOTA_DEFAULT - 9, NULL), 0);
        tree_deinit(&tree);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_weights_follow_every_command_and_growth_is_foreseen),
                cmocka_unit_test(test_guarded_keys_are_left_out_once),
                cmocka_unit_test(test_large_values_pass_again_when_the_history_has_moved_on),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
