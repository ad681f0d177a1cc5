/* A container must be able to look up its own host name. */
#include "containers/engine/container-id.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_the_short_id_is_never_a_number(void **state) {
        uint8_t secret[CONTAINER_ID_LENGTH / 2] = {0x02, 0x47, 0x92, 0x25, 0x67, 0x18, 0xab};
        char id[CONTAINER_ID_LENGTH + 1];

        (void)state;
        container_id_form(secret, id);
        assert_string_equal(id, "c24792256718ab00000000000000000000000000000000000000000000000000");
        secret[5] = 0x1f;
        container_id_form(secret, id);
        assert_string_equal(id, "02479225671fab00000000000000000000000000000000000000000000000000");
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_short_id_is_never_a_number)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
