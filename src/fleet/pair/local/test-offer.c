/* The kernels that may have a mirror. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/pair/local/offer.h"

static void test_kernel_needs_strict_limits_and_the_fixes_of_drbd(_unused_ void **unused) {
        assert_true(pair_kernel_is_fit("6.12.77"));
        assert_true(pair_kernel_is_fit("6.12.124+deb13-amd64"));
        assert_true(pair_kernel_is_fit("7.0-rc3"));
        assert_true(pair_kernel_is_fit("10.1.2"));
        assert_false(pair_kernel_is_fit("6.12.76+deb13-arm64"));
        assert_false(pair_kernel_is_fit("6.12"));
        assert_false(pair_kernel_is_fit("6.1.0-61-amd64"));
        assert_false(pair_kernel_is_fit("6.14.0-99-generic"));
        assert_false(pair_kernel_is_fit(""));
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_kernel_needs_strict_limits_and_the_fixes_of_drbd)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
