/* What is left of a request's limits on kernels that lack some. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "containers/runtime/json-fields.h"
#include "containers/runtime/spec.h"

enum { VERSION_2 = ~(CGROUP_CAN_SWAPPINESS | CGROUP_CAN_SPARE_OOM) };

static void check(int abilities, const char *asked, const char *left, size_t n_warnings) {
        json_auto_t *host = json_loads(asked, 0, NULL);
        _cleanup_string_list_ StringList warnings = {0};
        _cleanup_free_ char *text = NULL;

        spec_discard_limits(host, (unsigned)abilities, &warnings);
        text = json_dumps(host, JSON_COMPACT);
        assert_string_equal(text, left ?: asked);
        assert_int_equal(warnings.length, n_warnings);
}

static void test_version_2_has_no_swappiness_and_spares_nobody(void **state) {
        (void)state;
        check(VERSION_2, "{\"Memory\":9,\"MemorySwappiness\":0,\"OomKillDisable\":true}", "{\"Memory\":9}", 2);
        check(VERSION_2, "{\"KernelMemory\":9,\"KernelMemoryTCP\":9}", "{}", 2);
        check(~0, "{\"MemorySwappiness\":0,\"OomKillDisable\":true}", NULL, 0);
}

static void test_members_that_ask_for_nothing_give_no_warning(void **state) {
        (void)state;
        check(0, "{\"Memory\":0,\"MemorySwappiness\":-1,\"OomKillDisable\":false,\"CpusetCpus\":\"\",\"PidsLimit\":-1}",
              NULL, 0);
}

static void test_memory_is_limited_as_far_as_the_kernel_can(void **state) {
        (void)state;
        check(CGROUP_CAN_MEMORY, "{\"Memory\":9}", "{\"Memory\":9,\"MemorySwap\":-1}", 1);
        check(CGROUP_CAN_MEMORY, "{\"Memory\":9,\"MemorySwap\":-1}", NULL, 0);
        check(0, "{\"Memory\":9,\"MemorySwap\":18}", "{}", 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_version_2_has_no_swappiness_and_spares_nobody),
                cmocka_unit_test(test_members_that_ask_for_nothing_give_no_warning),
                cmocka_unit_test(test_memory_is_limited_as_far_as_the_kernel_can),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
