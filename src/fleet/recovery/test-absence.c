/* When a recovery is due. tests/sim-fleet/recovery.c tests how absences follow the mirror. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/recovery/absence.h"

#define SEC USEC_PER_SEC
#define ENDED (5000 * SEC)

static const Absence lost = {.first_seen = ENDED, .since = ENDED};

static void expect(const Absence *absence, RecoveryTerms terms, Usec after_end, Patience patience) {
        const RecoveryDue due = absence_due(absence, &terms);

        assert_int_equal(due.at, ENDED + after_end);
        assert_int_equal(due.patience, patience);
}

static void test_time_counts_from_the_last_renewal(_unused_ void **state) {
        expect(&lost, (RecoveryTerms){.after = 20 * SEC, .ttl = 18 * SEC}, 2 * SEC, PATIENCE_NONE);
        expect(&lost, (RecoveryTerms){.after = 318 * SEC, .ttl = 18 * SEC, .drift = 10}, 303 * SEC, PATIENCE_NONE);
}

static void test_time_never_ends_before_the_lease(_unused_ void **state) {
        expect(&lost, (RecoveryTerms){.after = 20 * SEC, .ttl = 30 * SEC}, SEC, PATIENCE_NONE);
}

static void test_partner_waits_no_fifteen_minutes(_unused_ void **state) {
        const RecoveryTerms usual = {.after = 20 * SEC, .ttl = 18 * SEC, .is_lossless = true};
        const Absence signed_off = {.first_seen = ENDED, .since = ENDED, .signed_off = true};
        RecoveryTerms outage = usual;

        expect(&lost, usual, 2 * SEC, PATIENCE_NONE);
        expect(&signed_off, usual, 20 * SEC, PATIENCE_NONE);
        outage.regained = ENDED + SEC;
        expect(&lost, outage, 21 * SEC, PATIENCE_OUTAGE);
}

static void test_shutdown_gives_at_least_fifteen_minutes(_unused_ void **state) {
        const Absence signed_off = {.first_seen = ENDED, .since = ENDED, .signed_off = true};

        expect(&signed_off, (RecoveryTerms){.after = 20 * SEC, .ttl = 18 * SEC}, 900 * SEC, PATIENCE_SHUTDOWN);
        expect(&lost, (RecoveryTerms){.after = 20 * SEC, .ttl = 18 * SEC, .is_clean = true}, 900 * SEC,
               PATIENCE_SHUTDOWN);
        expect(&signed_off, (RecoveryTerms){.after = 3600 * SEC, .ttl = 18 * SEC}, 3600 * SEC, PATIENCE_NONE);
}

static void test_outage_counts_unless_the_home_was_heard_after_it(_unused_ void **state) {
        RecoveryTerms terms = {.after = 20 * SEC, .ttl = 18 * SEC, .regained = ENDED - 22 * SEC};

        expect(&lost, terms, 2 * SEC, PATIENCE_NONE);
        terms.regained = ENDED - 18 * SEC;
        expect(&lost, terms, 900 * SEC, PATIENCE_OUTAGE);
        terms.regained = ENDED + 100 * SEC;
        expect(&lost, terms, 1000 * SEC, PATIENCE_OUTAGE);
}

static void test_reading_the_mirror_anew_does_not_end_the_patience(_unused_ void **state) {
        const Absence read_anew = {.first_seen = ENDED, .since = ENDED + 60 * SEC};

        expect(&read_anew, (RecoveryTerms){.after = 20 * SEC, .ttl = 18 * SEC, .regained = ENDED}, 960 * SEC,
               PATIENCE_OUTAGE);
}

static void test_switching_a_machine_with_a_failed_disk_off_delays_nothing(_unused_ void **state) {
        RecoveryTerms terms = {
                .after = 60 * SEC, .ttl = 18 * SEC, .unreadable_since = ENDED - 30 * SEC, .is_clean = true};

        expect(&lost, terms, 30 * SEC, PATIENCE_NONE);
        terms.unreadable_since = ENDED - 59 * SEC;
        expect(&lost, terms, 19 * SEC, PATIENCE_NONE); /* its last lease is still valid */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_switching_a_machine_with_a_failed_disk_off_delays_nothing),
                cmocka_unit_test(test_time_counts_from_the_last_renewal),
                cmocka_unit_test(test_time_never_ends_before_the_lease),
                cmocka_unit_test(test_partner_waits_no_fifteen_minutes),
                cmocka_unit_test(test_shutdown_gives_at_least_fifteen_minutes),
                cmocka_unit_test(test_outage_counts_unless_the_home_was_heard_after_it),
                cmocka_unit_test(test_reading_the_mirror_anew_does_not_end_the_patience),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
