/* Together=, Port=, MachineName=, Files=, Needs=, Once= and the Copy keys: what is read, and what is refused. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/application-keys.h"
#include "fleet/unit/container-use.h"
#include "fleet/unit/lint.h"
#include "fleet/unit/validate.h"

#define NAME "shop-web@2.service"

static void parse(const char *lines, UnitFile *file) {
        _cleanup_free_ char *text = str_printf("[X-Fleet]\n%s\n", lines);

        assert_int_equal(unitfile_parse(file, slice_from(text), NULL, NULL), 0);
}

static void test_values_are_read_with_specifiers(void **state) {
        _cleanup_unit_requirements_ UnitRequirements read = {0}, copy = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        (void)state;
        parse("Together=application:%p \\\n \"a\" application:shop-web\nPort=80%i [::1]:53/udp\nPort=1-9\n"
              "Files=%p@v1\nMachineName=m%i\nNeeds=db@%i.service  healthy\nNeeds=job@.service done\nOnce=no\nOnce=yes",
              &file);
        assert_int_equal(unit_requirements_read(&file, NAME, &read), 0);
        assert_int_equal(unit_requirements_copy(&read, &copy), 0);
        assert_null(copy.fault);
        assert_true(copy.together.length == 2 && copy.n_ports == 3 && copy.n_needs == 2 && copy.once);
        assert_string_equal(copy.together.items[0], "application:shop-web");
        assert_string_equal(copy.files.items[0], "shop-web@v1");
        assert_string_equal(copy.machine_names.items[0], "m2");
        assert_string_equal(copy.needs[0].unit, "db@2.service");
        assert_true(copy.ports[0].first == 802 && copy.needs[0].kind == NEED_HEALTHY &&
                    copy.needs[1].kind == NEED_DONE);
}

static void test_copy_keys_are_read(void **state) {
        _cleanup_unit_requirements_ UnitRequirements read = {0}, copy = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        (void)state;
        parse("Volume=db\nCopyEvery=1h\nCopyEvery=1h 30m\nCopyKeep=2w\nCopyPause=100ms\nCopyTo=m1 m%i\nCopyTo=m1\n"
              "CopyBefore=dump \"%p\" >/tmp/x",
              &file);
        assert_int_equal(unit_validate_keys(&file, NAME, NULL), 0);
        assert_int_equal(unit_requirements_read(&file, NAME, &read), 0);
        assert_int_equal(unit_requirements_copy(&read, &copy), 0);
        assert_true(copy.copying.every == 5400 * USEC_PER_SEC && copy.copying.keep == 2 * UNIT_COPY_KEEP_DEFAULT &&
                    copy.copying.pause == 100 * USEC_PER_MSEC && copy.copying.to.length == 2);
        assert_string_equal(copy.copying.before, "dump \"shop-web\" >/tmp/x");
        assert_string_equal(unit_application_key(&copy), "CopyEvery=");
        assert_string_equal(unit_requirement_near("CopyEvry"), "CopyEvery");
}

static void test_invalid_values_are_refused_by_name(void **state) {
        static const char *const cases[][2] = {
                {"Port=0", "Port=0: expected a port"},
                {"Port=80 65536", "Port=65536: expected a port"},
                {"Port=9-8", "expected a port"},
                {"Port=80-", "expected a port"},
                {"Port=::1:80", "in brackets"},
                {"Port=:80", "in brackets"},
                {"Port=80/", "/sctp"},
                {"Together=", "the value is missing"},
                {"Together=a\nGlobal=true", "cannot be used with Global="},
                {"Files=shop", "NAME@VERSION"},
                {"Files=../x@1", "NAME@VERSION"},
                {"MachineName=a,b", "host name"},
                {"Needs=db", "must contain"},
                {"Needs=a.service b.service", "expected one unit"},
                {"Needs=%n", "wait for itself"},
                {"Needs=%p@.service", "wait for itself"},
                {"Once=true", "Type=oneshot"},
                {"Once=maybe", "true or false"},
                {"CopyEvery=1h", "CopyEvery= needs Volume="},
                {"CopyBefore=true", "CopyBefore= needs Volume="},
                {"CopyTo=m1\nGlobal=true", "CopyTo= cannot be used with Global="},
                {"Volume=db\nCopyEvery=999ms", "CopyEvery=999ms: expected a time from 1s"},
                {"Volume=db\nCopyEvery=infinity", "expected a time"},
                {"Volume=db\nCopyEvery=hourly", "expected a time"},
                {"Volume=db\nCopyKeep=7", "CopyKeep=7: the unit is missing"},
                {"Volume=db\nCopyPause=99ms", "from 100ms to 10min"},
                {"Volume=db\nCopyPause=601s", "from 100ms to 10min"},
                {"Volume=db\nCopyTo=m1,m2", "host name"},
                {"Volume=db\nCopyBefore=", "the value is missing"},
                {"Volume=db\nCopyBefore=a\nCopyBefore=b", "only one such command"},
                {"HealthCheck=container:", "container:NAME"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_unitfile_ UnitFile file = {0};
                Error error = ERROR_NONE;

                parse(cases[i][0], &file);
                if (unit_validate_keys(&file, NAME, &error) != -EINVAL || !strstr(error.text, cases[i][1]))
                        fail_msg("%s: %s", cases[i][0], error.text);
        }
}

static void test_ports_collide(void **state) {
        static const struct {
                const char *a, *b;
                bool collide;
        } cases[] = {
                {"80", "80/tcp", true},
                {"80", "80/udp", false},
                {"80-90", "90-99", true},
                {"80-89", "90-99", false},
                {"10.0.0.1:80", "10.0.0.2:80", false},
                {"10.0.0.1:80", "[::ffff:10.0.0.1]:80", true},
                {"0.0.0.0:80", "[::1]:80", true},
                {"[::]:80", "10.0.0.1:80", true},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                UnitPort a, b;

                assert_true(unit_port_parse(cases[i].a, &a, NULL) == 0 && unit_port_parse(cases[i].b, &b, NULL) == 0);
                assert_true(unit_ports_collide(&a, &b) == cases[i].collide &&
                            unit_ports_collide(&b, &a) == cases[i].collide);
        }
}

static void test_host_names_match_with_or_without_their_domain(void **state) {
        _cleanup_string_list_ StringList names = {0};

        (void)state;
        assert_true(string_list_add(&names, "M1") == 0 && string_list_add(&names, "m2.example") == 0);
        assert_true(machine_names_admit(&names, "m1.example") && machine_names_admit(&names, "m2"));
        assert_false(machine_names_admit(&names, "m2.other") || machine_names_admit(&names, "m10") ||
                     machine_names_admit(&names, ""));
}

static void test_a_unit_of_an_application_is_clean_and_has_its_container(void **state) {
        static const char text[] =
                "[Service]\nExecStart=faering containers run --name shop.web.%i --from /run/%n/c.json\n"
                "[X-Faering]\nApplication=shop\n[X-Fleet]\nTogether=application:shop\nFiles=shop.web@1\n"
                "Needs=shop-db@.service healthy\nPort=8080/tcp\nHealthCheck=container:shop.web.%i\n"
                "MachineName=m1\n";
        const LintMachine other = {.id = "1", .hostname = "m2", .metadata = (const char *const[]){NULL}};
        _cleanup_container_use_ ContainerUse use = {0};
        _cleanup_(lint_report_deinit) LintReport report = {0};

        (void)state;
        assert_int_equal(lint_unit(NAME, slice_from(text), NULL, &report), 0);
        assert_int_equal(lint_report_count(&report, LINT_ERROR) + lint_report_count(&report, LINT_WARNING), 0);
        assert_int_equal(lint_unit(NAME, slice_from(text), &(LintCluster){&other, 1}, &report), 0);
        assert_int_equal(lint_report_count(&report, LINT_WARNING), 1);
        assert_true(container_use_read(text, NAME, &use) == 0 && use.attaches && use.names.length == 1);
        assert_string_equal(use.names.items[0], "shop.web.2");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_values_are_read_with_specifiers),
                cmocka_unit_test(test_copy_keys_are_read),
                cmocka_unit_test(test_invalid_values_are_refused_by_name),
                cmocka_unit_test(test_ports_collide),
                cmocka_unit_test(test_host_names_match_with_or_without_their_domain),
                cmocka_unit_test(test_a_unit_of_an_application_is_clean_and_has_its_container),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
