/* The record of steps: a later boot does only what the earlier ones have left. */
#include <errno.h>

#include "host/boot/config/test-plans.h"

static const char user_data[] =
        "#cloud-config\n"
        "timezone: Europe/Berlin\n"
        "users: [anna]\n"
        "bootcmd: [date]\n"
        "write_files: [{path: /a}, {path: /b}, {path: /b, append: true}, {path: /c, defer: true}]\n"
        "packages: [one, two]\n"
        "runcmd: [first, first]\n";

/* Boots with `facts`, where all steps succeed but those whose name has `failing`. Later boots get the record. */
static void boot(BootFacts *facts, const char *text, const char *failing, StepRecord *record) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        _cleanup_buffer_ Buffer file = BUFFER_INIT;

        make_plan(*facts, text, &plan);
        assert_int_equal(record_format(&plan.record, &file), 0);
        for (size_t i = 0; i < plan.record.todo.list.length; i++)
                if (!strstr(plan.record.todo.list.items[i], failing))
                        assert_int_equal(record_format_done(plan.record.todo.list.items[i], &file), 0);
        record_deinit(record);
        assert_int_equal(record_parse(buffer_slice(&file), record, NULL), 0);
        facts->record = record;
        facts->once_before = facts->done_before = true;
}

static void plan_is(BootFacts facts, const char *text, const char *expected) {
        _cleanup_free_ char *have = plan_text(facts, text);

        assert_string_equal(have, expected);
}

static void test_only_the_failed_step_comes_again(void **state) {
        static const char *const cases[][2] = {{"/etc/localtime", "make /etc/localtime"},
                                               {"user anna", "user anna"},
                                               {"/b #2", "append to /b"},
                                               {"write /c", "later: write /c"},
                                               {"two", "install the packages two\n"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_record_ StepRecord record = {0};
                BootFacts facts = FIRST_BOOT;

                boot(&facts, user_data, cases[i][0], &record);
                boot(&facts, user_data, cases[i][0], &record);
                plan_has(facts, user_data, "bootcmd", cases[i][1], "!write /a", "!write /b", "!runcmd", "!'one'",
                         "!/etc/timezone");
                boot(&facts, user_data, "nothing fails", &record);
                plan_is(facts, user_data, "run the commands of bootcmd (1)\ndate\n");
        }
}

static void test_edit_counts_only_where_there_was_a_problem(void **state) {
        _cleanup_record_ StepRecord record = {0};
        BootFacts facts = FIRST_BOOT;

        (void)state;
        boot(&facts, "#cloud-config\ntimezone: ../x\npackages: [ngnix, git]\n", "problem", &record);
        plan_has(facts, "#cloud-config\ntimezone: ../x\n", "problem: line 2: timezone");
        plan_has(facts, "#cloud-config\ntimezone: UTC\nruncmd: [a]\nswap: 1\n", "/etc/localtime", "!runcmd",
                 "!problem");
}

static void test_part_that_was_left_out_counts_once_it_is_mended(void **state) {
        _cleanup_record_ StepRecord record = {0};
        BootFacts facts = FIRST_BOOT;

        (void)state;
        boot(&facts, "#cloud-config-archive\n- 'runcmd: [a]'\n- runcmd b\n", "missing", &record);
        plan_has(facts, "#cloud-config-archive\n- 'runcmd: [a]'\n- 'runcmd: [b]'\n", "#!/bin/sh\nb\n", "runcmd (1)");
}

static void test_corrected_ssh_key_is_added(void **state) {
        static const char *const cases[][2] = {
                {"users: [{name: anna, ssh_authorized_keys: ", "}]"},
                {"users: [anna]\nssh_authorized_keys: ", ""},
                {"users: [{name: anna, ssh_authorized_keys: own}]\nssh_authorized_keys: ", ""},
                {"users: [default]\nssh_authorized_keys: ", ""}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *odd =
                        str_printf("#cloud-config\nlocale: C\n%s[key1, key2: x]%s\n", cases[i][0], cases[i][1]);
                _cleanup_free_ char *good =
                        str_printf("#cloud-config\nlocale: C\n%s[key1, key2]%s\n", cases[i][0], cases[i][1]);
                _cleanup_record_ StepRecord record = {0};
                BootFacts facts = FIRST_BOOT;

                facts.default_user_missing = true;
                boot(&facts, odd, "problem", &record);
                plan_has(facts, odd, "put the key in quotes", "!key1");
                boot(&facts, odd, "problem", &record);
                plan_has(facts, good, "key1\nkey2\n");
                boot(&facts, good, "problem", &record);
                plan_has(facts, good, "!key1");
        }
}

static void test_file_for_every_boot_keeps_its_rule(void **state) {
        _cleanup_record_ StepRecord record = {0};
        BootFacts facts = FIRST_BOOT;

        (void)state;
        facts.rule = RULE_EVERY_BOOT;
        boot(&facts, user_data, "two", &record);
        plan_has(facts, user_data, "user anna", "write /a", "\nwrite /c (", "packages two\n", "!append to /b",
                 "!runcmd");
}

static void test_scripts_run_once_unless_they_are_for_every_boot(void **state) {
        static const char parts[] =
                "#cloud-config-archive\n- '#!/a'\n- {type: text/x-shellscript-per-boot, content: '#!/b'}\n";
        _cleanup_record_ StepRecord record = {0};
        BootFacts facts = FIRST_BOOT;

        (void)state;
        boot(&facts, parts, "nothing fails", &record);
        plan_has(facts, parts, "run the script part-002", "!part-001");
}

static void test_machine_of_an_earlier_version_keeps_its_files(void **state) {
        BootFacts facts = FIRST_BOOT;

        (void)state;
        facts.once_before = true;
        plan_has(facts, user_data, "user anna", "/etc/localtime", "!write /a", "!write /b", "!append", "!later");
        plan_is(facts, "#!/bin/sh\n", "");
}

static void test_record_is_read_as_far_as_it_is_whole(void **state) {
        _cleanup_record_ StepRecord record = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(
                record_parse(slice_from("version 1\ntodo a 1\ntodo b 1\nto\ndone a 1\ndone b 1"), &record, NULL), 0);
        assert_true(!record_is_open(&record, "a") && record_is_open(&record, "b"));
        assert_int_equal(record_parse(slice_from("version 2\n"), &record, &error), -EPROTONOSUPPORT);
        assert_non_null(strstr(error.text, "format 2"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_the_failed_step_comes_again),
                cmocka_unit_test(test_edit_counts_only_where_there_was_a_problem),
                cmocka_unit_test(test_part_that_was_left_out_counts_once_it_is_mended),
                cmocka_unit_test(test_corrected_ssh_key_is_added),
                cmocka_unit_test(test_file_for_every_boot_keeps_its_rule),
                cmocka_unit_test(test_scripts_run_once_unless_they_are_for_every_boot),
                cmocka_unit_test(test_machine_of_an_earlier_version_keeps_its_files),
                cmocka_unit_test(test_record_is_read_as_far_as_it_is_whole),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
