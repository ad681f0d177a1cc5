/* The causes in the API's errors. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/api/failure.h"

#define WRITE_FAILED "{\"error\":{\"code\":500,\"message\":\"cannot write to the store: no\""

static void check(FleetApiFailure failure, const char *wanted) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        assert_int_equal(fleet_api_failure_write(&failure, &body), 0);
        assert_string_equal(buffer_string(&body), wanted);
}

static void check_write(int r, StoreReason reason, const char *wanted) {
        char said[] = "said";
        const StoreReply reply = {.r = r, .reason = reason, .error = {"no"}, .cause = r == -EREMOTEIO ? said : NULL};
        _cleanup_buffer_ Buffer room = BUFFER_INIT;

        check(fleet_api_failure_of_write(&reply, &room), wanted);
}

static void test_a_failed_write_has_its_cause(void **state) {
        (void)state;
        check_write(-EREMOTEIO, STORE_REASON_OTHER, WRITE_FAILED "}}");
        check_write(-ETIMEDOUT, STORE_REASON_OTHER, WRITE_FAILED ",\"cause\":\"store-timeout\"}}");
        check_write(-EREMOTEIO, STORE_REASON_TIMEOUT,
                    WRITE_FAILED ",\"cause\":\"store-timeout\",\"detail\":\"said\"}}");
        check_write(-EREMOTEIO, STORE_REASON_WORKER, WRITE_FAILED ",\"cause\":\"worker\",\"detail\":\"said\"}}");
}

static void test_without_a_store_the_message_is_that_of_fleet_1(void **state) {
        (void)state;
        check(FLEET_API_FAILURE_NO_STORE,
              "{\"error\":{\"code\":503,\"message\":\"fleet server unable to communicate with etcd\","
              "\"cause\":\"no-store\"}}");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_failed_write_has_its_cause),
                cmocka_unit_test(test_without_a_store_the_message_is_that_of_fleet_1),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
