/* Times as people write them, and the copy that each of them means. */
#include "client/fleet/copies.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/json.h"
#include "base/moment.h"

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

#define MIDNIGHT ((time_t)1798326000) /* 2026-12-27 00:00 in the zone of main() */
#define NOON (MIDNIGHT + (time_t)12 * HOUR)

static void test_times(void **state) {
        static const struct {
                const char *text;
                int after_midnight;
        } rows[] = {
                {"2026-12-26 14:00", -10 * HOUR},
                {"2026-12-26T14:00:05", -10 * HOUR + 5},
                {"2026-12-26T14:00:05.123Z", -9 * HOUR + 5},
                {"2026-12-26t14:00:00-02:30", -7 * HOUR + 30 * MINUTE},
                {"2026-12-26 14:00 UTC", -9 * HOUR},
                {"2026-12-26", -1},
                {"2026-12-27", 12 * HOUR},
                {"2026-7-1 00:00", -179 * DAY - HOUR}, /* summer time */
                {"yesterday", -1},
                {"Yesterday 9:30", -15 * HOUR + 30 * MINUTE},
                {"today", 12 * HOUR},
                {"9:00", 9 * HOUR},
                {"12:00", 12 * HOUR},
                {"14:00", -10 * HOUR},
                {"11:30Z", -12 * HOUR + 30 * MINUTE},
                {"2h", 10 * HOUR},
                {"2h ago", 10 * HOUR},
                {"1.5hr 30 mins ago", 10 * HOUR},
                {"1h30m", 10 * HOUR + 30 * MINUTE},
                {"3 days ago", 12 * HOUR - 3 * DAY},
                {"1000s", 12 * HOUR - 1000},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                time_t when = 0;

                if (moment_parse(rows[i].text, NOON, &when, NULL) < 0 || when - MIDNIGHT != rows[i].after_midnight)
                        fail_msg("%s: %lld", rows[i].text, (long long)(when - MIDNIGHT));
        }
}

static void test_refused_times(void **state) {
        static const char *const bad[] = {"",         "2",          "ago",        "2 moons", "24:00", "14:0",
                                          "14:00 pm", "2026-02-30", "2026-00-01", "12-26",   "-2h",   "2h ago!"},
                                 *const future[] = {"2026-12-28", "today 12:01", "2026-12-27T11:30:00Z"};
        Error error = ERROR_NONE;
        time_t when;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                if (moment_parse(bad[i], NOON, &when, &error) != -EINVAL || !strstr(error.text, "neither a time"))
                        fail_msg("%s", bad[i]);
        for (size_t i = 0; i < ARRAY_SIZE(future); i++)
                if (moment_parse(future[i], NOON, &when, &error) != -EINVAL || !strstr(error.text, "in the future"))
                        fail_msg("%s", future[i]);
}

static json_t *copy_at(const char *id, const char *reason, int after_midnight) {
        return json_pack("{s:s, s:s, s:I}", "id", id, "reason", reason, "at",
                         (json_int_t)(MIDNIGHT + after_midnight) * 1000 + 700);
}

static void test_choice(void **state) {
        static const struct {
                const char *when, *result;
        } rows[] = {
                {"latest", "ahead"},
                {"11:30", "ten"},
                {"2026-12-27 10:00:00", "ten"}, /* as the list shows it, without the milliseconds */
                {"9:59:59", "old"},
                {"yesterday", "old"},
                {"undo", "undo"},
                {"3d",
                 "volume db has no copy from 2026-12-24 12:00:00 or earlier. Its oldest is from 2026-12-26 23:00:00"},
                {"20261227T003800Z-3fa2c1", "volume db has no copy 20261227T003800Z-3fa2c1"},
        };
        json_auto_t *volume =
                json_pack("{s:s, s:[oooo]}", "name", "db", "copies", copy_at("ahead", "request", 12 * HOUR + 2),
                          copy_at("undo", "replaced", 11 * HOUR), copy_at("ten", "schedule", 10 * HOUR),
                          copy_at("old", "deploy", -HOUR));

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                Error error = ERROR_NONE;
                json_t *copy = NULL;
                int r = copies_choose(volume, rows[i].when, NOON * (WallUsec)USEC_PER_SEC, &copy, &error);

                if (!str_starts_with(r < 0 ? error.text : json_text(copy, "id"), rows[i].result))
                        fail_msg("%s: %s%s", rows[i].when, error.text, json_text(copy, "id"));
        }
}

static void test_a_restored_copy_wins_over_its_original_on_a_dead_machine(void **state) {
        json_t *original = copy_at("ten", "schedule", 10 * HOUR), *restored = json_deep_copy(original), *chosen;
        json_auto_t *volume = json_pack("{s:s, s:[oo]}", "name", "db", "copies", original, restored);

        (void)state;
        assert_ptr_equal(copies_find(json_object_get(volume, "copies"), "ten"), original);
        assert_int_equal(json_object_set_new(restored, "present", json_true()), 0);
        assert_ptr_equal(copies_find(json_object_get(volume, "copies"), "ten"), restored);
        assert_int_equal(copies_choose(volume, "latest", NOON * (WallUsec)USEC_PER_SEC, &chosen, NULL), 0);
        assert_ptr_equal(chosen, restored);
}

static void test_spans(void **state) {
        (void)state;
        assert_string_equal(copies_span(59).text, "59 s");
        assert_string_equal(copies_span(7199).text, "119 min");
        assert_string_equal(copies_span(7200).text, "2 h");
        assert_string_equal(copies_span(172800).text, "2 days");
}

static void test_data_of_a_lost_home_is_dated_by_its_recovery(void **state) {
        json_auto_t *aside = copy_at("20261226T092708Z-00054e-aside", "set-aside", 12 * HOUR);
        json_auto_t *restored = copy_at("20261226T092708Z-00054e-offsite", "set-aside", 0);

        (void)state;
        assert_true(copies_is_of_lost_home(aside));
        assert_string_equal(copies_recovery_time(aside).text, "2026-12-26 10:27:08");
        assert_false(copies_is_of_lost_home(restored));
}

static void test_a_newer_copy_is_regular_and_within_reach(void **state) {
        json_auto_t *volume = json_loads("{\"copies\":[{\"id\":\"away\",\"at\":60},"
                                         "{\"id\":\"undo\",\"at\":50,\"present\":true,\"reason\":\"replaced\"},"
                                         "{\"id\":\"best\",\"at\":30,\"present\":true},"
                                         "{\"id\":\"fast-clock\",\"at\":40,\"present\":true},"
                                         "{\"id\":\"aside\",\"at\":10,\"present\":true,\"reason\":\"set-aside\"}]}",
                                         0, NULL);

        (void)state;
        assert_string_equal(json_text(copies_find_newer(volume, "fast-clock", 40), "id"), "best");
        assert_string_equal(json_text(copies_find_newer(volume, "aside", 10), "id"), "best");
        assert_string_equal(json_text(copies_find_newer(volume, "off-site", 29), "id"), "best");
        assert_null(copies_find_newer(volume, "off-site", 31));
        assert_null(copies_find_newer(volume, "best", 0));
        assert_null(copies_find_newer(volume, "away", 60));
        assert_null(copies_find_newer(volume, "undo", 50));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_times),
                cmocka_unit_test(test_refused_times),
                cmocka_unit_test(test_choice),
                cmocka_unit_test(test_spans),
                cmocka_unit_test(test_a_newer_copy_is_regular_and_within_reach),
                cmocka_unit_test(test_a_restored_copy_wins_over_its_original_on_a_dead_machine),
                cmocka_unit_test(test_data_of_a_lost_home_is_dated_by_its_recovery)};

        (void)setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
        tzset();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
