/* Limits below and above the ceilings, and the number for "no limit". */
#include "containers/runtime/ulimits.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "containers/runtime/json-fields.h"

static const UlimitCeilings ceilings = {{[RLIMIT_NOFILE] = 1024, [RLIMIT_MEMLOCK] = RLIM_INFINITY}};

static void check(const char *name, int64_t soft, int64_t hard, const char *expected, size_t n_warnings) {
        SpecLimit limit = {.name = (char *)(uintptr_t)name, .soft = soft, .hard = hard};
        const ContainerSpec spec = {.limits = &limit, .n_limits = 1};
        _cleanup_string_list_ StringList warnings = {0};
        json_auto_t *list = NULL;
        _cleanup_free_ char *text = NULL;

        assert_int_equal(ulimits_to_oci(&spec, &ceilings, &list, NULL), expected ? 0 : -EINVAL);
        ulimits_warn(&spec, &ceilings, &warnings);
        assert_int_equal(warnings.length, n_warnings);
        if (!expected)
                return;
        text = ulimits_dump_oci(json_array_get(list, 0));
        assert_string_equal(text, expected);
}

static void test_a_limit_above_the_ceiling_is_lowered_with_a_warning(void **state) {
        (void)state;
        check("nofile", 512, 1024, "{\"type\":\"RLIMIT_NOFILE\",\"hard\":1024,\"soft\":512}", 0);
        check("nofile", 512, 1025, "{\"type\":\"RLIMIT_NOFILE\",\"hard\":1024,\"soft\":512}", 1);
        check("nofile", -1, -1, "{\"type\":\"RLIMIT_NOFILE\",\"hard\":1024,\"soft\":1024}", 1);
        check("files", 1, 1, NULL, 0);
}

static void test_no_limit_is_the_kernels_number(void **state) {
        json_auto_t *others = json_pack("[s, I]", "\"hard\":9223372036854775807", (json_int_t)INT64_MAX);
        _cleanup_free_ char *text = ulimits_dump_oci(others), *plain = json_dumps(others, JSON_COMPACT);

        (void)state;
        check("memlock", -1, -1,
              "{\"type\":\"RLIMIT_MEMLOCK\",\"hard\":18446744073709551615,\"soft\":18446744073709551615}", 0);
        assert_string_equal(text, plain);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_limit_above_the_ceiling_is_lowered_with_a_warning),
                cmocka_unit_test(test_no_limit_is_the_kernels_number),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
