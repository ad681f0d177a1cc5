/* The times and the history of a built image. */
#include "containers/build/export.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

#include "base/json.h"
#include "containers/runtime/json-fields.h"

/* ENV, RUN at second 20, CMD; on a base of second 10 that has a layer and no history. */
static json_t *configuration(WallUsec epoch, const char *platform) {
        json_auto_t *base =
                json_loads("{\"architecture\":\"arm\",\"variant\":\"v6\",\"author\":\"base\",\"container\":\"x\","
                           "\"created\":\"1970-01-01T00:00:10Z\",\"rootfs\":{\"diff_ids\":[\"a\"]}}",
                           0, NULL);
        json_auto_t *config = json_pack("{s:s, s:s}", "User", "app", "Hostname", "old");
        json_auto_t *history = json_array();
        const StringList none = {0};

        assert_int_equal(export_add_history(history, "ENV", 0, false), 0);
        assert_int_equal(export_add_history(history, "RUN", 20000000, true), 0);
        assert_int_equal(export_add_history(history, "CMD", 0, false), 0);
        return export_configuration(&(Export){.base = base,
                                              .stage = &(Stage){.config = config},
                                              .history = history,
                                              .diff_ids = &none,
                                              .platform = platform,
                                              .epoch = epoch});
}

static void assert_seconds(const json_t *root, const WallUsec wanted[static 3]) {
        const json_t *history = json_object_get(root, "history");

        assert_int_equal(json_array_size(history), 4);
        for (size_t i = 0; i < 3; i++)
                assert_int_equal(image_time_read(json_array_get(history, i + 1), "created"), wanted[i] * 1000000);
        assert_int_equal(image_time_read(root, "created"), wanted[2] * 1000000);
}

static void test_no_time_comes_from_a_clock(void **state) {
        json_auto_t *usual = configuration(-1, "");
        json_auto_t *fixed = configuration(5000000, "");

        (void)state;
        assert_seconds(usual, (const WallUsec[]){10, 20, 20});
        assert_seconds(fixed, (const WallUsec[]){5, 5, 5});
}

static void test_what_is_inherited(void **state) {
        json_auto_t *usual = configuration(-1, "");
        json_auto_t *other = configuration(-1, "arm64");

        (void)state;
        assert_string_equal(json_text(usual, "author"), "base");
        assert_string_equal(json_text(usual, "variant"), "v6");
        assert_null(json_object_get(usual, "container"));
        assert_int_equal(json_object_size(json_object_get(usual, "config")), 1);
        assert_string_equal(json_text(other, "architecture"), "arm64");
        assert_null(json_object_get(other, "variant"));
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_time_comes_from_a_clock),
                                           cmocka_unit_test(test_what_is_inherited)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
