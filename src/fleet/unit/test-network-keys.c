/* Network=, InternalNetwork=, Publish= and Redirect=: what is read, and what is refused. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/application-keys.h"
#include "fleet/unit/lint.h"

static void read_lines(const char *lines, UnitRequirements *ret) {
        _cleanup_free_ char *text = str_printf("[X-Fleet]\n%s\n", lines);
        _cleanup_unit_requirements_ UnitRequirements read = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        assert_int_equal(unitfile_parse(&file, slice_from(text), NULL, NULL), 0);
        assert_int_equal(unit_requirements_read(&file, "web@2.service", &read), 0);
        assert_int_equal(unit_requirements_copy(&read, ret), 0);
}

static void test_lines_of_one_network_add_up(void **state) {
        _cleanup_unit_requirements_ UnitRequirements read = {0};
        const UnitNetworking *found = &read.networking;

        (void)state;
        read_lines("Network=Shop+2f Web web-%i\nInternalNetwork=back\nNetwork=Shop+2f \\\n WEB my_db.local", &read);
        assert_null(read.fault);
        assert_true(found->n_networks == 2 && found->networks[0].names.length == 3);
        assert_string_equal(found->networks[0].name, "Shop+2f");
        assert_string_equal(found->networks[0].names.items[0], "web");
        assert_string_equal(found->networks[0].names.items[1], "web-2");
        assert_true(!found->networks[0].internal && found->networks[1].internal);
        assert_string_equal(unit_application_key(&read), "Network=");
}

static void test_published_names_have_one_form(void **state) {
        static const char *const cases[][3] = {
                {"Publish=Shop.Example.ORG. 80", "shop.example.org", "/"},
                {"Publish=shop/ 80", "shop", "/"},
                {"Publish=xn--bcher-kva.example/API/v%i/ 80", "xn--bcher-kva.example", "/API/v2"},
                {"Publish=1.example/.well-known/matrix   80", "1.example", "/.well-known/matrix"},
                {"Publish=*.Shop.example./api 80", "*.shop.example", "/api"},
                {"Publish=:2222 80", ":2222", "/"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_unit_requirements_ UnitRequirements read = {0};

                read_lines(cases[i][0], &read);
                assert_null(read.fault);
                assert_string_equal(read.networking.published[0].host, cases[i][1]);
                assert_string_equal(read.networking.published[0].path, cases[i][2]);
                assert_int_equal(read.networking.published[0].port, 80);
        }
}

static void test_options_are_written_in_one_order(void **state) {
        _cleanup_unit_requirements_ UnitRequirements read = {0};
        _cleanup_buffer_ Buffer words = BUFFER_INIT;

        (void)state;
        read_lines("Redirect=WWW.shop.example Shop.example.\nPublish=shop.example/a 80 hsts  strip-prefix h2c", &read);
        assert_null(read.fault);
        assert_string_equal(read.networking.published[0].redirect, "shop.example");
        unit_networking_drop_redirects(&read.networking);
        assert_int_equal(read.networking.n_published, 1);
        unit_publish_write_options(&read.networking.published[0], &words);
        assert_string_equal(buffer_string(&words), " h2c strip-prefix hsts");
}

static void test_new_forms_are_told_from_those_of_older_releases(void **state) {
        static const char *const lines[] = {"Publish=shop.example/a 80", "Publish=*.shop.example 80", "Publish=:22 80",
                                            "Publish=shop.example 80 hsts", "Redirect=a.example b.example"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
                _cleanup_unit_requirements_ UnitRequirements read = {0};

                read_lines(lines[i], &read);
                assert_int_equal(unit_networking_new_form(&read.networking) != NULL, i > 0);
        }
}

static void test_the_entrance_does_not_connect_to_itself(void **state) {
        _cleanup_unit_requirements_ UnitRequirements on_machine = {0}, in_network = {0};

        (void)state;
        read_lines("Publish=:1883 1883", &on_machine);
        read_lines("Publish=:1883 1883\nNetwork=home", &in_network);
        assert_int_equal(unit_networking_check(&on_machine.networking, NULL), -EINVAL);
        assert_int_equal(unit_networking_check(&in_network.networking, NULL), 0);
}

static void test_refusals_say_why(void **state) {
        static const char *const cases[][2] = {
                {"Network=a/b", "expected a network"},
                {"Network=a we;b", "cannot be a name in DNS"},
                {"Network=a web..db", "cannot be a name in DNS"},
                {"Network=a\nInternalNetwork=a", "stands both"},
                {"Publish=shop.example", "the unit's port"},
                {"Publish=shop.example 0", "the unit's port"},
                {"Publish=shop.example 65536", "the unit's port"},
                {"Publish=shop.example 80 81", "not an option"},
                {"Publish=https://shop.example 80", "leave out \"https://\""},
                {"Publish=shop.example:8443 80", "without a port"},
                {"Publish=*.example 80", "at least two labels"},
                {"Publish=*.example. 80", "at least two labels"},
                {"Publish=a.*.org 80", "a wildcard is"},
                {"Publish=*.*.shop.org 80", "a wildcard is"},
                {"Publish=*shop.example.org 80", "a wildcard is"},
                {"Publish=* 80", "a wildcard is"},
                {"Publish=*.0.2.1 80", "not an address"},
                {"Publish=:53/udp 53", "does not support UDP"},
                {"Publish=:53/tcp 53", "and nothing else"},
                {"Publish=: 22", "expected a TCP port"},
                {"Publish=:0 22", "expected a TCP port"},
                {"Publish=:022 22", "expected a TCP port"},
                {"Publish=:+22 22", "expected a TCP port"},
                {"Publish=:22. 22", "expected a TCP port"},
                {"Publish=:65536 22", "expected a TCP port"},
                {"Publish=:80 22", "serves host names on the port 80"},
                {"Publish=:443 22", "serves host names on the port 443"},
                {"Publish=:2379 22", "the cluster itself uses"},
                {"Publish=:2222 22 hsts", "hsts is for a host name"},
                {"Publish=:2222 22 proxy-protocol https", "https is for a host name"},
                {"Publish=shop.example 80 proxy-protocol", "is for a TCP port"},
                {"Publish=shop.example 80 h2c https", "choose either"},
                {"Publish=:2222 22 passthrough", "passthrough is for a host name"},
                {"Publish=shop.example 443 passthrough hsts", "hsts does not go with passthrough"},
                {"Publish=shop.example/api 443 passthrough", "sees no path"},
                {"Publish=shop.example 80 passthrough", "both TLS and plain HTTP"},
                {"Publish=shop.example 8443 passthrough=8443", "both TLS and plain HTTP"},
                {"Publish=shop.example 443 passthrough=", "such as passthrough=8080"},
                {"Publish=shop.example 443 passthrough=65536", "such as passthrough=8080"},
                {"Publish=shop.example 443 passthrough=81 passthrough=82", "given twice"},
                {"Publish=shop.example 443 https=81", "is not an option"},
                {"Publish=shop.example/api 81\nPublish=shop.example 443 passthrough", "none of its paths"},
                {"Publish=shop.example/ 80 strip-prefix", "needs a path"},
                {"Redirect=www.shop.example", "two host names"},
                {"Redirect=www.shop.example shop.example hsts", "two host names"},
                {"Redirect=shop.example SHOP.example.", "to itself"},
                {"Redirect=*.shop.example www.shop.example", "to itself"},
                {"Redirect=a.example *.shop.example", "not to a wildcard"},
                {"Redirect=a.example/x b.example", "keeps the path"},
                {"Redirect=a.example b.example/x", "keeps the path"},
                {"Redirect=:2222 b.example", "from a host name"},
                {"Redirect=a.example https://b.example", "leave out"},
                {"Redirect=a.example b.example\nRedirect=b.example a.example", "leads to another"},
                {"Publish=a.example 80\nRedirect=a.example b.example", "twice"},
                {"Publish=b\303\274cher.example 80", "xn--"},
                {"Publish=192.0.2.1 80", "not an address"},
                {"Publish=/api 80", "expected a host name"},
                {"Publish=-d.example 80", "expected a host name"},
                {"Publish=a_b.example 80", "expected a host name"},
                {"Publish=shop.example/a/../b 80", "cannot have"},
                {"Publish=shop.example/a//b 80", "cannot have"},
                {"Publish=shop.example/a#b 80", "a path may have"},
                {"Publish=shop.example/${HOME} 80", "a path may have"},
                {"Publish=shop.example 80\nPublish=SHOP.example/ 81", "twice"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_unit_requirements_ UnitRequirements read = {0};

                read_lines(cases[i][0], &read);
                if (!read.fault || !strstr(read.fault, cases[i][1]))
                        fail_msg("%s: %s", cases[i][0], read.fault ?: "is accepted");
        }
}

static void test_lint_wants_the_key_and_the_container_together(void **state) {
        static const char *const cases[][3] = {
                {"docker run --network cluster:%n web", "Network=shop", NULL},
                {"docker run --net=cluster:%n web", "InternalNetwork=shop", NULL},
                {"docker run web", "Network=shop", "holds only for a container"},
                {"docker run --network cluster:%n web", "Publish=shop.example 80", "has no Network="},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text =
                        str_printf("[Service]\nExecStart=/usr/bin/%s\n[X-Fleet]\n%s\n", cases[i][0], cases[i][1]);
                _cleanup_(lint_report_deinit) LintReport report = {0};
                const char *found = "";

                assert_int_equal(lint_unit("web.service", slice_from(text), NULL, &report), 0);
                for (size_t k = 0; k < report.length; k++)
                        if (strstr(report.items[k].text, "Network="))
                                found = report.items[k].text;
                if (cases[i][2] ? !strstr(found, cases[i][2]) : *found)
                        fail_msg("%s: \"%s\"", cases[i][0], found);
        }
}

static void test_a_role_is_a_name_in_each_network(void **state) {
        _cleanup_unit_requirements_ UnitRequirements read = {0};
        const UnitNetworking *found = &read.networking;

        (void)state;
        read_lines("Network=a\nRole=DB http://:8008/primary\nNetwork=b\nRole=read tcp://localhost:1 optional", &read);
        assert_null(read.fault);
        assert_true(found->n_roles == 2 && !found->roles[0].is_optional && found->roles[1].is_optional);
        for (size_t i = 0; i < 2; i++)
                assert_true(string_list_contains(&found->networks[i].names, "db") &&
                            string_list_contains(&found->networks[i].names, "read"));
}

static void test_a_bad_role_is_named(void **state) {
        static const char *const cases[][2] = {
                {"Role=db", "expected a check"},
                {"Role=db exec:true", "expected a check"},
                {"Role=db https://localhost:1", "expected a check"},
                {"Role=db http://192.0.2.1/", "own container"},
                {"Role=db http://:1/\"", "a check may have"},
                {"Role=d/b tcp://:1", "cannot be a name"},
                {"Role=db tcp://:1 optional now", "only the word"},
                {"Role=db tcp://:1\nRole=DB tcp://:2", "given twice"},
                {"Role=db tcp://:1\nNetwork=a DB", "both a role and"},
                {"Network=a db\nRole=db tcp://:1", "both a role and"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_unit_requirements_ UnitRequirements read = {0};

                read_lines(cases[i][0], &read);
                if (!read.fault || !strstr(read.fault, cases[i][1]))
                        fail_msg("%s gives: %s", cases[i][0], read.fault ?: "no fault");
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_lines_of_one_network_add_up),
                cmocka_unit_test(test_a_role_is_a_name_in_each_network),
                cmocka_unit_test(test_a_bad_role_is_named),
                cmocka_unit_test(test_published_names_have_one_form),
                cmocka_unit_test(test_options_are_written_in_one_order),
                cmocka_unit_test(test_new_forms_are_told_from_those_of_older_releases),
                cmocka_unit_test(test_the_entrance_does_not_connect_to_itself),
                cmocka_unit_test(test_refusals_say_why),
                cmocka_unit_test(test_lint_wants_the_key_and_the_container_together),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
