/* Plays the samples of a machine second by second, and checks when each sign becomes an illness, and when it must not. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/random.h"
#include "fleet/illness/judge.h"

#define SEC USEC_PER_SEC
#define MIB ((uint64_t)1 << 20)
#define BEGIN (1000 * SEC)

/* The caller changes the first members between ticks. */
typedef struct Patient {
        DiskSample disk;
        EngineAnswer engine;
        EchoRound echo;
        bool has_store;

        Signs signs;
        Illness verdict;
        Usec now, renewed;
} Patient;

static Patient healthy(void) {
        return (Patient){
                .disk = {.device = 1, .path = "/data", .uses = DISK_VOLUMES, .free = 5000 * MIB, .size = 10000 * MIB},
                .engine = ENGINE_WORKS,
                .echo = {.peers = 2, .sent = 10, .answered = {10, 10}},
                .has_store = true,
                .signs = {.needs_engine = true},
                .now = BEGIN,
        };
}

static void tick(Patient *patient) {
        const Error problem = {.text = "no cgroup"};
        DiskSamples samples = {.length = 1};

        patient->now += SEC;
        if (!patient->disk.is_pending)
                patient->disk.probed = patient->now;
        if (patient->has_store)
                patient->renewed = patient->now;
        samples.items[0] = patient->disk;
        patient->echo.sent_at = patient->now;
        signs_note_disks(&patient->signs, &samples, patient->now);
        signs_note_engine(&patient->signs, patient->engine, &problem, patient->now);
        signs_note_echo(&patient->signs, &patient->echo, patient->renewed);
        patient->verdict = illness_judge(&patient->signs, patient->verdict.ill, patient->now);
        signs_note_verdict(&patient->signs, patient->verdict.ill, patient->now);
}

static void expect_no_illness_for(Patient *patient, unsigned seconds) {
        for (unsigned i = 0; i < seconds; i++) {
                tick(patient);
                assert_int_equal(patient->verdict.ill, 0);
        }
}

static void expect_illness_after(Patient *patient, unsigned seconds, IllnessKind kind) {
        expect_no_illness_for(patient, seconds);
        tick(patient);
        assert_int_equal(patient->verdict.ill, ILLNESS_BIT(kind));
}

/* The daemon has no tick while it stands still. */
static void stall(Patient *patient, Usec length) {
        patient->now += length;
        signs_note_stall(&patient->signs, length, patient->now + SEC);
        tick(patient);
}

static void test_a_healthy_machine_has_no_record(_unused_ void **state) {
        Patient patient = healthy();

        expect_no_illness_for(&patient, 100);
        assert_true(illness_is_blank(&patient.verdict));
}

static void test_a_second_probe_confirms_a_broken_disk(_unused_ void **state) {
        static const struct {
                int read_error, write_error;
                IllnessKind kind;
                bool hides_files;
        } cases[] = {
                {EIO, 0, ILLNESS_DISK_FAILED, true},
                {EUCLEAN, EROFS, ILLNESS_DISK_FAILED, true},
                {0, EIO, ILLNESS_DISK_FAILED, false},
                {0, EROFS, ILLNESS_DISK_READ_ONLY, false},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                Patient patient = healthy();

                patient.disk.read_error = cases[i].read_error;
                patient.disk.write_error = cases[i].write_error;
                expect_illness_after(&patient, 1, cases[i].kind);
                assert_int_equal(patient.verdict.disks, DISK_VOLUMES);
                assert_string_equal(patient.verdict.path, "/data");
                assert_int_equal(illness_hides_files(&patient.signs.disks[0], patient.now), cases[i].hides_files);
        }
}

static void test_errors_that_are_not_the_disks_count_for_nothing(_unused_ void **state) {
        static const int errors[] = {ENOMEM, EACCES, EPERM, EMFILE, EDQUOT, EOPNOTSUPP, ENOENT};

        for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
                Patient patient = healthy();

                patient.disk.read_error = patient.disk.write_error = errors[i];
                expect_no_illness_for(&patient, 60);
        }
}

static void test_a_build_may_fill_the_disk_for_a_moment(_unused_ void **state) {
        Patient patient = healthy();

        for (int i = 0; i < 10; i++) {
                patient.disk.free = 0;
                expect_no_illness_for(&patient, 14);
                patient.disk.free = 100 * MIB;
                expect_no_illness_for(&patient, 1);
        }
}

static void test_a_disk_stays_full_until_it_has_real_room(_unused_ void **state) {
        Patient patient = healthy();

        patient.disk.free = MIB;
        expect_illness_after(&patient, 15, ILLNESS_DISK_FULL);
        patient.disk.free = 32 * MIB;
        expect_illness_after(&patient, 0, ILLNESS_DISK_FULL);
        patient.disk.free = 64 * MIB;
        expect_no_illness_for(&patient, 1);
}

static void test_a_disk_without_inodes_is_full(_unused_ void **state) {
        Patient patient = healthy();

        patient.disk.files = 100000;
        expect_illness_after(&patient, 15, ILLNESS_DISK_FULL);
}

static void test_a_slow_disk_that_finishes_writes_does_not_hang(_unused_ void **state) {
        Patient patient = healthy();

        tick(&patient);
        patient.disk.is_pending = patient.disk.counts_writes = true;
        for (int i = 0; i < 60; i++) {
                patient.disk.writes++;
                expect_no_illness_for(&patient, 10);
        }
        patient.disk.writes++;
        expect_illness_after(&patient, 15, ILLNESS_DISK_HANGS);
}

static void test_a_disk_without_figures_gets_more_time(_unused_ void **state) {
        Patient patient = healthy();

        patient.disk.is_pending = true;
        expect_illness_after(&patient, 30, ILLNESS_DISK_HANGS);
}

static void test_the_engine_may_restart(_unused_ void **state) {
        Patient patient = healthy();

        patient.engine = ENGINE_UNREACHED;
        expect_illness_after(&patient, 30, ILLNESS_ENGINE_SILENT);
        patient.engine = ENGINE_CANNOT_START;
        expect_illness_after(&patient, 10, ILLNESS_ENGINE_FAILING);
        assert_string_equal(patient.verdict.detail, "no cgroup");
}

static void test_a_machine_without_containers_may_have_no_engine(_unused_ void **state) {
        Patient patient = healthy();

        patient.signs.needs_engine = false;
        patient.engine = ENGINE_UNREACHED;
        expect_no_illness_for(&patient, 100);
        assert_int_equal(patient.verdict.suspected, ILLNESS_BIT(ILLNESS_ENGINE_SILENT));
}

static void test_a_silent_tunnel_needs_a_store_that_answers(_unused_ void **state) {
        Patient patient = healthy(), cut_off = healthy();

        patient.echo = cut_off.echo = (EchoRound){.peers = 2, .sent = 1};
        expect_illness_after(&patient, 15, ILLNESS_TUNNEL);
        cut_off.has_store = false;
        expect_no_illness_for(&cut_off, 100);
        cut_off.has_store = true; /* the last rounds were still sent into the void */
        expect_no_illness_for(&cut_off, 5);
}

static void test_one_bad_peer_is_not_this_machines_fault(_unused_ void **state) {
        Patient patient = healthy();

        patient.echo.answered[0] = 0;
        expect_no_illness_for(&patient, 100);
        patient.echo = (EchoRound){.peers = 1, .sent = 10};
        expect_no_illness_for(&patient, 100);
}

static unsigned count_ill_seconds(uint64_t seed, unsigned lost_of_thousand, unsigned seconds) {
        Patient patient = healthy();
        Random random;
        unsigned ill = 0;

        random_seed(&random, seed);
        for (unsigned i = 0; i < seconds; i++) {
                for (size_t peer = 0; peer < patient.echo.peers; peer++) {
                        patient.echo.answered[peer] = 0;
                        for (unsigned packet = 0; packet < patient.echo.sent; packet++)
                                patient.echo.answered[peer] += random_below(&random, 1000) >= lost_of_thousand;
                }
                tick(&patient);
                ill += patient.verdict.ill != 0;
        }
        return ill;
}

static void test_heavy_loss_is_an_illness_and_light_loss_is_none(_unused_ void **state) {
        for (uint64_t seed = 1; seed <= 20; seed++) {
                assert_in_range(count_ill_seconds(seed, 200, 600), 580, 600);
                assert_int_equal(count_ill_seconds(seed, 10, 3600), 0);
        }
}

static void test_three_stalls_in_a_row_are_an_illness(_unused_ void **state) {
        Patient patient = healthy();

        stall(&patient, 3 * SEC);
        stall(&patient, 3 * SEC);
        assert_int_equal(patient.verdict.ill, 0);
        assert_int_equal(patient.verdict.suspected, ILLNESS_BIT(ILLNESS_STALLING));
        stall(&patient, 3 * SEC);
        assert_int_equal(patient.verdict.ill, ILLNESS_BIT(ILLNESS_STALLING));
}

static void test_snapshots_and_migrations_are_no_illness(_unused_ void **state) {
        Patient patient = healthy();

        for (int i = 0; i < 20; i++) {
                stall(&patient, i == 10 ? 600 * SEC : 2 * SEC);
                assert_int_equal(patient.verdict.ill, 0);
                expect_no_illness_for(&patient, 300);
        }
}

static void test_three_losses_within_five_minutes_are_flapping(_unused_ void **state) {
        Patient patient = healthy();

        patient.signs.returned = patient.now;
        patient.signs.losses[SIGN_LOSSES - 1] = 301 * SEC;
        expect_no_illness_for(&patient, 1);
        patient.signs.losses[SIGN_LOSSES - 1] = 299 * SEC;
        expect_illness_after(&patient, 0, ILLNESS_FLAPPING);
        patient.now += 60 * SEC;
        expect_no_illness_for(&patient, 1);
}

static void test_a_machine_is_well_again_only_after_a_while(_unused_ void **state) {
        Patient patient = healthy();

        patient.disk.write_error = EROFS;
        expect_illness_after(&patient, 1, ILLNESS_DISK_READ_ONLY);
        patient.disk.write_error = 0;
        expect_no_illness_for(&patient, 29);
        assert_int_equal(patient.verdict.suspected, ILLNESS_BIT(ILLNESS_DISK_READ_ONLY));
        expect_no_illness_for(&patient, ILLNESS_RECOVERY / SEC - 30);
        assert_true(patient.verdict.is_recovering);
        tick(&patient);
        assert_true(illness_is_blank(&patient.verdict));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_healthy_machine_has_no_record),
                cmocka_unit_test(test_a_second_probe_confirms_a_broken_disk),
                cmocka_unit_test(test_errors_that_are_not_the_disks_count_for_nothing),
                cmocka_unit_test(test_a_build_may_fill_the_disk_for_a_moment),
                cmocka_unit_test(test_a_disk_stays_full_until_it_has_real_room),
                cmocka_unit_test(test_a_disk_without_inodes_is_full),
                cmocka_unit_test(test_a_slow_disk_that_finishes_writes_does_not_hang),
                cmocka_unit_test(test_a_disk_without_figures_gets_more_time),
                cmocka_unit_test(test_the_engine_may_restart),
                cmocka_unit_test(test_a_machine_without_containers_may_have_no_engine),
                cmocka_unit_test(test_a_silent_tunnel_needs_a_store_that_answers),
                cmocka_unit_test(test_one_bad_peer_is_not_this_machines_fault),
                cmocka_unit_test(test_heavy_loss_is_an_illness_and_light_loss_is_none),
                cmocka_unit_test(test_three_stalls_in_a_row_are_an_illness),
                cmocka_unit_test(test_snapshots_and_migrations_are_no_illness),
                cmocka_unit_test(test_three_losses_within_five_minutes_are_flapping),
                cmocka_unit_test(test_a_machine_is_well_again_only_after_a_while),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
