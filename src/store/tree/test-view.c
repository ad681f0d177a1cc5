/* Views against copies of the tree that were made at the same moment. */
#include "store/tree/view.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/test-seeds.h"

static void describe(Buffer *text, ViewStep step, const ViewNode *node) {
        assert_int_equal(buffer_printf(text, "%d %.*s=%.*s %d %lld %llu %llu\n", step, (int)node->path.length,
                                       node->path.data ?: "", (int)node->value.length, node->value.data ?: "",
                                       node->dir, node->has_expiry ? (long long)node->expiry : -1,
                                       (unsigned long long)node->created, (unsigned long long)node->modified),
                         0);
}

/* Up to `steps` of them. */
static ViewStep read_some(TreeView *view, Buffer *text, size_t steps) {
        ViewStep step = VIEW_NODE;

        while (steps-- > 0 && step != VIEW_END && step != VIEW_LOST) {
                ViewNode node;

                step = view_next(view, &node);
                if (step != VIEW_END && step != VIEW_LOST)
                        describe(text, step, &node);
        }
        return step;
}

static const Node *find(const Tree *tree, const char *path) {
        const Node *node;

        return tree_find(tree, slice_from(path), &node, NULL) == 0 ? node : NULL;
}

/* Few names, some of which are beginnings of others or sort around the slash, so that all kinds of changes meet. */
static void change(Tree *tree, Random *random) {
        static const char *const names[] = {"a", "a-", "a0", "b", "_h", "c"};
        Command command = {.kind = COMMAND_SET, .time = (WallUsec)(1000000000 + tree->index) * 1000000};
        char path[64], value[32];
        int used = snprintf(path, sizeof(path), "/1/t");
        uint64_t what = random_below(random, 10);

        for (uint64_t depth = 1 + random_below(random, 4); depth > 0; depth--)
                used += snprintf(path + used, sizeof(path) - (size_t)used, "/%s",
                                 names[random_below(random, ARRAY_SIZE(names))]);
        (void)snprintf(value, sizeof(value), "v%u", (unsigned)random_below(random, 1000));
        command.path = slice_from(path);
        if (what < 3)
                command = (Command){.kind = COMMAND_DELETE, .path = command.path, .dir = true, .recursive = true};
        else if (what == 3)
                command = (Command){.kind = COMMAND_SYNC, .time = command.time};
        else if (what == 4)
                command.dir = true;
        else {
                command.value = slice_from(value);
                command.has_expiry = what == 5;
                command.expiry = command.has_expiry ? command.time + 20000000 : 0;
        }
        (void)tree_apply(tree, &command, NULL, NULL);
}

static void test_a_view_says_what_was_there_when_it_began(void **state) {
        static char b[] = "/1/t/b", deeper[] = "/1/t/a/a-";
        static char *omitted[] = {b, deeper};

        (void)state;
        for (uint64_t seed = 1; seed <= test_seeds(3000); seed++) {
                Random random;
                Tree tree;

                random_seed(&random, seed);
                assert_int_equal(tree_init(&tree, NULL), 0);
                for (uint64_t i = random_below(&random, 200); i > 0; i--)
                        change(&tree, &random);
                assert_int_equal(
                        tree_apply(&tree, &(Command){.kind = COMMAND_SET, .path = slice_from("/1/t/x")}, NULL, NULL),
                        0);
                for (int round = 0; round < 3; round++) {
                        _cleanup_buffer_ Buffer wanted = BUFFER_INIT, got = BUFFER_INIT;
                        const char *top = random_chance(&random, 1, 2) && find(&tree, "/1/t/a") ? "/1/t/a" : "/1/t";
                        bool recursive = random_chance(&random, 3, 4);
                        StringList omit = {.items = omitted, .length = random_below(&random, 2) * ARRAY_SIZE(omitted)};
                        _cleanup_(view_freep) TreeView *at_once = view_new(&tree, find(&tree, top), recursive, &omit);
                        _cleanup_(view_freep) TreeView *view = view_new(&tree, find(&tree, top), recursive, &omit);

                        assert_int_equal(read_some(at_once, &wanted, SIZE_MAX), VIEW_END);
                        assert_false(omit.length > 0 && strstr(buffer_string(&wanted), " /1/t/b="));
                        while (read_some(view, &got, 1 + random_below(&random, 8)) != VIEW_END) {
                                view_pause(view);
                                for (uint64_t i = random_below(&random, 6); i > 0; i--)
                                        change(&tree, &random);
                        }
                        if (strcmp(buffer_string(&wanted), buffer_string(&got)) != 0)
                                fail_msg("seed %u:\n%s\nbut was read as\n%s", (unsigned)seed, buffer_string(&wanted),
                                         buffer_string(&got));
                        if (!find(&tree, "/1/t"))
                                break;
                }
                tree_deinit(&tree);
        }
}

/* Also when the whole directory goes, and the tree with it. */
static void test_a_view_ends_when_too_much_has_changed(void **state) {
        _cleanup_buffer_ Buffer got = BUFFER_INIT;
        _cleanup_free_ char *value = malloc(8 << 20);
        _cleanup_(view_freep) TreeView *view = NULL;
        Tree tree;

        (void)state;
        memset(value, 'x', 8 << 20);
        assert_int_equal(tree_init(&tree, NULL), 0);
        for (int i = 0; i < 20; i++) {
                char path[32];

                (void)snprintf(path, sizeof(path), "/1/t/%d", i);
                assert_int_equal(
                        tree_apply(&tree,
                                   &(Command){.kind = COMMAND_SET, .path = slice_from(path), .value = {value, 8 << 20}},
                                   NULL, NULL),
                        0);
        }
        view = view_new(&tree, find(&tree, "/1/t"), true, NULL);
        assert_int_equal(read_some(view, &got, 1), VIEW_ENTER);
        view_pause(view);
        assert_int_equal(tree_apply(&tree,
                                    &(Command){.kind = COMMAND_DELETE, .path = slice_from("/1/t"), .recursive = true},
                                    NULL, NULL),
                         0);
        assert_int_equal(read_some(view, &got, 1), VIEW_LOST);
        tree_deinit(&tree);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_view_says_what_was_there_when_it_began),
                cmocka_unit_test(test_a_view_ends_when_too_much_has_changed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
