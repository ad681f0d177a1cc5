/* What `docker info` says of registries and proxies. */
#include "containers/api/info-registries.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/json.h"
#include "containers/runtime/json-fields.h"

static void test_hosts_and_networks_are_apart_and_passwords_are_masked(void **state) {
        _cleanup_registry_config_ RegistryConfig config = {
                .proxies = {.http = strdup("http://me:p@ss@proxy:3128"), .https = strdup("me:secret@proxy")}};
        json_auto_t *info = NULL;
        const json_t *registries;

        (void)state;
        assert_int_equal(string_list_add(&config.insecure, "10.0.0.0/8"), 0);
        assert_int_equal(string_list_add(&config.insecure, "http://plain:5000"), 0);
        assert_int_equal(string_list_add(&config.mirrors, "https://mirror/"), 0);
        info = info_registries(&config);
        registries = json_object_get(info, "RegistryConfig");
        assert_string_equal(json_text(info, "HttpProxy"), "http://xxxxx:xxxxx@proxy:3128");
        assert_string_equal(json_text(info, "HttpsProxy"), "xxxxx:xxxxx@proxy");
        assert_string_equal(json_string_value(json_array_get(json_object_get(registries, "InsecureRegistryCIDRs"), 1)),
                            "10.0.0.0/8");
        assert_true(json_is_false(
                json_object_get(json_object_get(json_object_get(registries, "IndexConfigs"), "plain:5000"), "Secure")));
        assert_int_equal(json_array_size(json_object_get(registries, "Mirrors")), 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_hosts_and_networks_are_apart_and_passwords_are_masked)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
