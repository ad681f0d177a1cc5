/* The values are what BuildKit 0.32 gives. */
#include "containers/dockerfile/mode.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <sys/stat.h>

#include "base/util.h"

static void test_modes_are_applied(void **state) {
        static const struct {
                const char *text;
                mode_t before, after;
        } cases[] = {
                {"755", S_IFREG | 04644, 0755},     {"04750", S_IFREG | 0644, 04750}, {"+x", S_IFREG | 0640, 0751},
                {"u+x,go-r", S_IFREG | 0644, 0700}, {"a=rX", S_IFREG | 0600, 0444},   {"a=rX", S_IFREG | 0700, 0555},
                {"a=rX", S_IFDIR | 0600, 0555},     {"g=u", S_IFDIR | 02750, 02770},  {"u+s-w", S_IFREG | 0755, 04555},
                {"o+t", S_IFDIR | 0777, 0777},      {"+t", S_IFDIR | 0777, 01777},    {"go=", S_IFREG | 0777, 0700},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                mode_t mode = 0;

                assert_int_equal(mode_apply(cases[i].text, cases[i].before, &mode), 0);
                if (mode != cases[i].after)
                        fail_msg("%s of %o gives %o", cases[i].text, cases[i].before, mode);
        }
}

static void test_other_texts_are_refused(void **state) {
        static const char *const texts[] = {"", "8", "10000", "7x", "u", "x", "u+x,", "u+q", "+x y"};
        mode_t mode;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                assert_int_equal(mode_apply(texts[i], S_IFREG, &mode), -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_modes_are_applied),
                                           cmocka_unit_test(test_other_texts_are_refused)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
