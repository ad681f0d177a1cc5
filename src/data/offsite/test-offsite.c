/* The pure parts of off-site saving: its variables, its snapshots and their retention, and its schedule. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/duration.h"
#include "base/json.h"
#include "base/text.h"
#include "data/offsite/notes.h"
#include "data/offsite/restic-words.h"
#include "data/offsite/schedule.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"
#include "data/offsite/writers.h"

enum { HOUR = 3600, DAY = 24 * HOUR, NOW = 20000 * DAY + 12 * HOUR };

static void test_bad_variables_are_refused_without_their_values(void **state) {
        _cleanup_string_list_ StringList warnings = {0};
        static const char *const cases[][2] = {
                {"", "lacks a line such as RESTIC_REPOSITORY="},
                {"RESTIC_REPOSITORY=/srv\nRESTIC_PASSWORD=", "lacks a line such as RESTIC_PASSWORD="},
                {"RESTIC_REPOSITORY=srv/a:b\nRESTIC_PASSWORD=hush", "absolute path"},
                {"RESTIC_REPOSITORY=local:srv\nRESTIC_PASSWORD=hush", "absolute path"},
                {"RESTIC_PASSWORD='hush'", "RESTIC_PASSWORD is in quotes"},
                {"RESTIC_PASSWORD_FILE=/hush", "give the value itself as RESTIC_PASSWORD"},
                {"hush", "NAME=VALUE"},
                {"export RESTIC_PASSWORD=\"hush\"", "line 1: it is written for a shell"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_t *variables = NULL;
                Error error = ERROR_NONE;

                if (offsite_variables_parse(slice_from(cases[i][0]), &warnings, &variables, &error) != -EINVAL ||
                    !strstr(error.text, cases[i][1]) || strstr(error.text, "hush"))
                        fail_msg("%s: %s", cases[i][0], error.text);
        }
}

static void test_secrets_are_taken_out_of_messages(void **state) {
        _cleanup_string_list_ StringList warnings = {0};
        static const char file[] = "RESTIC_REPOSITORY=rest:https://me:p@ss@host:80/a\r\nRESTIC_PASSWORD=a \"b\" $c\r\n"
                                   "AWS_SECRET_ACCESS_KEY=hush-hush\r\nB2_ACCOUNT_KEY=e\r\nAWS_DEFAULT_REGION=eu\r\n";
        json_auto_t *variables = NULL;
        _cleanup_free_ char *text = NULL;

        (void)state;
        assert_int_equal(offsite_variables_parse(slice_from(file), &warnings, &variables, NULL), 0);
        assert_null(offsite_local_path(variables));
        text = offsite_redact(variables, "https://me:p@ss@host:80/a in eu: hush-hush, a \"b\" $c");
        assert_string_equal(text, "https://me:***@host:80/a in eu: ***, ***");
}

static void test_no_piece_of_a_password_stays_in_a_message(void **state) {
        json_auto_t *variables = json_pack("{s:s, s:s}", "RESTIC_REPOSITORY", "rest:https://me:hush/more@host/a",
                                           "AWS_SECRET_ACCESS_KEY", "hush-and-more");
        _cleanup_free_ char *refused = NULL, *cut = NULL;
        Error said;

        (void)state;
        refused =
                offsite_redact(variables, "url.Parse: parse \"https://me:hush/more@host/a/\": invalid port \":hush\"");
        assert_non_null(strstr(refused, "url.Parse: the URL is not valid"));
        assert_null(strstr(refused, "hush"));

        (void)error_set(&said, 0, "%*s%s", ERROR_TEXT_MAX - 1 - (int)strlen("hush-"), "", "hush-and-more");
        cut = offsite_redact(variables, said.text);
        assert_string_equal(cut + strspn(cut, " "), "***");
}

/* ---- snapshots ---- */

/* Adds what restic would list after it has saved such a snapshot. Its ID is its place in `listed`. */
static void save(json_t *listed, const char *kind, int64_t at, const char *name, const char *second) {
        const bool is_copy = str_equals(kind, "copy");
        json_auto_t *snapshot =
                json_pack("{s:s, s:s, s:I, s:s, s:s, s:{}}", "cluster", "c", "kind", kind, "at", (json_int_t)at, "copy",
                          is_copy ? "1-a" : "", "images", is_copy ? "" : name, "volumes");
        _cleanup_string_list_ StringList arguments = {0};
        json_t *tags = json_array();

        assert_true(!is_copy || json_object_set(json_object_get(snapshot, "volumes"), name, json_true()) == 0);
        assert_true(!second || json_object_set(json_object_get(snapshot, "volumes"), second, json_true()) == 0);
        assert_int_equal(snapshot_describe(snapshot, &arguments), 0);
        for (size_t i = 1; i < arguments.length; i++) {
                assert_null(strpbrk(arguments.items[i], ", "));
                assert_int_equal(json_array_append_new(tags, json_string(arguments.items[i] + strlen("--tag="))), 0);
        }
        assert_int_equal(json_array_append_new(listed, json_pack("{s:o, s:s, s:o}", "id",
                                                                 json_sprintf("%064zu", json_array_size(listed)),
                                                                 "hostname", "c", "tags", tags)),
                         0);
}

static json_t *parse(const json_t *listed) {
        _cleanup_free_ char *text = json_dumps(listed, 0);
        json_t *snapshots = NULL;

        assert_int_equal(snapshots_parse(slice_from(text), &snapshots, NULL), 0);
        return snapshots;
}

static void expect_expired(const json_t *listed, int64_t now, const char *wanted) {
        json_auto_t *snapshots = parse(listed);
        _cleanup_string_list_ StringList ids = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(snapshots_expired(snapshots, now, 7 * (int64_t)DAY, HOUR, &ids), 0);
        string_list_sort(&ids);
        for (size_t i = 0; i < ids.length; i++)
                if (!json_object_get(json_object_get(json_find(snapshots, "id", ids.items[i]), "volumes"), "witness"))
                        (void)buffer_printf(&text, "%s%ld", i > 0 ? " " : "", strtol(ids.items[i], NULL, 10));
        assert_string_equal(text_of(&text), wanted);
}

static void test_a_snapshot_is_found_by_its_volume_and_time(void **state) {
        json_auto_t *listed = json_pack("[{s:s, s:[s]}]", "id", "of somebody else", "tags", "faering"),
                    *snapshots = NULL;

        (void)state;
        save(listed, "copy", 30, "/srv/a, b%", NULL);
        save(listed, "copy", 10, "/srv/a, b%", NULL);
        save(listed, "copy", 20, "other", NULL);
        snapshots = parse(listed);
        assert_int_equal(json_array_size(snapshots), 3);
        assert_int_equal(json_count(snapshots_find(snapshots, "copy", "/srv/a, b%", INT64_MAX), "at"), 30);
        assert_int_equal(json_count(snapshots_find(snapshots, "copy", "/srv/a, b%", 29), "at"), 10);
        assert_null(snapshots_find(snapshots, "copy", "other", 19));
        assert_false(snapshot_copy_is_valid("..") || snapshot_copy_is_valid("a/b") || snapshot_copy_is_valid(""));
}

/* Another volume shows that time has passed: it has a copy of each hour for two days, and of each day before. */
static void pass_time(json_t *listed) {
        for (int64_t age = 20 * DAY; age > 0; age -= age > 2 * DAY ? DAY : HOUR)
                save(listed, "copy", NOW - age, "witness", NULL);
}

static void test_hours_are_kept_for_a_day_and_days_for_the_set_time(void **state) {
        static const int64_t ages[] = {9 * DAY, 3 * DAY + HOUR, 3 * DAY, 2 * HOUR + 2, 2 * HOUR + 1, 4, 3, 2, 1};
        json_auto_t *listed = json_array();

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(ages); i++)
                save(listed, "backup", NOW - ages[i], "", NULL);
        pass_time(listed);
        expect_expired(listed, NOW, "0 1 3 5");
}

/* Backups of each hour for a day and of each day for a week: all that the rules keep at NOW. */
static json_t *full_history(void) {
        json_t *listed = json_array();

        for (int64_t age = 7 * DAY; age >= 0; age -= age > DAY ? DAY : HOUR)
                save(listed, "backup", NOW - age, "", NULL);
        return listed;
}

static void test_a_wrong_clock_costs_no_history(void **state) {
        static const int64_t jumps[] = {2 * HOUR, DAY, 3 * DAY, 8 * DAY, 1000 * DAY, -2 * DAY, -1000 * DAY};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(jumps); i++) {
                json_auto_t *listed = full_history();

                expect_expired(listed, NOW + jumps[i], "");
                save(listed, "backup", NOW + jumps[i], "", NULL);
                expect_expired(listed, NOW + jumps[i], "");
        }
}

static void test_snapshots_from_the_future_take_no_place(void **state) {
        json_auto_t *listed = json_array();

        (void)state;
        for (int i = 4; i > 0; i--)
                save(listed, "backup", NOW - i, "", NULL);
        save(listed, "images", NOW - 1, "present", NULL);
        for (int i = 1; i <= 4; i++)
                save(listed, "backup", NOW + 600 + i, "", NULL);
        save(listed, "images", NOW + DAY, "future", NULL);
        expect_expired(listed, NOW, "0");
}

static void test_rare_runs_expire_by_their_own_interval(void **state) {
        json_auto_t *listed = json_array(), *snapshots = NULL;
        _cleanup_string_list_ StringList ids = {0};

        (void)state;
        for (int weeks = 9; weeks >= 0; weeks--)
                save(listed, "backup", NOW - weeks * 7 * DAY, "", NULL);
        snapshots = parse(listed);
        assert_int_equal(snapshots_expired(snapshots, NOW, 30 * (int64_t)DAY, 7 * (int64_t)DAY, &ids), 0);
        assert_int_equal(ids.length, 4);
}

static void test_a_copy_stays_for_each_of_its_volumes(void **state) {
        json_auto_t *listed = json_array();

        (void)state;
        save(listed, "copy", NOW - 99 * DAY, "db", NULL);
        save(listed, "copy", NOW - 98 * DAY, "db", "dropped");
        for (int i = 3; i > 0; i--)
                save(listed, "copy", NOW - i, "db", "added");
        pass_time(listed);
        expect_expired(listed, NOW, "0");
}

static void test_images_stay_as_long_as_a_backup_needs_them(void **state) {
        json_auto_t *listed = json_array();

        (void)state;
        save(listed, "images", NOW - 99 * DAY, "old", NULL);
        save(listed, "backup", NOW - 99 * DAY, "old", NULL);
        save(listed, "images", NOW - 98 * DAY, "needed", NULL);
        save(listed, "images", NOW - 9, "newest", NULL);
        for (int i = 3; i > 0; i--)
                save(listed, "backup", NOW - i, "needed", NULL);
        pass_time(listed);
        expect_expired(listed, NOW, "0 1");
}

static void test_a_marked_snapshot_is_never_chosen_and_goes_before_its_mark(void **state) {
        json_auto_t *listed = json_array(), *snapshots = NULL;

        (void)state;
        save(listed, "copy", NOW - 9, "db", NULL);
        save(listed, "copy", NOW - 5, "db", NULL);
        save(listed, "mark", NOW - 4, "", NULL);
        assert_int_equal(
                json_array_append_new(json_object_get(json_array_get(listed, 2), "tags"), json_sprintf("of=%064d", 1)),
                0);
        snapshots = parse(listed);
        assert_int_equal(json_int(snapshots_find(snapshots, "copy", "db", INT64_MAX), "at"), NOW - 9);
        assert_int_equal(json_int(json_find(snapshots, "copy", "1-a"), "at"), NOW - 9);
        expect_expired(listed, NOW, "1");
        assert_int_equal(json_array_remove(listed, 1), 0);
        expect_expired(listed, NOW, "2");
}

static void test_added_snapshots_do_not_push_out_those_that_are_spared(void **state) {
        json_auto_t *listed = json_array(), *snapshots = NULL;
        _cleanup_string_list_ StringList ids = {0};

        (void)state;
        for (int days = 9; days > 2; days--)
                save(listed, "backup", NOW - days * DAY - DAY / 4, "", NULL);
        for (int i = 5; i > 0; i--)
                save(listed, "backup", NOW - 2 * DAY - i, "", NULL);
        save(listed, "backup", NOW - DAY, "", NULL);
        snapshots = parse(listed);
        assert_int_equal(snapshots_expired(snapshots, NOW, 7 * (int64_t)DAY, DAY, &ids), 0);
        assert_int_equal(ids.length, 5);
        snapshots_spare(snapshots, NOW, 7 * (int64_t)DAY, &ids);
        assert_int_equal(ids.length, 2);
        assert_int_equal(strtol(ids.items[0], NULL, 10), 1);
        snapshots_spare(snapshots, NOW + 1000 * DAY, 9 * (int64_t)DAY, &ids);
        assert_int_equal(ids.length, 0);
}

static void test_only_a_forbidden_removal_means_append_only(void **state) {
        (void)state;
        assert_true(restic_says_refused("Remove(<snapshot/ea2f77b0d2>) returned error, retrying after 552ms: blob not "
                                        "removed, server response: 403 Forbidden (403)"));
        assert_true(restic_says_refused(
                "Remove(<snapshot/318d06f3f9>) failed: unexpected HTTP response (403): 403 Forbidden"));
        assert_true(restic_says_refused("Remove(<snapshot/318d06f3f9>) failed: client.RemoveObject: Access Denied."));
        assert_false(restic_says_refused(
                "Remove(<snapshot/318d06f403>) failed: remove /a/snapshots/403: permission denied"));
        assert_false(
                restic_says_refused("Save(<lock/318d06f3f9>) failed: unexpected HTTP response (403): 403 Forbidden"));
}

/* ---- two clusters under one name ---- */

enum { OLD = NOW - 9 * DAY, RESTORED = NOW - DAY };

static void save_as(json_t *listed, int writer, const char *kind, int64_t at) {
        json_t *tags;

        save(listed, kind, at, str_equals(kind, "copy") ? "db" : "", NULL);
        tags = json_object_get(json_array_get(listed, json_array_size(listed) - 1), "tags");
        assert_int_equal(json_array_append_new(tags, json_sprintf("writer=%d", writer)), 0);
        assert_int_equal(json_array_append_new(tags, json_string(writer == OLD ? "machine=m1" : "machine=m2")), 0);
}

/* Returns the rival that the note has after a run. */
static const json_t *watch(const json_t *listed, int64_t own, int64_t now, json_t *note) {
        json_auto_t *snapshots = parse(listed);

        assert_int_equal(writers_watch(snapshots, own, now, note), 0);
        return json_object_get(note, "rival");
}

static void test_only_a_writer_that_goes_on_saving_is_a_rival(void **state) {
        json_auto_t *listed = json_array(), *note = json_object();

        (void)state;
        save_as(listed, OLD, "backup", NOW - 2 * DAY);
        save_as(listed, OLD, "backup", NOW + HOUR); /* the lost machine's clock was ahead */
        assert_null(watch(listed, RESTORED, NOW, note));
        save_as(listed, RESTORED, "backup", NOW);
        save(listed, "backup", NOW + 1, "", NULL); /* a voter of an earlier release */
        assert_null(watch(listed, RESTORED, NOW + 2 * HOUR, note));
        assert_int_equal(json_array_remove(listed, 1), 0); /* it was pruned */
        assert_null(watch(listed, RESTORED, NOW + 3 * HOUR, note));

        save_as(listed, OLD, "backup", NOW - DAY - HOUR); /* it is back, and its clock is behind */
        assert_string_equal(json_text(watch(listed, RESTORED, NOW + 4 * HOUR, note), "machine"), "m1");
        assert_int_equal(json_int(watch(listed, RESTORED, NOW + 5 * HOUR, note), "seen"), NOW + 4 * HOUR);
}

static void test_a_cluster_that_has_got_a_new_number_is_not_its_own_rival(void **state) {
        json_auto_t *listed = json_array(), *note = json_object();

        (void)state;
        assert_null(watch(listed, OLD, NOW, note));
        save_as(listed, OLD, "backup", NOW);
        assert_null(watch(listed, RESTORED, NOW + HOUR, note));
}

static void test_a_snapshot_is_suspect_only_if_its_writer_had_been_replaced(void **state) {
        json_auto_t *listed = json_array(), *snapshots = NULL;

        (void)state;
        save_as(listed, OLD, "copy", RESTORED - HOUR);
        save_as(listed, RESTORED, "backup", RESTORED + 1);
        save_as(listed, RESTORED, "copy", RESTORED + 2);
        save_as(listed, OLD, "copy", NOW);
        snapshots = parse(listed);
        assert_string_equal(json_text(writers_find_successor(snapshots, json_array_get(snapshots, 0)), "machine"),
                            "m2");
        for (size_t i = 1; i < json_array_size(snapshots); i++)
                assert_null(writers_find_successor(snapshots, json_array_get(snapshots, i)));
        assert_int_equal(json_int(writers_find(snapshots, RESTORED, "copy", "db", INT64_MAX), "at"), RESTORED + 2);
        assert_null(writers_find(snapshots, RESTORED, "copy", "db", RESTORED));
}

static void test_a_rival_does_not_push_out_the_snapshot_of_an_hour(void **state) {
        json_auto_t *listed = json_array();

        (void)state;
        for (int hours = 4; hours > 0; hours--) {
                save_as(listed, RESTORED, "copy", NOW - hours * HOUR);
                save_as(listed, OLD, "copy", NOW - hours * HOUR + 1);
        }
        expect_expired(listed, NOW, "");
}

/* ---- notes ---- */

static void test_a_run_is_due_by_request_schedule_or_failure(void **state) {
        static const struct {
                const char *note;
                int64_t due;
        } cases[] = {
                {"null", 5000},
                {"{\"settings\":\"old\",\"request\":9,\"began\":4000}", 5000},
                {"{\"settings\":\"s\",\"request\":1,\"began\":4000}", 5000},
                {"{\"settings\":\"s\",\"request\":2,\"began\":4000}", 7600},
                {"{\"settings\":\"s\",\"request\":2,\"began\":4900,\"failure\":\"x\"}", 5500},
                {"{\"settings\":\"s\",\"request\":2,\"began\":99999}", 5000},
                {"{\"settings\":\"s\",\"request\":2,\"began\":6000}", 5000},
        };
        json_auto_t *request = json_pack("{s:s, s:i}", "settings", "s", "request", 2);

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *note = json_loads(cases[i].note, 0, NULL);

                assert_int_equal(offsite_due(request, note, HOUR, 5000), cases[i].due);
        }
}

static void test_checks_go_through_all_parts_and_stay_at_one_that_has_not_passed(void **state) {
        static const struct {
                const char *check;
                CheckPart next;
                int64_t due;
        } cases[] = {
                {"{}", {1, 3}, 5000},
                {"{\"ended\":4000,\"request\":2,\"part\":1,\"parts\":3}", {2, 3}, 4000 + DAY},
                {"{\"ended\":4000,\"request\":1,\"part\":2,\"parts\":3}", {3, 3}, 5000},
                {"{\"ended\":999999,\"request\":2,\"part\":3,\"parts\":3}", {1, 3}, 5000},
                {"{\"ended\":4000,\"request\":2,\"part\":2,\"parts\":3,\"failure\":\"x\"}", {2, 3}, 4000 + HOUR},
                {"{\"ended\":4000,\"request\":2,\"part\":7,\"parts\":9,\"damage\":\"x\"}", {7, 9}, 4000 + DAY},
                {"{\"part\":2,\"parts\":9}", {1, 3}, 5000},
                {"{\"part\":4,\"parts\":3,\"damage\":\"x\"}", {1, 3}, 5000},
        };
        json_auto_t *settings = json_pack("{s:i}", "checkParts", 3), *request = json_pack("{s:i}", "check", 2);

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *check = json_loads(cases[i].check, 0, NULL);
                const CheckPart next = offsite_check_part(settings, check);

                assert_int_equal(next.number, cases[i].next.number);
                assert_int_equal(next.count, cases[i].next.count);
                assert_int_equal(offsite_check_due(settings, request, check, 5000), cases[i].due);
        }
}

static void test_an_interval_is_shown_as_it_is_typed(void **state) {
        static const char *const texts[] = {"0s",   "90s",     "90min",     "36h", "30d",
                                            "365d", "1 month", "18 months", "1y",  "50y"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                Usec length;

                assert_int_equal(duration_parse(slice_from(texts[i]), &length), 0);
                assert_string_equal(offsite_interval((int64_t)(length / USEC_PER_SEC)).text, texts[i]);
        }
}

static void test_the_notes_of_one_volume_count_for_all_with_its_data(void **state) {
        json_auto_t *notes = json_pack("{s:{}, s:{s:[s]}}", "settings", "restored", "volumes", "db2");
        json_auto_t *volume = json_pack("{s:s}", "name", "db1");

        (void)state;
        assert_false(offsite_may_have_saved(notes, volume));
        assert_int_equal(json_object_set_new(volume, "sameDataPattern", json_string("db*")), 0);
        assert_true(offsite_may_have_saved(notes, volume));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_notes_of_one_volume_count_for_all_with_its_data),
                cmocka_unit_test(test_bad_variables_are_refused_without_their_values),
                cmocka_unit_test(test_secrets_are_taken_out_of_messages),
                cmocka_unit_test(test_no_piece_of_a_password_stays_in_a_message),
                cmocka_unit_test(test_a_snapshot_is_found_by_its_volume_and_time),
                cmocka_unit_test(test_hours_are_kept_for_a_day_and_days_for_the_set_time),
                cmocka_unit_test(test_a_wrong_clock_costs_no_history),
                cmocka_unit_test(test_snapshots_from_the_future_take_no_place),
                cmocka_unit_test(test_rare_runs_expire_by_their_own_interval),
                cmocka_unit_test(test_a_copy_stays_for_each_of_its_volumes),
                cmocka_unit_test(test_images_stay_as_long_as_a_backup_needs_them),
                cmocka_unit_test(test_a_marked_snapshot_is_never_chosen_and_goes_before_its_mark),
                cmocka_unit_test(test_added_snapshots_do_not_push_out_those_that_are_spared),
                cmocka_unit_test(test_only_a_forbidden_removal_means_append_only),
                cmocka_unit_test(test_only_a_writer_that_goes_on_saving_is_a_rival),
                cmocka_unit_test(test_a_cluster_that_has_got_a_new_number_is_not_its_own_rival),
                cmocka_unit_test(test_a_snapshot_is_suspect_only_if_its_writer_had_been_replaced),
                cmocka_unit_test(test_a_rival_does_not_push_out_the_snapshot_of_an_hour),
                cmocka_unit_test(test_a_run_is_due_by_request_schedule_or_failure),
                cmocka_unit_test(test_checks_go_through_all_parts_and_stay_at_one_that_has_not_passed),
                cmocka_unit_test(test_an_interval_is_shown_as_it_is_typed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
