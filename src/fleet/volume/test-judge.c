/* Verdicts that the simulation reaches seldom or cannot judge: disputes, ties, and records of other releases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>

#include "fleet/volume/describe.h"

#define HAS(id, content, mark, seen) {(id), "", WITNESS_ANSWERED, {(content), (mark), (seen), 0, false}, ""}
#define CASE(record_, epoch_, witnesses_)                                                                              \
        {"db", &(record_), (epoch_), (witnesses_), ARRAY_SIZE(witnesses_), false, false, false}

static const VolumeRecord settled = {VOLUME_SETTLED, "a", 1, ""};

static void test_after_a_rewind_the_highest_mark_wins_and_a_tie_waits(void **state) {
        VolumeWitness witnesses[] = {HAS("a", VOLUME_DATA, 1, 1), HAS("b", VOLUME_DATA, 5, 5)};
        VolumeCase volume = CASE(settled, "x", witnesses);
        VolumeVerdict verdict = volume_judge(&volume);

        (void)state;
        assert_int_equal(verdict.kind, VERDICT_WRITE);
        assert_string_equal(verdict.next.machine, "b");
        assert_int_equal(verdict.next.generation, 5);
        witnesses[0].found.mark = 5;
        assert_int_equal(volume_judge(&volume).kind, VERDICT_SEVERAL);
        witnesses[0].found.mark = 1;
        witnesses[1].found = (VolumeFinding){.content = VOLUME_NOTHING, .seen = 5}; /* its disk is not mounted */
        assert_int_equal(volume_judge(&volume).kind, VERDICT_LOST);
        volume.incomplete = true;
        assert_int_equal(volume_judge(&volume).kind, VERDICT_UNASKED);
}

static void test_later_data_that_turns_up_stops_the_units_until_a_person_chooses(void **state) {
        VolumeWitness witnesses[] = {HAS("a", VOLUME_DATA, 1, 1), HAS("b", VOLUME_DATA, 5, 5)};
        VolumeCase volume = CASE(settled, "", witnesses);
        VolumeRecord disputed = volume_judge(&volume).next, next;

        (void)state;
        assert_int_equal(disputed.state, VOLUME_DISPUTED);
        assert_null(volume_home(&disputed, ""));
        volume.record = &disputed;
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_CONFIRM, "", 0, &next, NULL), -EINVAL);
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_ADOPT, "a", 0, &next, NULL), 0); /* with a dead clock */
        assert_int_equal(next.generation, 6);
}

static void test_a_removed_volume_starts_empty_also_after_a_restore(void **state) {
        VolumeWitness witnesses[] = {HAS("a", VOLUME_DATA, 1, 1), HAS("b", VOLUME_NOTHING, 0, 1)};
        VolumeCase volume = CASE(settled, "", witnesses);
        VolumeRecord removing, removed, open;

        (void)state;
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_DROP, "", 0, &removed, NULL), -EINVAL);
        witnesses[0].status = WITNESS_AWAY;
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_REMOVE, "", 0, &removing, NULL), -EINVAL);
        witnesses[0].status = WITNESS_ANSWERED;
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_REMOVE, "", 0, &removing, NULL), 0);
        assert_false(volume_is_settled_on(&removing, "", "a"));
        volume.record = &removing;
        assert_int_equal(volume_judge(&volume).kind, VERDICT_REMOVING);
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_DROP, "", 0, &removed, NULL), 0);
        assert_int_equal(volume_duty(&removed, "", "a", &witnesses[0].found), VOLUME_DUTY_UNMARK);

        witnesses[0].found = witnesses[1].found;
        volume = (VolumeCase)CASE(removed, "x", witnesses);
        open = volume_judge(&volume).next;
        volume.record = &open;
        assert_int_equal(volume_judge(&volume).kind, VERDICT_CREATE);
        assert_true(volume_judge(&volume).next.generation > removed.generation);
        witnesses[1].found.seen = 9; /* it was made again after the backup */
        assert_int_equal(volume_judge(&volume).kind, VERDICT_LOST);
        witnesses[1].found.mark = 9;
        assert_int_equal(volume_judge(&volume).next.state, VOLUME_SETTLED);
}

static void test_half_a_copy_is_never_adopted(void **state) {
        VolumeWitness witnesses[] = {HAS("a", VOLUME_DATA, 0, 0)};
        VolumeCase volume = CASE(settled, "", witnesses);
        VolumeRecord filling;

        (void)state;
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_FILL, "a", 0, &filling, NULL), -EINVAL);
        volume.record = &(VolumeRecord){VOLUME_REMOVED, "", 0, ""};
        assert_int_equal(volume_order(&volume, VOLUME_ORDER_FILL, "a", 0, &filling, NULL), 0);
        assert_int_equal(volume_duty(&filling, "", "a", &witnesses[0].found), VOLUME_DUTY_NONE);
        volume.record = &filling;
        assert_int_equal(volume_judge(&volume).kind, VERDICT_FILLING);
        volume.epoch = "x";
        assert_int_equal(volume_judge(&volume).kind, VERDICT_LOST);
}

static void test_a_new_home_marks_only_the_whole_data_of_its_transfer(void **state) {
        const VolumeRecord arriving = {VOLUME_ARRIVING, "a", 7, ""}, adopting = {VOLUME_ADOPTING, "a", 8, ""};
        VolumeFinding found = {.content = VOLUME_DATA};

        (void)state;
        assert_int_equal(volume_duty(&arriving, "", "a", &found), VOLUME_DUTY_NONE);
        found.incoming = 7;
        assert_int_equal(volume_duty(&arriving, "", "a", &found), VOLUME_DUTY_NONE);
        assert_int_equal(volume_duty(&adopting, "", "a", &found), VOLUME_DUTY_NONE);
        found.whole = true;
        assert_int_equal(volume_duty(&arriving, "", "a", &found), VOLUME_DUTY_MARK);
        found.incoming = 6;
        assert_int_equal(volume_duty(&arriving, "", "a", &found), VOLUME_DUTY_NONE);
}

static void test_nobody_is_told_to_give_up_data_that_has_a_copy(void **state) {
        VolumeWitness witnesses[] = {HAS("a", VOLUME_NOTHING, 0, 1)};
        VolumeCase volume = CASE(settled, "", witnesses);

        (void)state;
        volume.has_copy = true;
        for (VolumeVerdictKind kind = VERDICT_READY; kind <= VERDICT_UNREADABLE; kind++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                volume_describe(&volume, kind, &text);
                assert_null(strstr(buffer_string(&text), "abandon"));
                if (kind == VERDICT_HOME_AWAY || kind == VERDICT_MISSING)
                        assert_non_null(strstr(buffer_string(&text), "faering volume recover db"));
        }
}

static void test_a_home_marks_one_disk_only(void **state) {
        const VolumeRecord creating = {VOLUME_CREATING, "a", 3, ""};

        (void)state;
        assert_int_equal(volume_duty(&creating, "", "a", &(VolumeFinding){.content = VOLUME_NOTHING, .seen = 2}),
                         VOLUME_DUTY_MARK);
        assert_int_equal(volume_duty(&creating, "", "a", &(VolumeFinding){.content = VOLUME_NOTHING, .seen = 3}),
                         VOLUME_DUTY_NONE);
        assert_int_equal(volume_duty(&creating, "", "a", &(VolumeFinding){.content = VOLUME_DATA}), VOLUME_DUTY_NONE);
        assert_int_equal(volume_duty(&creating, "x", "a", &(VolumeFinding){0}), VOLUME_DUTY_NONE);
}

static void test_a_record_that_is_not_understood_is_not_a_new_volume(void **state) {
        static const char *const texts[] = {"", "{\"name\":\"db\",\"machine\":\"a\"}",
                                            "{\"state\":\"settled\",\"generation\":0,\"machine\":\"a\"}",
                                            "{\"format\":4,\"state\":\"open\",\"generation\":0}"};
        VolumeWitness witnesses[] = {HAS("a", VOLUME_NOTHING, 0, 0)};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                VolumeRecord record, next;
                VolumeCase volume = CASE(record, "", witnesses);

                assert_int_equal(volume_record_read(texts[i], &record), 0);
                assert_int_equal(volume_judge(&volume).kind, VERDICT_UNREADABLE);
                assert_int_equal(volume_order(&volume, VOLUME_ORDER_ABANDON, "", 9, &next, NULL), i == 3 ? -EINVAL : 0);
                volume_record_deinit(&record);
        }
}

static void test_each_verdict_has_words_that_name_the_volume(void **state) {
        VolumeWitness witnesses[] = {HAS("a", VOLUME_DATA, 1, 1)};
        VolumeCase volume = CASE(settled, "", witnesses);

        (void)state;
        for (VolumeVerdictKind kind = VERDICT_READY; kind <= VERDICT_UNREADABLE; kind++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                volume_describe(&volume, kind, &text);
                assert_non_null(strstr(buffer_string(&text), "volume db"));
                assert_non_null(volume_verdict_word(kind));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_after_a_rewind_the_highest_mark_wins_and_a_tie_waits),
                cmocka_unit_test(test_later_data_that_turns_up_stops_the_units_until_a_person_chooses),
                cmocka_unit_test(test_a_removed_volume_starts_empty_also_after_a_restore),
                cmocka_unit_test(test_half_a_copy_is_never_adopted),
                cmocka_unit_test(test_a_new_home_marks_only_the_whole_data_of_its_transfer),
                cmocka_unit_test(test_nobody_is_told_to_give_up_data_that_has_a_copy),
                cmocka_unit_test(test_a_home_marks_one_disk_only),
                cmocka_unit_test(test_a_record_that_is_not_understood_is_not_a_new_volume),
                cmocka_unit_test(test_each_verdict_has_words_that_name_the_volume),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
