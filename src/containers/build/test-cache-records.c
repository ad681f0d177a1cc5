/* Which records of the build cache a prune takes. */
#include "containers/build/cache-records.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

/* The ids of those that go. Each record has 10 bytes, and "a" was used last. */
static void assert_goes(CachePolicy policy, const char *wanted) {
        static const CacheRecord all[] = {{.kind = CACHE_LAYER, .used = 1},
                                          {.kind = CACHE_MOUNT, .used = 2},
                                          {.kind = CACHE_LAYER, .used = 3, .shared = true},
                                          {.kind = CACHE_MIRROR, .used = 4, .in_use = true},
                                          {.kind = CACHE_LAYER, .used = 5}};
        _cleanup_(cache_records_deinit) CacheRecords records = {0};
        char ids[ARRAY_SIZE(all) + 1] = "";

        for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
                CacheRecord record = all[i];

                record.id = str_printf("%c", "edcba"[i]);
                record.name = strdup("");
                record.description = strdup("");
                record.size = 10;
                assert_int_equal(cache_records_add(&records, record), 0);
        }
        cache_records_select(&records, &policy);
        for (size_t i = 0; i < records.length; i++)
                if (records.items[i].goes)
                        ids[strlen(ids)] = records.items[i].id[0];
        assert_string_equal(ids, wanted);
}

static void test_a_prune_spares_what_is_used(void **state) {
        CachePolicy mounts = cache_policy_of_prune(false, INT64_MAX, 0);

        (void)state;
        assert_goes(cache_policy_of_prune(false, INT64_MAX, 0), "ade");
        assert_goes(cache_policy_of_prune(true, INT64_MAX, 0), "acde");
        assert_goes(cache_policy_of_prune(true, 2, 0), "de");
        assert_goes(cache_policy_of_prune(true, INT64_MAX, 30), "e");
        assert_int_equal(cache_policy_add_type(&mounts, "exec.cachemount", NULL), 0);
        assert_goes(mounts, "d");
        assert_int_equal(cache_policy_add_type(&mounts, "other", NULL), -EINVAL);
}

static void test_each_limit_takes_the_oldest(void **state) {
        const CachePolicy loose = {
                .kinds = 1U << CACHE_LAYER, .spares_since = INT64_MAX, .keep_bytes = 100, .keep_count = 100};
        CachePolicy age = loose, count = loose, bytes = loose;

        (void)state;
        age.used_before = 4;
        count.keep_count = 2;
        bytes.keep_bytes = 10;
        assert_goes(loose, "");
        assert_goes(age, "ce");
        assert_goes(count, "e");
        assert_goes(bytes, "e");
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_prune_spares_what_is_used),
                                           cmocka_unit_test(test_each_limit_takes_the_oldest)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
