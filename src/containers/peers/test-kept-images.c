/* Which images the records keep. */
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

static void test_an_image_is_as_old_as_its_newest_version(void **state) {
        StoreNode heads[] = {LEAF("shop", "{\"format\":1,\"current\":4,\"versions\":[1,2,3,4]}")};
        StoreNode versions[] = {
                LEAF("shop@1", VERSION(TAG("1"), TAG("1"))), LEAF("shop@2", VERSION(TAG("2"), TAG("2"))),
                LEAF("shop@3", VERSION(TAG("1"), TAG("1"))), LEAF("shop@4", "{\"format\":1,\"previous\":2}")};
        StoreNode folders[] = {FOLDER("heads", heads), FOLDER("versions", versions)};
        const StoreNode records = FOLDER("applications", folders);
        _cleanup_kept_images_ KeptImages kept = {0};

        (void)state;
        assert_int_equal(kept_images_read(&records, &kept), 0);
        assert_int_equal(find(&kept, TAG("1"))->age, 1);
        assert_int_equal(find(&kept, TAG("2"))->age, 2);
        assert_false(find(&kept, TAG("1"))->is_previous);
        assert_true(find(&kept, TAG("2"))->is_previous);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_kept_and_pending_versions_count_and_abandoned_ones_do_not),
                cmocka_unit_test(test_only_a_head_that_says_so_counts_as_removed),
                cmocka_unit_test(test_an_image_is_as_old_as_its_newest_version),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
