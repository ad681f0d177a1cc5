/* SameData= and StatusRole=: which volumes belong together, and what is refused. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/same-data.h"
#include "fleet/unit/validate.h"

#define ROLES "Network=n\nRole=whole tcp://localhost:1\nRole=db tcp://localhost:2\n"

static void parse(const char *lines, UnitFile *file) {
        _cleanup_free_ char *text = str_printf("[X-Fleet]\n%s\n", lines);

        assert_int_equal(unitfile_parse(file, slice_from(text), NULL, NULL), 0);
}

static void test_a_pattern_stands_for_numbers_only(void **state) {
        static const char *const fitting[] = {"db.1.7z", "db.12.7z", "db.0.7z"};
        static const char *const others[] = {"db..7z",   "db.old.7z", "db.1.2.7z", "db.1.7z2",
                                             "xdb.1.7z", "db.1",      "",          "db.*.7z"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(fitting); i++)
                assert_true(same_data_fits("db.*.7z", fitting[i]));
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_false(same_data_fits("db.*.7z", others[i]));
        assert_true(same_data_fits("db*1", "db211"));
        assert_false(same_data_fits("db", "db"));
}

static void test_each_volume_has_its_pattern(void **state) {
        _cleanup_unit_requirements_ UnitRequirements read = {0}, copy = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        (void)state;
        parse("SameData=true\nVolume=%p-%i log%i\n" ROLES "StatusRole=Whole", &file);
        assert_int_equal(unit_validate_keys(&file, "db@.service", NULL), 0);
        assert_int_equal(unit_requirements_read(&file, "db@12.service", &read), 0);
        assert_int_equal(unit_requirements_copy(&read, &copy), 0);
        assert_string_equal(same_data_pattern_in(&copy, "db-12"), "db-*");
        assert_string_equal(same_data_volume_in(&copy, "log*"), "log12");
        assert_null(same_data_pattern_in(&copy, "db-1"));
        assert_string_equal(unit_networking_main_role(&copy.networking)->name, "db");
}

static void test_what_cannot_hold_is_refused(void **state) {
        static const char *const cases[][3] = {
                {"db@1.service", "SameData=true", "needs Volume="},
                {"db@1.service", "SameData=true\nVolume=a-%i bb", "not so for bb"},
                {"db@1.service", "SameData=true\nVolume=a-%i a-1", "not so for a-1"},
                {"db@1.service", "SameData=true\nVolume=a-%i-%i", "not so for a-1-1"},
                {"db@one.service", "SameData=true\nVolume=a-%i", "not so for a-one"},
                {"db.service", "SameData=true\nVolume=aa", "not so for aa"},
                {"db@1.service", "SameData=true\nVolume=/srv/%i", "is a path"},
                {"db@1.service", "SameData=true\nVolume=a%i\nTogether=x", "Together="},
                {"db@1.service", "SameData=true\nVolume=a%i\nCopyEvery=1h\nRecoverAfter=1h", "RecoverAfter="},
                {"db@1.service", ROLES "StatusRole=other", "no earlier line"},
                {"db@1.service", "Network=n\nRole=a tcp://localhost:1 optional\nStatusRole=a", "optional role"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_unitfile_ UnitFile file = {0};
                Error error = ERROR_NONE;

                parse(cases[i][1], &file);
                if (unit_validate_keys(&file, cases[i][0], &error) != -EINVAL || !strstr(error.text, cases[i][2]))
                        fail_msg("%s gives: %s", cases[i][1], error.text);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_pattern_stands_for_numbers_only),
                cmocka_unit_test(test_each_volume_has_its_pattern),
                cmocka_unit_test(test_what_cannot_hold_is_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
