/* The list of cached layers, and its text. */
#include "containers/image/layer-cache.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

static CachedLayer make_layer(const char *key, const char *quick_key, const char *files) {
        CachedLayer layer = {.size = 7, .uses = 2, .created = 3, .used = 4, .description = "RUN \"x\""};

        assert_true(digest_of(slice_from(key), layer.key) == 0 && digest_of(slice_from(files), layer.diff_id) == 0 &&
                    digest_of(slice_from(quick_key), layer.quick_key) == 0);
        return layer;
}

static void test_a_key_has_one_layer(void **state) {
        _cleanup_(layer_cache_deinit) LayerCache cache = {0};
        const CachedLayer first = make_layer("a", "q", "1"), again = make_layer("a", "r", "1"),
                          remade = make_layer("a", "r", "2");

        (void)state;
        assert_true(layer_cache_put(&cache, &first) == 0 && layer_cache_put(&cache, &again) == 0);
        assert_true(cache.length == 1 && cache.changed && !cache.shrunk);
        assert_true(!layer_cache_find(&cache, first.quick_key) && layer_cache_find(&cache, again.quick_key));
        assert_int_equal(layer_cache_put(&cache, &remade), 0);
        assert_true(cache.length == 1 && cache.shrunk);
        assert_null(layer_cache_find(&cache, ""));
}

static void test_the_text_is_read_again(void **state) {
        _cleanup_(layer_cache_deinit) LayerCache cache = {0}, read = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT, again = BUFFER_INIT;
        const CachedLayer layer = make_layer("a", "q", "1");

        (void)state;
        assert_true(layer_cache_put(&cache, &layer) == 0 && layer_cache_format(&cache, &text) == 0);
        assert_true(layer_cache_parse(buffer_slice(&text), &read, NULL) == 0 && layer_cache_format(&read, &again) == 0);
        assert_string_equal(buffer_string(&text), buffer_string(&again));
}

static void test_damage_is_an_empty_cache_and_a_newer_version_is_refused(void **state) {
        _cleanup_(layer_cache_deinit) LayerCache cache = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(layer_cache_parse(slice_from("{\"version\":1,\"st"), &cache, &error), 0);
        assert_int_equal(layer_cache_parse(slice_from("{\"steps\":[{\"key\":\"../x\"}]}"), &cache, &error), 0);
        assert_int_equal(cache.length, 0);
        assert_int_equal(layer_cache_parse(slice_from("{\"version\":2}"), &cache, &error), -EPROTONOSUPPORT);
        assert_non_null(strstr(error.text, "build-cache.json has version 2"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_key_has_one_layer), cmocka_unit_test(test_the_text_is_read_again),
                cmocka_unit_test(test_damage_is_an_empty_cache_and_a_newer_version_is_refused)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
