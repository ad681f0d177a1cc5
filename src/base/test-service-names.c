/* Tests which words of a sentence count as units of an application. */
#include "base/service-names.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_only_units_of_known_services_are_renamed(void **state) {
        static const char *const cases[][2] = {
                {"shop-web@1.service has failed", "web of shop has failed"},
                {"Unit shop-web@12.service needs shop.my-db@.service.", "web 12 of shop needs my-db of shop."},
                {"(shop-web@1.timer, shop-web@1001.service)",
                 "(web of shop (its schedule), web of shop (a one-off run))"},
                {"shop-my-db@1.service", "db of shop-my"},
                {"\"cat shop-web@1.service\" shows shop-web@1.service", "\"cat shop-web@1.service\" shows web of shop"},
                {"unit shop-own@1.service, workshop-web@1.service, shop.web@1.service", NULL},
                {"/run/shop-web@1.service shop-web@1.service.d shop-web@1.services", NULL},
                {"shop-web@a.service shop-web@99999999999.service shop-web@1.socket shop-web@", NULL},
                {"", NULL},
        };
        _cleanup_string_list_ StringList services = {0};

        (void)state;
        assert_int_equal(service_names_add(&services, "shop", "web"), 0);
        assert_int_equal(service_names_add(&services, "shop", "my-db"), 0);
        assert_int_equal(service_names_add(&services, "shop-my", "db"), 0);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *named = service_names_apply(&services, cases[i][0]);

                assert_string_equal(named, cases[i][1] ?: cases[i][0]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_units_of_known_services_are_renamed)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
