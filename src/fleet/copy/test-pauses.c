/* Retries of a failing copy stay within their budget, whatever the bound and the length of the pauses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/str.h"
#include "base/test-seeds.h"
#include "fleet/copy/pauses.h"

#define SEC USEC_PER_SEC
#define START ((WallUsec)(1000000 * SEC))

enum { ATTEMPTS = 300 };

static WallUsec at(Usec seconds) {
        return START + (WallUsec)(seconds * SEC);
}

static void expect(const PauseLedger *ledger, Usec bound, Usec every, Usec now, Usec wait, Usec permitted) {
        const PausePermit permit = pause_ledger_permit(ledger, bound * SEC, every * SEC, at(now));

        assert_int_equal(permit.wait, wait * SEC);
        assert_int_equal(permit.bound, permitted * SEC);
}

static void test_three_full_pauses_fit_into_ten_minutes(void **state) {
        PauseLedger ledger = {0};

        (void)state;
        for (Usec i = 0; i < 3; i++) {
                expect(&ledger, 10, 60, i * 20, 0, 10);
                pause_ledger_add(&ledger, (PastPause){at(i * 20 + 10), 10 * SEC}, true);
        }
        expect(&ledger, 10, 60, 60, 550, 0);
        expect(&ledger, 10, 60, 610, 0, 10);
}

static void test_only_the_regular_copy_gets_a_bound_above_the_budget(void **state) {
        PauseLedger slow = {0}, brief = {0};

        (void)state;
        expect(&slow, 60, 3600, 0, 0, 60);
        pause_ledger_add(&slow, (PastPause){at(0), 60 * SEC}, true);
        expect(&slow, 60, 3600, 700, 2900, 0);
        expect(&slow, 60, 3600, 3600, 0, 60);
        expect(&slow, 60, 10, 700, 500, 0);
        expect(&slow, 10, 3600, 700, 0, 10); /* somebody has lowered it */
        pause_ledger_add(&brief, (PastPause){at(0), 2 * SEC}, true);
        expect(&brief, 60, 3600, 10, 0, 28);
}

static void test_a_clock_that_was_ahead_delays_by_one_window_at_most(void **state) {
        PauseLedger ledger = {0};
        json_auto_t *stored = NULL;

        (void)state;
        pause_ledger_add(&ledger, (PastPause){at(99999), 30 * SEC}, true);
        stored = pause_ledger_write(&ledger);
        ledger = pause_ledger_read(stored, at(0));
        expect(&ledger, 30, 60, 0, 600, 0);
        expect(&ledger, 30, 60, 600, 0, 30);
}

/* The ledger goes through its stored form at each step, as if the daemon were restarted. */
static void test_no_ten_minutes_have_more_than_the_budget(void **state) {
        (void)state;
        for (uint64_t seed = 1; seed <= test_seeds(50); seed++) {
                PastPause all[ATTEMPTS];
                PauseLedger ledger = {0};
                WallUsec now = START;
                Random random;
                Usec bound;

                random_seed(&random, seed);
                bound = (1 + random_below(&random, 30)) * SEC;
                for (size_t i = 0; i < ATTEMPTS; i++) {
                        json_auto_t *stored = pause_ledger_write(&ledger);
                        Usec length, sum = 0;
                        PausePermit permit;

                        ledger = pause_ledger_read(stored, now);
                        while ((permit = pause_ledger_permit(&ledger, bound, SEC, now)).wait > 0) {
                                assert_true(permit.wait <= PAUSES_WINDOW);
                                now += (WallUsec)permit.wait;
                        }
                        length = random_below(&random, permit.bound / USEC_PER_MSEC / (seed % 2 ? 1 : 20) + 1) *
                                 USEC_PER_MSEC;
                        now += (WallUsec)(length + SEC);
                        all[i] = (PastPause){now, length};
                        pause_ledger_add(&ledger, all[i], permit.bound == bound);
                        for (size_t k = 0; k <= i; k++)
                                sum += all[k].end > now - (WallUsec)PAUSES_WINDOW ? all[k].length : 0;
                        assert_true(sum <= PAUSES_BUDGET);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_three_full_pauses_fit_into_ten_minutes),
                cmocka_unit_test(test_only_the_regular_copy_gets_a_bound_above_the_budget),
                cmocka_unit_test(test_a_clock_that_was_ahead_delays_by_one_window_at_most),
                cmocka_unit_test(test_no_ten_minutes_have_more_than_the_budget),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
