#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "fleet/agent/health.h"

/* Probes that end when the test says so. */
struct HealthProbe {
        HealthProbed done;
        void *userdata;
        bool cancelled;
};

static HealthProbe probes[16];
static size_t started;

static int fake_start(void *prober, const HealthCheck *check, Usec timeout, HealthProbed done, void *userdata, HealthProbe **ret) {
        (void)check;
        (void)timeout;
        if (prober)
                return -ENOMEM;
        probes[started] = (HealthProbe){done, userdata, false};
        *ret = &probes[started++];
        return 0;
}

static void fake_cancel(HealthProbe *probe) {
        probe->cancelled = true;
}

static const HealthProbeOps ops = {fake_start, fake_cancel};
static char told[64];

static void on_changed(void *userdata, const char *unit, HealthState state, const char *why) {
        (void)userdata;
        (void)snprintf(told, sizeof(told), "%s %s %s", unit, health_state_to_string(state), why);
}

static unsigned failures;

static void on_failed(void *userdata, const char *unit) {
        (void)userdata;
        assert_string_equal(unit, "a.service");
        failures++;
}

static Health *begin(void *prober) {
        Health *health = health_new(&ops, prober, on_changed, on_failed, NULL);

        assert_non_null(health);
        started = failures = 0;
        told[0] = '\0';
        return health;
}

static void watch(Health *health, const char *unit, Usec now) {
        HealthCheck check = {0};

        assert_int_equal(health_check_parse("tcp://:1", &check, NULL), 0);
        assert_int_equal(health_watch(health, unit, &check, 10, 5, now), 0);
        assert_null(check.what);
}

static void finish(size_t probe, const char *why) {
        probes[probe].done(probes[probe].userdata, !why ? HEALTH_FOUND_NOTHING : *why ? HEALTH_FOUND_ILL : HEALTH_FOUND_WELL, why);
}

static void test_checks_are_repeated_and_only_news_is_told(void **state) {
        Health *health = begin(NULL);

        (void)state;
        watch(health, "a.service", 100);
        assert_int_equal(health_next(health), 100);
        health_run(health, 100);
        assert_int_equal(started, 1);
        assert_int_equal(health_next(health), USEC_INFINITY); /* until it ends */
        health_run(health, 105);
        assert_int_equal(started, 1);
        finish(0, "");
        assert_string_equal(told, "a.service passing ");
        assert_int_equal(health_next(health), 115);
        told[0] = '\0';
        health_run(health, 115);
        finish(1, "");
        assert_string_equal(told, "");
        health_run(health, 125);
        finish(2, "refused");
        assert_string_equal(told, "a.service failing refused");
        told[0] = '\0';
        health_run(health, 135);
        finish(3, "refused");
        assert_string_equal(told, "");
        health_run(health, 145);
        finish(4, "HTTP status 500");
        assert_string_equal(told, "a.service failing HTTP status 500");
        told[0] = '\0';
        health_run(health, 155);
        finish(5, "");
        assert_string_equal(told, "a.service passing ");
        health_free(health);
}

static void test_a_hurried_container_is_asked_at_once_but_not_in_a_pause(void **state) {
        Health *health = begin(NULL);
        HealthCheck check = {0};

        (void)state;
        assert_int_equal(health_check_parse("container:a", &check, NULL), 0);
        assert_int_equal(health_watch(health, "a.service", &check, USEC_PER_SEC, 5, 100), 0);
        health_run(health, 100);
        probes[0].done(probes[0].userdata, HEALTH_FOUND_STARTING, "");
        health_hurry(health, "a.service", 110);
        assert_int_equal(health_next(health), 110);

        assert_int_equal(health_check_parse("container:a", &check, NULL), 0);
        assert_int_equal(health_watch(health, "a.service", &check, USEC_PER_SEC, 5, 120), 0);
        health_suspend(health, "a.service", true, 120);
        health_hurry(health, "a.service", 130);
        assert_int_equal(health_next(health), USEC_INFINITY);
        health_free(health);
}

static void test_each_failure_counts_but_for_a_slow_start(void **state) {
        Health *health = begin(NULL);
        Usec grace = HEALTH_GRACE_SEC * USEC_PER_SEC;

        (void)state;
        watch(health, "a.service", 0);
        health_run(health, 0);
        finish(0, "refused");
        health_run(health, grace / 2);
        finish(1, "refused");
        assert_int_equal(failures, 0);
        health_run(health, grace);
        finish(2, "refused");
        health_run(health, grace + 10);
        finish(3, "refused");
        assert_int_equal(failures, 2);
        watch(health, "a.service", 2 * grace); /* another start */
        health_run(health, 2 * grace);
        finish(4, "");
        health_run(health, 2 * grace + 10);
        finish(5, "refused"); /* it had begun to serve */
        assert_int_equal(failures, 3);
        health_free(health);
}

static void test_forgotten_units_are_heard_of_no_more(void **state) {
        Health *health = begin(NULL);

        (void)state;
        watch(health, "a.service", 1);
        health_run(health, 1);
        health_forget(health, "a.service");
        assert_true(probes[0].cancelled);
        assert_int_equal(health_next(health), USEC_INFINITY);
        watch(health, "b.service", 2);
        health_run(health, 2);
        watch(health, "b.service", 3); /* started anew */
        assert_true(probes[1].cancelled);
        health_run(health, 3);
        health_free(health);
        assert_true(probes[2].cancelled);
        assert_string_equal(told, "");
}

static void test_check_that_cannot_begin_is_a_failure(void **state) {
        int prober;
        Health *health = begin(&prober);

        (void)state;
        watch(health, "a.service", 1);
        health_run(health, 1);
        assert_string_equal(told, "a.service failing the check cannot run");
        assert_int_equal(health_next(health), 11);
        health_free(health);
}

static void test_a_suspended_unit_is_not_checked(void **state) {
        Health *health = begin(NULL);
        Usec later = HEALTH_GRACE_SEC * USEC_PER_SEC * 2;

        (void)state;
        health_suspend(health, "unknown.service", true, 0);
        watch(health, "a.service", 0);
        health_run(health, 0);
        health_suspend(health, "a.service", true, 1);
        health_suspend(health, "a.service", true, 2);
        assert_true(probes[0].cancelled);
        assert_int_equal(health_next(health), USEC_INFINITY);
        health_run(health, later);
        assert_int_equal(started, 1);
        assert_string_equal(told, "");

        health_suspend(health, "a.service", false, later);
        assert_int_equal(health_next(health), later);
        health_run(health, later);
        health_suspend(health, "a.service", false, later);
        assert_int_equal(health_next(health), USEC_INFINITY); /* no second check beside the first */
        finish(1, "refused");
        assert_int_equal(failures, 0); /* it still has its time to start */
        health_free(health);
}

static void test_a_container_may_be_absent_only_at_first(void **state) {
        static const struct {
                HealthFinding finding;
                const char *told;
        } rounds[] = {{HEALTH_FOUND_WELL, "a.service passing "},
                      {HEALTH_FOUND_ABSENT, "a.service failing its container is not running"},
                      {HEALTH_FOUND_STARTING, "a.service pending "},
                      {HEALTH_FOUND_ABSENT, "a.service pending "}};
        Health *health = begin(NULL);

        (void)state;
        watch(health, "a.service", 0);
        for (size_t i = 0; i < ARRAY_SIZE(rounds); i++) {
                health_run(health, (i + 1) * 3600 * USEC_PER_SEC);
                probes[i].done(probes[i].userdata, rounds[i].finding, NULL);
                assert_string_equal(told, rounds[i].told);
        }
        health_free(health);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_checks_are_repeated_and_only_news_is_told),
                cmocka_unit_test(test_a_hurried_container_is_asked_at_once_but_not_in_a_pause),
                cmocka_unit_test(test_each_failure_counts_but_for_a_slow_start),
                cmocka_unit_test(test_forgotten_units_are_heard_of_no_more),
                cmocka_unit_test(test_check_that_cannot_begin_is_a_failure),
                cmocka_unit_test(test_a_suspended_unit_is_not_checked),
                cmocka_unit_test(test_a_container_may_be_absent_only_at_first),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
