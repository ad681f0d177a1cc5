#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "host/boot/apply/apply.h"
#include "host/boot/apply/fake-ops.h"

static const char config[] = "#cloud-config\n"
                             "hostname: h\n"
                             "write_files:\n"
                             "  - {path: /a, content: one, owner: core}\n"
                             "  - {path: /b, content: two}\n"
                             "coreos:\n"
                             "  units:\n"
                             "    - {name: a.service, command: start, mask: true, runtime: true}\n"
                             "    - {name: b.service, command: restart, enable: true}\n";

typedef struct Seen {
        size_t steps, ready, ended, failed, pending;
        Buffer problems; /* steps that could not be done, a line each */
} Seen;

static void on_done(void *userdata, const Step *step, int r, const char *result) {
        Seen *seen = userdata;

        (void)step;
        assert_int_equal(seen->ready, 0);
        seen->steps++;
        if (r < 0)
                (void)buffer_printf(&seen->problems, "%s\n", result);
}

static void on_ready(void *userdata) {
        ((Seen *)userdata)->ready++;
}

static void on_ended(void *userdata, const Step *step, int r, const char *result) {
        Seen *seen = userdata;

        assert_int_equal(step->kind, STEP_COMMAND);
        assert_int_equal(seen->ready, 1);
        seen->ended++;
        seen->pending += r == UNIT_COMMAND_PENDING;
        if (r == UNIT_COMMAND_FAILED) {
                assert_string_equal(result, "failed: exit-code");
                seen->failed++;
        }
}

static void apply(FakeMachine *machine, const char *user_data, Seen *seen, ApplyCount *ret_count) {
        static const ApplyEvents events = {.done = on_done, .ready = on_ready, .ended = on_ended};
        const BootFacts facts = {.hostname = "before", .script_name = "7", .workspace = "/w", .rule = RULE_EVERY_BOOT};
        _cleanup_boot_plan_ BootPlan plan = {0};
        ApplyCount count;

        assert_int_equal(boot_plan_make(&facts, slice_from(user_data), &plan, NULL), 0);
        *seen = (Seen){0};
        assert_int_equal(boot_apply(&plan, &machine->machine, 1000, &events, seen, &count, NULL), 0);
        if (ret_count)
                *ret_count = count;
}

/* The whole journal, and all that could not be done. */
static void applied(FakeMachine *machine, const char *user_data, const char *journal, const char *problems) {
        ApplyCount count;
        Seen seen;

        apply(machine, user_data, &seen, &count);
        assert_string_equal(buffer_string(&machine->journal), journal);
        assert_string_equal(buffer_length(&seen.problems) ? buffer_string(&seen.problems) : "", problems);
        assert_int_equal(count.failed > 0, *problems != '\0');
        buffer_deinit(&seen.problems);
}

static void test_steps_are_done_in_order(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        ApplyCount count;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        apply(&machine, config, &seen, &count);
        assert_int_equal(count.done, seen.steps);
        assert_string_equal(buffer_string(&machine.journal), "hostname h\n"
                                                             "write /a 0644 500:500 one\n"
                                                             "write /b 0644 -1:-1 two\n"
                                                             "mask /run/systemd/system/a.service\n"
                                                             "enable b.service\n"
                                                             "unmask /run/systemd/system/etcd.service\n"
                                                             "unmask /run/systemd/system/etcd2.service\n"
                                                             "unmask /run/systemd/system/fleet.service\n"
                                                             "unmask /run/systemd/system/locksmithd.service\n"
                                                             "reload\n"
                                                             "start a.service\n"
                                                             "restart b.service\n"
                                                             "await a.service 1000\n"
                                                             "await b.service 1000\n");
}

#define ALWAYS                                                                                                         \
        "unmask /run/systemd/system/etcd.service\nunmask /run/systemd/system/etcd2.service\n"                          \
        "unmask /run/systemd/system/fleet.service\nunmask /run/systemd/system/locksmithd.service\n"

static void test_file_without_its_owner_is_told_and_the_rest_applied(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;

        (void)state;
        fake_machine_init(&machine);
        applied(&machine,
                "#cloud-config\nhostname: h\nwrite_files:\n  - {path: /a, owner: nobody-here}\n  - {path: /b, content: b}\n",
                "hostname h\nwrite /b 0644 -1:-1 b\n" ALWAYS,
                "line 4: cannot write /a (0 bytes, mode 0644, owner nobody-here): there is no user \"nobody-here\"; "
                "create it under users: or groups:, or change the owner\n");
}

static void test_keys_for_nobody_do_not_take_the_rest_along(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;

        (void)state;
        fake_machine_init(&machine);
        machine.no_core = true;
        applied(&machine, "#cloud-config\nhostname: h\nssh_authorized_keys: [ssh-rsa A]\n", "hostname h\n" ALWAYS,
                "line 3: cannot authorize SSH keys coreos-cloudinit for the user core: there is no user core; create it "
                "under users:, or give the keys to an existing user\n");
}

static const char needing[] = "#cloud-config\n"
                              "write_files: [{path: /etc/app.conf, content: x}, {path: /etc/app.conf.d/a, content: y}]\n"
                              "coreos:\n"
                              "  units:\n"
                              "    - {name: other.service, command: start, content: 'EnvironmentFile=/etc/app.conf.d/a'}\n"
                              "    - {name: web.service, command: start, content: 'Requires=db.service app@1.service'}\n"
                              "    - {name: app@.service, content: 'ExecStart=/bin/app -c \"/etc/app.conf\"'}\n"
                              "    - {name: app@1.service, command: restart}\n"
                              "    - {name: old.service, command: stop}\n";

static void test_unit_is_not_started_without_what_it_needs(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        ApplyCount count;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.unwritable = "/etc/app.conf";
        apply(&machine, needing, &seen, &count);
        assert_string_equal(buffer_string(&seen.problems),
                            "line 2: cannot write /etc/app.conf (1 bytes, mode 0644): cannot write /etc/app.conf: Read-only "
                            "file system\n"
                            "line 8: cannot restart app@1.service: it needs /etc/app.conf, which could not be made\n");
        assert_non_null(strstr(buffer_string(&machine.journal), "reload\nstart other.service\nstart web.service\nstop "
                                                                "old.service\n"));
        buffer_deinit(&seen.problems);
}

static void test_unit_is_not_started_without_one_that_it_requires(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        ApplyCount count;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.missing = "db.service";
        apply(&machine,
              "#cloud-config\ncoreos:\n  units:\n    - {name: db.service, enable: true, command: start}\n"
              "    - {name: web.service, command: start, content: 'Requires=db.service'}\n"
              "    - {name: top.service, command: start, content: 'BindsTo=web.service'}\n"
              "    - {name: free.service, command: start, content: 'Wants=db.service'}\n",
              &seen, &count);
        assert_string_equal(buffer_string(&seen.problems),
                            "line 4: cannot enable db.service: this machine has no unit db.service; install the package that "
                            "brings it, or write its content\n"
                            "line 5: cannot start web.service: it needs db.service, which could not be made\n"
                            "line 6: cannot start top.service: it needs web.service, which could not be made\n");
        assert_non_null(strstr(buffer_string(&machine.journal), "reload\nstart free.service\n"));
        assert_int_equal(count.failed, 3);
        buffer_deinit(&seen.problems);
}

static void test_what_the_plan_left_out_is_not_there_for_units(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        apply(&machine,
              "#cloud-config\nwrite_files: [{path: /bin/app, encoding: b64, content: '@'}]\n"
              "coreos: {units: [{name: a.service, command: start, content: ExecStart=/bin/app}]}\n",
              &seen, NULL);
        assert_string_equal(buffer_string(&seen.problems),
                            "line 3: cannot start a.service: it needs /bin/app, which could not be made\n");
        buffer_deinit(&seen.problems);
}

static void test_missing_unit_is_told_once_and_later_ones_are_started(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.missing = "b.service";
        apply(&machine, config, &seen, NULL);
        assert_string_equal(buffer_string(&seen.problems),
                            "line 9: cannot enable b.service: this machine has no unit b.service; install the package that "
                            "brings it, or write its content\n");
        assert_non_null(strstr(buffer_string(&machine.journal), "start a.service"));
        buffer_deinit(&seen.problems);
}

static void test_failed_job_is_no_error(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.failing = "a.service";
        apply(&machine, config, &seen, NULL);
        assert_int_equal(seen.failed, 1);
        assert_non_null(strstr(buffer_string(&machine.journal), "restart b.service"));
}

static void test_real_file_is_not_unmasked_and_no_error(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.not_masked = "/run/systemd/system/etcd2.service";
        apply(&machine, "", &seen, NULL);
        assert_int_equal(seen.steps, 4);
}

static void test_script_is_not_waited_for(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        apply(&machine, "#!/bin/sh\n", &seen, NULL);
        assert_non_null(strstr(buffer_string(&machine.journal), "reload\nstart coreos-cloudinit-7.service\n"));
        assert_int_equal(seen.ended, 0);
}

static void test_units_are_waited_for_only_when_all_are_asked_for(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.slow = "a.service";
        apply(&machine, config, &seen, NULL);
        assert_int_equal(seen.pending, 1);
        assert_int_equal(seen.ended, 2);
        assert_non_null(strstr(buffer_string(&machine.journal),
                               "restart b.service\nawait a.service 1000\nawait b.service 0\n"));
}

static const char users[] = "#cloud-config\n"
                            "ssh_authorized_keys: [' ssh-rsa A a ', ssh-rsa B b]\n"
                            "users:\n"
                            "  - {name: elroy, passwd: $6$x, gecos: 'Elroy \"E\" J', homedir: /h, primary-group: g,\n"
                            "     groups: [docker, sudo], system: true, no-user-group: true, no-log-init: true,\n"
                            "     shell: /bin/sh, no-create-home: true, ssh-authorized-keys: [ssh-rsa C c]}\n"
                            "  - {name: there, passwd: $6$y, gecos: other}\n"
                            "write_files:\n"
                            "  - {path: /a, content: x, owner: elroy, permissions: '4755'}\n";

static const char expected[] = "groupadd docker\ngroupadd sudo\ngroupadd g\nuseradd elroy --comment Elroy \"E\" J --home-dir /h --gid g --shell /bin/sh --groups "
                               "docker,sudo --no-create-home --no-user-group --system --no-log-init\n"
                               "password elroy $6$x\n"
                               "keys elroy coreos-cloudinit ssh-rsa C c\n"
                               "password there $6$y\n"
                               "keys core coreos-cloudinit ssh-rsa A a\nssh-rsa B b\n"
                               "folders /a 1001:-1\n"
                               "write /a 4755 1001:-1 x\n";

static void test_users_come_before_files_and_may_own_them(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.user = "there";
        apply(&machine, users, &seen, NULL);
        assert_ptr_equal(strstr(buffer_string(&machine.journal), expected), buffer_string(&machine.journal));
}

/* The file's owner is not there, and will not be: nothing is made. */
static void test_looking_does_not_ask_for_users_of_the_plan(void **state) {
        _cleanup_fake_machine_ FakeMachine machine;
        Seen seen;

        (void)state;
        fake_machine_init(&machine);
        machine.machine.looking = true;
        apply(&machine, users, &seen, NULL);
        assert_int_equal(buffer_length(&seen.problems), 0);
        assert_null(strstr(buffer_string(&machine.journal), "write /a"));
        fake_machine_deinit(&machine);
        fake_machine_init(&machine);
        machine.user = "elroy"; /* is there, so it is not made, but owns nothing that the fake knows */
        apply(&machine, users, &seen, NULL);
        assert_string_equal(buffer_string(&seen.problems),
                            "line 9: cannot write /a (1 bytes, mode 4755, owner elroy): there is no user \"elroy\"; create "
                            "it under users: or groups:, or change the owner\n");
        buffer_deinit(&seen.problems);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_steps_are_done_in_order),
                cmocka_unit_test(test_file_without_its_owner_is_told_and_the_rest_applied),
                cmocka_unit_test(test_keys_for_nobody_do_not_take_the_rest_along),
                cmocka_unit_test(test_unit_is_not_started_without_what_it_needs),
                cmocka_unit_test(test_unit_is_not_started_without_one_that_it_requires),
                cmocka_unit_test(test_what_the_plan_left_out_is_not_there_for_units),
                cmocka_unit_test(test_missing_unit_is_told_once_and_later_ones_are_started),
                cmocka_unit_test(test_failed_job_is_no_error),
                cmocka_unit_test(test_real_file_is_not_unmasked_and_no_error),
                cmocka_unit_test(test_script_is_not_waited_for),
                cmocka_unit_test(test_units_are_waited_for_only_when_all_are_asked_for),
                cmocka_unit_test(test_users_come_before_files_and_may_own_them),
                cmocka_unit_test(test_looking_does_not_ask_for_users_of_the_plan),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
