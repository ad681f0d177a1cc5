/* Which application a command without a name gets. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/choice.h"

enum { APPS_MAX = 2 };

typedef struct Deployed {
        const char *name, *folder, *remote;
        bool is_removed;
} Deployed;

static void set_origin(Origin *origin, const char *folder, const char *remote) {
        origin->folder = folder ? strdup(folder) : NULL;
        if (remote)
                assert_int_equal(origin_add_remote(origin, slice_from(remote)), 0);
}

/* The command is typed in a:/shop/sub. The project lies in a:/shop, is called "shop", and has the remote "git/shop". */
static void expect(bool is_named, const Deployed apps[static APPS_MAX], const char *reading, const char *changing) {
        _cleanup_(origin_deinit) Origin origin = {0};
        _cleanup_string_list_ StringList names = {0};
        Head heads[APPS_MAX] = {0};

        set_origin(&origin, "a:/shop", "git/shop");
        for (size_t i = 0; i < APPS_MAX && apps[i].name; i++) {
                assert_int_equal(string_list_add(&names, apps[i].name), 0);
                set_origin(&heads[i].options.origin, apps[i].folder, apps[i].remote);
                heads[i].is_removed = apps[i].is_removed;
        }
        for (int changes = 0; changes < 2; changes++) {
                const char *name = NULL;
                const int r = app_choose_by_folder(&(FolderFacts){"shop", is_named, &origin, "a:/shop/sub"}, &names,
                                                   heads, changes, &name, &(Error){0});

                assert_string_equal(r == -ENOENT     ? "none"
                                    : r == -ENOTUNIQ ? "doubt"
                                                     : name,
                                    changes ? changing : reading);
        }
        for (size_t i = 0; i < APPS_MAX; i++)
                head_deinit(&heads[i]);
}

#define APPS(...) ((const Deployed[APPS_MAX]){__VA_ARGS__})

static void test_the_folders_own_application_is_found_under_any_name(void **state) {
        (void)state;
        expect(false, APPS({.name = "shop", .folder = "a:/shop"}), "shop", "shop");
        expect(false, APPS({.name = "trial", .folder = "a:/shop"}, {.name = "blog", .folder = "a:/blog"}), "trial",
               "trial");
        expect(false, APPS({.name = "shop", .folder = "b:/shop", .remote = "git/shop"}), "shop", "shop");
        expect(true, APPS({.name = "shop", .folder = "b:/other", .remote = "git/other"}), "shop", "shop");
        expect(false,
               APPS({.name = "shop", .folder = "a:/shop", .is_removed = true}, {.name = "trial", .folder = "a:/shop"}),
               "trial", "trial");
}

static void test_a_stranger_is_never_changed(void **state) {
        (void)state;
        expect(false, APPS({.name = "shop", .folder = "b:/shop", .remote = "git/other"}), "none", "none");
        expect(false,
               APPS({.name = "shop", .folder = "b:/shop", .remote = "git/other"},
                    {.name = "mine", .folder = "a:/shop"}),
               "mine", "mine");
        expect(false, APPS({.name = "shop", .folder = "b:/shop"}), "shop", "doubt");
        expect(false, APPS({.name = "shop"}), "shop", "doubt");
        expect(false, APPS({.name = "live", .folder = "a:/live", .remote = "git/shop"}), "none", "none");
}

static void test_several_are_not_guessed_at(void **state) {
        (void)state;
        expect(false, APPS({.name = "trial", .folder = "a:/shop"}, {.name = "shop", .folder = "a:/shop"}), "shop",
               "doubt");
        expect(true, APPS({.name = "trial", .folder = "a:/shop"}, {.name = "shop", .folder = "b:/shop"}), "shop",
               "doubt");
        expect(false, APPS({.name = "trial", .folder = "a:/shop"}, {.name = "shop", .folder = "b:/shop"}), "doubt",
               "doubt");
        expect(false, APPS({.name = "one", .folder = "a:/shop"}, {.name = "two", .folder = "a:/shop"}), "doubt",
               "doubt");
        expect(false,
               APPS({.name = "shop", .folder = "a:/shop"},
                    {.name = "sub", .folder = "a:/shop/sub", .remote = "git/other"}),
               "shop", "doubt");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_folders_own_application_is_found_under_any_name),
                cmocka_unit_test(test_a_stranger_is_never_changed),
                cmocka_unit_test(test_several_are_not_guessed_at),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
