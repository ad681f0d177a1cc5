/* Which words of a sentence are taken for machines, and which names are used. */
#include "base/machine-names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define FIRST "2c1f9a40111111111111111111111111"
#define SECOND "7be3d015222222222222222222222222"
#define THIRD "c4a86e72333333333333333333333333"

static void add(MachineNames *names, const char *id, const char *name) {
        assert_int_equal(machine_names_add(names, id, name), 0);
}

static void expect(const MachineNames *names, const char *text, const char *wanted) {
        _cleanup_free_ char *result = machine_names_apply(names, text);

        assert_string_equal(result, wanted ?: text);
}

static void test_whole_and_short_ids_become_names(void **state) {
        _cleanup_machine_names_ MachineNames names = {0};

        (void)state;
        add(&names, FIRST, "m1");
        add(&names, SECOND, "db.example.org");
        expect(&names, "it is on " FIRST ", and keeps running on " SECOND ".", "it is on m1, and keeps running on db.");
        expect(&names, "2 conflict (" FIRST ")", "2 conflict (m1)");
        expect(&names, "7be3d015... is drained", "db is drained");
        expect(&names, "volume a is on m1 (2c1f9a40), which is away", "volume a is on m1, which is away");
        expect(&names, "it is on " THIRD, NULL);
        expect(&names, "", NULL);
}

static void test_the_users_own_text_stays(void **state) {
        _cleanup_machine_names_ MachineNames names = {0};

        (void)state;
        add(&names, FIRST, "m1");
        expect(&names, "MachineID=" FIRST " names another machine", NULL);
        expect(&names, "change MachineID= to " FIRST, NULL);
        expect(&names, "start agent@" FIRST ".service, 2c1f9a40.service and 2c1f9a40@1", NULL);
        expect(&names, "cannot read /var/log/journal/" FIRST, NULL);
        expect(&names, "2c1f9a4 2c1f9a401 2c1f9a40-data " FIRST "1", NULL);
}

static void test_a_name_or_short_id_of_two_machines_is_not_used(void **state) {
        _cleanup_machine_names_ MachineNames names = {0};

        (void)state;
        add(&names, FIRST, "localhost");
        add(&names, SECOND, "localhost.localdomain");
        add(&names, THIRD, "m3");
        add(&names, "c4a86e72444444444444444444444444", "m4");
        assert_string_equal(machine_names_label(&names, FIRST).text, "2c1f9a40...");
        assert_null(machine_names_find_id(&names, "localhost"));
        assert_string_equal(machine_names_find_id(&names, "m3"), THIRD);
        expect(&names, SECOND " c4a86e72 " THIRD, SECOND " c4a86e72 m3");
}

static void test_the_first_name_counts_and_only_host_names_do(void **state) {
        _cleanup_machine_names_ MachineNames names = {0};

        (void)state;
        add(&names, FIRST, "");
        add(&names, FIRST, "m1\033[2J");
        add(&names, FIRST, "given");
        add(&names, FIRST, "debian");
        add(&names, "", "unknown");
        assert_string_equal(machine_names_label(&names, FIRST).text, "given");
        assert_null(machine_names_find(&names, ""));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_whole_and_short_ids_become_names),
                cmocka_unit_test(test_the_users_own_text_stays),
                cmocka_unit_test(test_a_name_or_short_id_of_two_machines_is_not_used),
                cmocka_unit_test(test_the_first_name_counts_and_only_host_names_do),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
