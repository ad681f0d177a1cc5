/* Who gets what of the dashboard. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/random.h"
#include "monitoring/dashboard/access.h"

#define CODE "00112233445566778899aabbccddeeff"
#define NEXT "ffeeddccbbaa99887766554433221100"
#define TOKEN "0123456789abcdef0123456789abcdef"
#define HOST "127.0.0.1:4711"

static AccessLevel judge(uint16_t port, const char *host, const char *origin, const char *authorization) {
        const AccessRequest request = {host ? slice_from(host) : (Slice){0}, origin ? slice_from(origin) : (Slice){0},
                                       authorization ? slice_from(authorization) : (Slice){0}};
        DashboardAccess access;

        dashboard_access_init(&access, port, (AccessSecret){CODE}, (AccessSecret){TOKEN});
        return dashboard_access_judge(&access, &request);
}

static void test_only_the_own_page_with_the_token_gets_all(void **state) {
        (void)state;
        assert_int_equal(judge(4711, HOST, "http://" HOST, "Bearer " TOKEN), ACCESS_ALL);
        assert_int_equal(judge(80, "127.0.0.1", "http://127.0.0.1", "Bearer " TOKEN), ACCESS_ALL);
        assert_int_equal(judge(4711, HOST, "http://" HOST, "Bearer " CODE), ACCESS_LOGIN);
        assert_int_equal(judge(4711, HOST, "http://" HOST, NULL), ACCESS_LOGIN);
        assert_int_equal(judge(4711, HOST, NULL, "Bearer " TOKEN), ACCESS_FILES);
        assert_int_equal(judge(4711, HOST, "null", "Bearer " TOKEN), ACCESS_NOTHING);
        assert_int_equal(judge(4711, HOST, "http://" HOST "0", "Bearer " TOKEN), ACCESS_NOTHING);
        assert_int_equal(judge(4711, "rebound.test:4711", "http://rebound.test:4711", "Bearer " TOKEN), ACCESS_NOTHING);
        assert_int_equal(judge(4711, NULL, NULL, NULL), ACCESS_NOTHING);
}

static void test_any_changed_or_cut_field_loses_the_access(void **state) {
        Random random;

        (void)state;
        random_seed(&random, 1);
        for (unsigned round = 0; round < 5000; round++) {
                char fields[3][64] = {HOST, "http://" HOST, "Bearer " TOKEN};
                char *field = fields[random_below(&random, 3)], *byte = field + random_below(&random, strlen(field));

                *byte = (char)(round % 2 ? 0 : (uint64_t)*byte ^ (1 + random_below(&random, 127)));
                assert_int_not_equal(judge(4711, fields[0], fields[1], fields[2]), ACCESS_ALL);
        }
}

static void test_a_code_works_once_and_a_wrong_one_does_not_use_it_up(void **state) {
        DashboardAccess access;

        (void)state;
        dashboard_access_init(&access, 4711, (AccessSecret){CODE}, (AccessSecret){TOKEN});
        assert_false(dashboard_access_redeem(&access, (Slice){0}, (AccessSecret){NEXT}));
        assert_false(dashboard_access_redeem(&access, slice_from(NEXT), (AccessSecret){NEXT}));
        assert_true(dashboard_access_redeem(&access, slice_from(CODE), (AccessSecret){NEXT}));
        assert_false(dashboard_access_redeem(&access, slice_from(CODE), (AccessSecret){CODE}));
        assert_true(dashboard_access_redeem(&access, slice_from(NEXT), (AccessSecret){CODE}));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_the_own_page_with_the_token_gets_all),
                cmocka_unit_test(test_any_changed_or_cut_field_loses_the_access),
                cmocka_unit_test(test_a_code_works_once_and_a_wrong_one_does_not_use_it_up),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
