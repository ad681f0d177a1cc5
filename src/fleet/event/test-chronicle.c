/* Texts, names, limits and repeats. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/random.h"
#include "fleet/event/chronicle.h"
#include "fleet/event/repeats.h"
#include "fleet/event/text.h"

static void put(Chronicle *chronicle, const char *name, uint64_t index, const char *subject, const char *action) {
        const Event event = {.time = (WallUsec)(index * USEC_PER_SEC),
                             .type = "unit",
                             .subject = subject,
                             .action = action,
                             .phrase = "did",
                             .machine = "m1",
                             .other = "m2",
                             .application = "shop"};
        json_auto_t *rows = json_pack("[o]", event_to_row(&event, NULL));
        _cleanup_free_ char *value = chronicle_format_batch(rows, NULL);

        assert_int_equal(chronicle_put(chronicle, name, value, index), 0);
}

static json_t *ask(const Chronicle *chronicle, ChronicleQuery query) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        query.limit = query.limit ?: SIZE_MAX;
        json_begin_object(&json);
        assert_int_equal(chronicle_answer(chronicle, &query, &json), 0);
        json_end_object(&json);
        return json_loads(buffer_string(&body), 0, NULL);
}

static size_t count(const Chronicle *chronicle, ChronicleQuery query) {
        json_auto_t *answer = ask(chronicle, query);

        return json_array_size(json_object_get(answer, "events"));
}

static void prune(Chronicle *chronicle, WallUsec now) {
        for (const ChronicleBatch *batch; (batch = chronicle_surplus(chronicle, now));)
                chronicle_remove(chronicle, batch->name);
}

static void test_texts_become_one_harmless_line(void **state) {
        char to[16];

        (void)state;
        assert_string_equal(event_text_clean("a\033[2J\n\xc2\x9b\xff\xe2\x80\xa8z", to, sizeof(to)), "a [2J  ? z");
        assert_string_equal(event_text_clean("123456789012345", to, sizeof(to)), "123456789012345");
        assert_string_equal(event_text_clean("12345678901äöüß", to, sizeof(to)), "12345678901…");
}

static void test_names_select_events(void **state) {
        static const char *const hits[] = {"web@1.service", "web@1", "web@", "web@.service", "shop", "m1", "m2"};
        static const char *const misses[] = {"web", "web@2", "we@", "web@.timer", "m", "did", "@"};
        _cleanup_(chronicle_clear) Chronicle chronicle;

        (void)state;
        chronicle_init(&chronicle);
        put(&chronicle, "units-a", 1, "web@1.service", "started");
        for (size_t i = 0; i < ARRAY_SIZE(hits); i++) {
                assert_int_equal(count(&chronicle, (ChronicleQuery){.name = hits[i]}), 1);
                assert_int_equal(count(&chronicle, (ChronicleQuery){.name = misses[i]}), 0);
        }
        put(&chronicle, "copies-b", 2, "a\\x2db.service", "started");
        assert_int_equal(count(&chronicle, (ChronicleQuery){.name = "a\\x2db"}), 1);
        assert_int_equal(count(&chronicle, (ChronicleQuery){.without_routine = true}), 1);
        assert_int_equal(count(&chronicle, (ChronicleQuery){.since = 2 * USEC_PER_SEC}), 1);
}

static void test_floods_stay_on_their_classes_and_a_follower_sees_each_event_once(void **state) {
        static const EventClass busy[] = {EVENT_CLASS_FAILURES, EVENT_CLASS_COPIES};
        _cleanup_(chronicle_clear) Chronicle chronicle;
        uint64_t cursor = 1;
        Random random;

        (void)state;
        random_seed(&random, 1);
        chronicle_init(&chronicle);
        put(&chronicle, "units-a", 1, "rare.service", "started");
        for (uint64_t index = 2; index < 3000; index++) {
                const EventClass class = busy[random_below(&random, ARRAY_SIZE(busy))];
                _cleanup_free_ char *name =
                        str_printf("%s-%llu", chronicle_classes[class].name, (unsigned long long)index);
                json_auto_t *answer = NULL;

                put(&chronicle, name, index, "busy.service", "failed");
                if (!random_chance(&random, 1, 20))
                        continue;
                prune(&chronicle, 0);
                assert_true(chronicle.bytes[class] <= chronicle_classes[class].bytes);
                answer = ask(&chronicle, (ChronicleQuery){.after = cursor});
                assert_int_equal(json_array_size(json_object_get(answer, "events")), index - cursor);
                cursor = (uint64_t)json_integer_value(json_object_get(answer, "cursor"));
        }
        assert_in_range(count(&chronicle, (ChronicleQuery){0}), 1000, 2500);
        assert_int_equal(count(&chronicle, (ChronicleQuery){.name = "rare"}), 1);
}

static void test_age_spares_the_last_word_on_a_member_and_later_formats(void **state) {
        _cleanup_(chronicle_clear) Chronicle chronicle;
        json_auto_t *answer = NULL;

        (void)state;
        chronicle_init(&chronicle);
        put(&chronicle, "presence-10-aa", 4, "a", "lost");
        put(&chronicle, "presence-9-aa", 1, "a", "joined");
        put(&chronicle, "presence-1-bb", 2, "b", "joined");
        put(&chronicle, "presence-2-bb", 3, "b", "removed");
        assert_int_equal(chronicle_put(&chronicle, "units-x", "{\"format\":2}", 5), 0);
        assert_null(chronicle_surplus(&chronicle, CHRONICLE_AGE_SEC * USEC_PER_SEC));
        prune(&chronicle, (CHRONICLE_AGE_SEC + 9) * USEC_PER_SEC);
        assert_int_equal(chronicle.by_name.length, 2);
        assert_int_equal(chronicle.latest.length, 1);
        assert_non_null(map_get(&chronicle.by_name, slice_from("presence-10-aa")));
        answer = ask(&chronicle, (ChronicleQuery){0});
        assert_true(json_is_true(json_object_get(answer, "unreadable")));
}

static void test_a_day_of_crashes_makes_few_events_that_count_them(void **state) {
        _cleanup_(repeats_deinit) Repeats repeats = {0};
        uint64_t events = 0, counted = 0;
        Usec now = 0;

        (void)state;
        for (uint64_t crash = 1; crash <= 8640; crash++) {
                const uint64_t times = repeats_count(&repeats, "a", 1, now += 10 * USEC_PER_SEC);

                events += times > 0;
                counted += times;
                assert_true(times == 0 || counted == crash);
        }
        assert_int_equal(events, 31);
        assert_int_equal(repeats_count(&repeats, "a", 2, now), 1);
        assert_int_equal(repeats_count(&repeats, "b", 1, 2 * now), 1);
        assert_int_equal(repeats.subjects.length, 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_texts_become_one_harmless_line),
                cmocka_unit_test(test_names_select_events),
                cmocka_unit_test(test_floods_stay_on_their_classes_and_a_follower_sees_each_event_once),
                cmocka_unit_test(test_age_spares_the_last_word_on_a_member_and_later_formats),
                cmocka_unit_test(test_a_day_of_crashes_makes_few_events_that_count_them),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
