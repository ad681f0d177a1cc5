/* A changed text would restart its unit on all machines. The checksums are those of the texts in version 0.4.0. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/crc32c.h"
#include "base/own-units.h"
#include "base/str.h"

static void test_the_texts_keep_their_bytes(void **state) {
        static const struct {
                const char *name, *argument; /* that follows the bundle's name */
                size_t length;
                uint32_t checksum;
        } released[OWN_UNIT_COUNT] = {
                {"faering-entrance.service", "@1", 445, 0x484326cb},
                {"faering-keepalived.service", "@1", 646, 0x047da9e8},
                {"faering-notify.service", "@1", 268, 0xff5b12f6},
                {"faering-offsite.service", "@1", 412, 0x48e7fae2},
                {"faering-drill.service", "", 349, 0x819c9a10},
                {"faering-renew.service", "/usr/bin/faering", 151, 0x15eee4bc},
                {"faering-secure.service", "/usr/bin/faering", 145, 0xb04fe019},
        };

        (void)state;
        for (OwnUnit unit = 0; unit < OWN_UNIT_COUNT; unit++) {
                _cleanup_free_ char *argument =
                        str_printf("%s%s", own_unit_info(unit)->bundle ?: "", released[unit].argument);
                _cleanup_free_ char *text = own_unit_text(unit, argument);

                assert_ptr_equal(own_unit_find(released[unit].name), own_unit_info(unit));
                assert_int_equal(strlen(text), released[unit].length);
                assert_int_equal(crc32c(0, text, strlen(text)), released[unit].checksum);
        }
        assert_null(own_unit_find("faering-notify"));
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_texts_keep_their_bytes)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
