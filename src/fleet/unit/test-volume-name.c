/* What Volume= may name, and how its lines are read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/fleet-options.h"

static void test_names_are_strict(void **state) {
        static const char *const good[] = {"db", "0_a.b-c", "/srv", "/srv/my data", "/srv/.hidden", "/d\xc3\xa4ta"};
        static const char *const bad[] = {"",           "a",     "_db",     "a b",    "srv/db", "db:/data",
                                          "/srv:/data", "/",     "/a/../b", "/a/./b", "/a//b",  "/a\nb",
                                          "/\xff",      "db-%H", "${DB}",   "../x"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(good); i++)
                assert_int_equal(volume_name_check(good[i], NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_true(volume_name_check(bad[i], NULL) < 0);
        assert_true(volume_contains("/srv/db", "/srv/db/wal"));
        assert_false(volume_contains("/srv/db", "/srv/db2"));
}

static void test_lines_add_up(void **state) {
        static const char text[] = "[X-Fleet]\nVolume=db-%i \\\n  /srv//a/\nVolume=\"/srv/b c\" \"/srv/a\"\n";
        _cleanup_string_list_ StringList volumes = {0};

        (void)state;
        assert_int_equal(unit_text_volumes(slice_from(text), "db@7.service", &volumes), 0);
        assert_int_equal(volumes.length, 3);
        assert_string_equal(volumes.items[0], "db-7");
        assert_string_equal(volumes.items[1], "/srv/a");
        assert_string_equal(volumes.items[2], "/srv/b c");
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_names_are_strict),
                                           cmocka_unit_test(test_lines_add_up)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
