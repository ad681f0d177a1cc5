/* Which mirrors a loss of machines leaves alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "cli/fleet/mirror-loss.h"

static void expect(const char *machines, const char *alone, const char *without_partner) {
        json_auto_t *volumes =
                json_pack("[{s:s}, {s:s, s:{s:s, s:s, s:b}}, {s:s, s:{s:s, s:s, s:b}}]", "name", "plain", "name",
                          "paired", "mirror", "home", "a", "partner", "b", "partnerHasAll", true, "name", "behind",
                          "mirror", "home", "a", "partner", "b", "partnerHasAll", false);
        json_auto_t *loss = json_pack("{s:o}", "machines", json_loads(machines, 0, NULL));
        json_auto_t *first = mirror_loss_list_alone(volumes, loss);
        json_auto_t *second = mirror_loss_list_without_partner(volumes, loss);
        _cleanup_free_ char *first_text = json_dumps(first, 0), *second_text = json_dumps(second, 0);

        assert_string_equal(first_text, alone);
        assert_string_equal(second_text, without_partner);
}

static void test_only_a_paired_mirror_that_loses_one_machine_is_listed(_unused_ void **state) {
        expect("[\"a\"]", "[\"paired\"]", "[]");
        expect("[\"b\", \"c\"]", "[\"paired\"]", "[\"paired\"]");
        expect("[\"a\", \"b\"]", "[]", "[]");
        expect("[\"c\"]", "[]", "[]");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_a_paired_mirror_that_loses_one_machine_is_listed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
