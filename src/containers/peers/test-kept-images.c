/* Which images the records keep, and which engines fetch one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/json.h"
#include "containers/peers/kept-images.h"

#define TAG(digits) "faering.invalid/app:shop." digits
#define VERSION(tag, use) "{\"format\":1,\"services\":{\"web\":{\"image\":{\"tag\":\"" tag "\",\"use\":\"" use "\"}}}}"
#define LEAF(name, text)                                                                                               \
        {                                                                                                              \
                .key = (char[]){"/" name}, .value = (char[]) {                                                         \
                        text                                                                                           \
                }                                                                                                      \
        }
#define FOLDER(name, children) {.key = (char[]){"/" name}, .nodes = (children), .node_count = ARRAY_SIZE(children)}

static const KeptImage *find(const KeptImages *kept, const char *tag) {
        return map_get(&kept->by_tag, slice_from(tag));
}

static void test_kept_and_pending_versions_count_and_abandoned_ones_do_not(void **state) {
        StoreNode heads[] = {
                LEAF("shop", "{\"format\":1,\"current\":3,\"pending\":4,\"versions\":[2,3],\"abandoned\":[1]}")};
        StoreNode versions[] = {
                LEAF("shop@1", VERSION(TAG("1"), TAG("1"))), LEAF("shop@2", VERSION(TAG("2"), TAG("2"))),
                LEAF("shop@3", VERSION(TAG("3"), "db@sha256:3")), LEAF("shop@4", VERSION(TAG("4"), TAG("4")))};
        StoreNode folders[] = {FOLDER("heads", heads), FOLDER("versions", versions)};
        const StoreNode records = FOLDER("applications", folders);
        _cleanup_kept_images_ KeptImages kept = {0};

        (void)state;
        assert_int_equal(kept_images_read(&records, &kept), 0);
        assert_null(find(&kept, TAG("1")));
        assert_int_equal(find(&kept, TAG("2"))->services.length, 0);
        assert_true(kept_image_is_in_no_registry(find(&kept, TAG("2"))));
        assert_false(kept_image_is_in_no_registry(find(&kept, TAG("3"))));
        assert_true(string_list_contains(&find(&kept, TAG("4"))->services, "web"));
        assert_int_equal(kept.unreadable.length + kept.removed.length + kept.locked.length, 0);
}

static void test_only_a_head_that_says_so_counts_as_removed(void **state) {
        StoreNode heads[] = {LEAF("gone", "{\"format\":1,\"removed\":true,\"versions\":[]}"),
                             LEAF("back", "{\"format\":1,\"removed\":true,\"pending\":7}"),
                             LEAF("later", "{\"format\":2,\"removed\":true}"), LEAF("torn", "{")};
        StoreNode locks[] = {LEAF("new", "root@m1 1")};
        StoreNode folders[] = {FOLDER("heads", heads), FOLDER("locks", locks)};
        const StoreNode records = FOLDER("applications", folders);
        _cleanup_kept_images_ KeptImages kept = {0};

        (void)state;
        assert_int_equal(kept_images_read(&records, &kept), 0);
        assert_int_equal(kept.removed.length, 1);
        assert_string_equal(kept.removed.items[0], "gone");
        assert_int_equal(kept.unreadable.length, 3);
        assert_true(string_list_contains(&kept.locked, "new"));
}

enum { LACKS, HOLDS, HAS_FAILED, STATES, MACHINES = 5 };

static json_t *record_of(unsigned state) {
        if (state == LACKS)
                return json_pack("{s:{}}", "images");
        return json_pack("{s:{s:{s:b}}}", "images", TAG("1"), state == HOLDS ? "has" : "problem", true);
}

/* For all states of five machines. */
static void test_just_as_many_fetch_as_are_missing(void **state) {
        static const char *const names[MACHINES] = {"a", "b", "c", "d", "e"};

        (void)state;
        for (unsigned all = 0; all < STATES * STATES * STATES * STATES * STATES; all++) {
                json_auto_t *records = json_object();
                unsigned states[MACHINES], counts[STATES] = {0}, fetching = 0;

                for (unsigned i = 0, rest = all; i < MACHINES; i++, rest /= STATES) {
                        states[i] = rest % STATES;
                        counts[states[i]]++;
                        assert_int_equal(json_object_set_new(records, names[i], record_of(states[i])), 0);
                }
                for (unsigned i = 0; i < MACHINES; i++) {
                        json_auto_t *others = json_copy(records);

                        assert_int_equal(json_object_del(others, names[i]), 0);
                        fetching += states[i] == LACKS && kept_images_is_turn_of(others, TAG("1"), names[i]);
                }
                assert_int_equal(fetching, counts[HOLDS] >= KEPT_HOLDERS
                                                   ? 0
                                                   : min_of(KEPT_HOLDERS - counts[HOLDS], counts[LACKS]));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_kept_and_pending_versions_count_and_abandoned_ones_do_not),
                cmocka_unit_test(test_only_a_head_that_says_so_counts_as_removed),
                cmocka_unit_test(test_just_as_many_fetch_as_are_missing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
