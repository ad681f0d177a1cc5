#include "host/update/rules/lock.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "host/update/rules/fake-system.h"
#include "host/update/rules/fleetlock.h"

static void test_the_semaphore_stays_as_locksmith_expects_it(_unused_ void **state) {
        static const char key[] = LOCK_FOLDER "/groups/a+b%2Fc/semaphore";
        FakeCluster cluster = {0};
        System *system = &fake_cluster_add(&cluster, true)->system;

        fake_cluster_set(&cluster, key, "{\"semaphore\":1,\"max\":3,\"holders\":[\"a\",\"z\"]}");
        assert_int_equal(lock_take(system, "a b/c", NULL), LOCK_TAKEN);
        assert_int_equal(lock_take(system, "a b/c", NULL), LOCK_TAKEN);
        assert_non_null(strstr(fake_cluster_key(&cluster, key)->value,
                               "{\"semaphore\":0,\"max\":3,\"holders\":[\"a\",\"id1\",\"z\"]"));
        assert_int_equal(lock_release(system, "a b/c", NULL), 0);
        assert_int_equal(lock_release(system, "a b/c", NULL), 0);
        assert_non_null(
                strstr(fake_cluster_key(&cluster, key)->value, "{\"semaphore\":1,\"max\":3,\"holders\":[\"a\",\"z\"]"));
        fake_cluster_set(&cluster, key, "[]");
        assert_int_equal(lock_take(system, "a b/c", NULL), -EBADMSG);
}

static void test_one_of_two_voters_may_not_go_but_a_worker_may(_unused_ void **state) {
        FakeCluster cluster = {0};
        Error error = ERROR_NONE;

        (void)fake_cluster_add(&cluster, true);
        assert_int_equal(lock_take(&fake_cluster_add(&cluster, true)->system, "", &error), LOCK_NO_MAJORITY);
        assert_non_null(strstr(error.text, "add a third member"));
        assert_int_equal(lock_take(&fake_cluster_add(&cluster, false)->system, "", NULL), LOCK_TAKEN);
}

#define PARAMS(id, group) "{\"client_params\":{\"id\":\"" id "\",\"group\":\"" group "\"}}"

static void test_a_refused_fleetlock_request_changes_nothing(_unused_ void **state) {
        static const struct {
                const char *method, *path, *body, *protocol, *origin;
                unsigned status;
        } cases[] = {
                {"POST", "/", PARAMS("a", "b"), "true", "", 404},
                {"GET", "/v1/pre-reboot", PARAMS("a", "b"), "true", "", 405},
                {"POST", "/v1/pre-reboot", PARAMS("a", "b"), "", "", 400},
                {"POST", "/v1/pre-reboot", PARAMS("a", "b"), "true", "null", 403},
                {"POST", "/v1/pre-reboot", PARAMS("", "b"), "true", "", 400},
                {"POST", "/v1/pre-reboot", PARAMS("a", ".."), "true", "", 400},
                {"POST", "/v1/pre-reboot", PARAMS("a", "b"), "true", "", 200},
        };
        FakeCluster cluster = {0};
        System *system = &fake_cluster_add(&cluster, true)->system;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const FleetlockRequest request = {slice_from(cases[i].method), slice_from(cases[i].path),
                                                  slice_from(cases[i].body), slice_from(cases[i].protocol),
                                                  slice_from(cases[i].origin)};
                FleetlockAnswer answer;

                fleetlock_handle(system, &request, &answer);
                assert_int_equal(answer.status, cases[i].status);
                assert_int_equal(cluster.index > 0, answer.status == 200);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_semaphore_stays_as_locksmith_expects_it),
                cmocka_unit_test(test_one_of_two_voters_may_not_go_but_a_worker_may),
                cmocka_unit_test(test_a_refused_fleetlock_request_changes_nothing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
