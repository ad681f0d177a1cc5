/* What an error of the store means, also one of etcd or of an older store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/client/reply.h"

static void test_failures_are_told_apart(void **state) {
        static const struct {
                const char *members;
                StoreReason reason;
        } cases[] = {
                {"\"refusal\":\"worker\",\"cause\":\"in other words\"", STORE_REASON_WORKER},
                {"\"refusal\":\"revoked\"", STORE_REASON_REVOKED},
                {"\"refusal\":\"read-only\"", STORE_REASON_READ_ONLY},
                {"\"refusal\":\"of a later release\"", STORE_REASON_OTHER},
                {"\"cause\":\"/a is reserved, and w is a worker: run this on one of them\"", STORE_REASON_WORKER},
                {"\"cause\":\"this certificate was revoked\"", STORE_REASON_REVOKED},
                {"\"cause\":\"etcdserver: request timed out, possibly due to …\"", STORE_REASON_TIMEOUT},
                {"\"cause\":\"Insufficient credentials\"", STORE_REASON_OTHER},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *body = str_printf("{\"errorCode\":110,%s}", cases[i].members);
                StoreReply reply;

                assert_int_equal(reply_parse(slice_from(body), 401, 0, &reply), 0);
                assert_int_equal(reply.reason, cases[i].reason);
                store_reply_deinit(&reply);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_failures_are_told_apart)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
