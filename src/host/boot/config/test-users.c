/* The forms of users, groups, keys and passwords, and the warning that nobody can log in. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "host/boot/config/plan.h"

#define NOBODY "nobody can log in"
#define USUAL "--groups adm,audio,cdrom,dialout,dip,floppy,plugdev,sudo,video"

static const BootFacts with_debian = {.hostname = "h", .script_name = "7", .workspace = "/w", .default_user = "debian"};

static void describe_step(const Step *step, Buffer *to) {
        static const char *const changes[] = {"", " lock", " unlock", " expire"};

        if (step->kind == STEP_KEYS)
                (void)buffer_printf(to, "keys %s: %s", step->user, step->text ?: step->url);
        if (step->kind == STEP_FILE && str_starts_with(step->path, "/etc/sudoers.d/"))
                (void)buffer_printf(to, "sudo %s", step->text);
        else if (step->kind == STEP_FILE)
                (void)buffer_printf(to, "file %s\n", step->path);
        if (step->kind != STEP_USER && step->kind != STEP_GROUP)
                return;
        (void)buffer_printf(to, "%s %s", step->kind == STEP_USER ? "user" : "group", step->user);
        for (size_t i = 0; i < step->options.length; i++)
                (void)buffer_printf(to, " %s", step->options.items[i]);
        if (step->text)
                (void)buffer_printf(to, " %s=%s", step->plain ? "text" : "hash", step->text);
        (void)buffer_printf(to, "%s\n", changes[step->password_change]);
}

/* Checks whether the steps, problems and warnings of the plan contain `part`. */
static void check(const BootFacts *facts, const char *keys, const char *part, bool expected) {
        _cleanup_free_ char *user_data = str_printf("#cloud-config\n%s\n", keys);
        _cleanup_boot_plan_ BootPlan plan = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error = ERROR_NONE;

        assert_int_equal(boot_plan_make(facts, slice_from(user_data), &plan, &error), 0);
        for (size_t i = 0; i < plan.length; i++)
                describe_step(&plan.steps[i], &text);
        for (size_t i = 0; i < plan.problems.length; i++)
                (void)buffer_printf(&text, "problem: %s\n", plan.problems.items[i]);
        for (size_t i = 0; i < plan.warnings.length; i++)
                (void)buffer_printf(&text, "warning: %s\n", plan.warnings.items[i]);
        if ((strstr(buffer_string(&text), part) != NULL) != expected)
                fail_msg("%s\nshould %s \"%s\", and gives:\n%s", keys, expected ? "give" : "not give", part,
                         buffer_string(&text));
}

static void gives(const char *keys, const char *part) {
        check(&with_debian, keys, part, true);
}

static void lacks(const char *keys, const char *part) {
        check(&with_debian, keys, part, false);
}

static void test_user_names_the_default_user(void **state) {
        (void)state;
        gives("user: anna\nssh_authorized_keys: [K]",
              "user anna --comment Debian --shell /bin/bash " USUAL
              " --create-home\nsudo anna ALL=(ALL) NOPASSWD:ALL\nkeys anna: K\n");
        lacks("user: anna\nssh_authorized_keys: [K]\nusers: [default]", "debian");
        gives("user: anna\npassword: p\nusers: [ben]", "user anna text=p expire\n");
        gives("user: {name: anna, groups: [a], shell: /bin/sh}", "--shell /bin/sh --groups a --create-home\n");
        lacks("user: {name: anna, sudo: false}", "sudo anna");
        gives("user: a:b\nssh_authorized_keys: [K]", "keys debian: K\nproblem: line 2: \"a:b\" cannot be the name");
}

static void test_cloud_names_the_default_user_and_the_images_keeps_the_keys(void **state) {
        char name[] = "azureuser";
        const Metadata metadata = {.admin_user = name};
        BootFacts facts = with_debian;

        (void)state;
        gives("system_info: {default_user: {name: root}}\nssh_authorized_keys: [K]", "keys root: K\nkeys debian: K\n");
        facts.metadata = &metadata;
        check(&facts, "ssh_authorized_keys: [K]", "keys azureuser: K\nkeys debian: K\n", true);
        check(&facts, "user: anna\nssh_authorized_keys: [K]", "azureuser", false);
}

static void test_default_user_gets_the_keys_wherever_it_is_listed(void **state) {
        BootFacts facts = with_debian;

        (void)state;
        facts.default_user_missing = true;
        check(&facts, "users: [anna, default]\nssh_authorized_keys: [K]", "keys debian: K\n", true);
        check(&facts, "users: [anna, default]\nssh_authorized_keys: [K]", "keys anna", false);
        check(&facts, "users: [anna]\nssh_authorized_keys: [K]", "keys anna: K\n", true);
        check(&facts, "chpasswd: {list: ['debian:p']}", "user debian --comment Debian", true);
        check(&facts, "users: [default, {name: debian, groups: zz}]", USUAL ",zz ", true);
        check(&facts, "hostname: a", "debian", false);
}

static void test_system_user_gets_a_home_only_for_its_keys(void **state) {
        static const char *const home = "user a --system --create-home\n";
        char key[] = "K", *keys[] = {key};
        const Metadata metadata = {.keys = {.items = keys, .length = 1}};
        BootFacts facts = with_debian;

        (void)state;
        gives("users: [{name: a, system: 'yes'}]", "user a --system\n");
        gives("users: [{name: a, system: true}]\nssh_authorized_keys: [K]", "user a --system\nkeys debian: K\n");
        gives("users: [{name: a, system: true, ssh_authorized_keys: [K]}]", home);
        gives("users: [{name: a, system: true, ssh_import_id: ['gh:a']}]", home);
        gives("users: [{name: a, system: true, no_create_home: true, ssh_authorized_keys: [K]}]",
              "user a --no-create-home --system\n");
        facts.default_user_missing = true;
        check(&facts, "users: [{name: a, system: true}]\nssh_authorized_keys: [K]", home, true);
        check(&facts, "users: [{name: a, system: true}]\nssh_import_id: ['gh:a']", home, true);
        facts.metadata = &metadata;
        check(&facts, "users: [{name: a, system: true}]", home, true);
        check(&facts, "users: [default, {name: a, system: true, ssh_redirect_user: true}]", home, true);
}

static void test_forms_of_users_and_groups(void **state) {
        (void)state;
        gives("users: {an-na: {ssh_authorized_keys: K}, ben: true, carl: false}",
              "user an-na --create-home\nkeys an-na: K\nuser ben --create-home\n");
        lacks("users: {carl: 'no'}", "carl");
        gives("users: b, a", "user a --create-home\nuser b --create-home\n");
        gives("users: [{name: a, ssh_authorized_keys: {x: K}}, {name: a, ssh_authorized_keys: [L]}]", "keys a: K\nL\n");
        gives("users: {name: anna}", "problem: line 2: \"name\" under users is taken for a user's name");
        gives("groups: [{o-p: 'a, root'}]\nusers: [{name: a, primary_group: o-p, create_groups: false}]",
              "group o-p\nuser a --gid o-p --create-home\ngroup o-p a root\n");
        gives("groups: [a]\nusers: [a]", "group a\nuser a --gid a --create-home\n");
}

static void test_odd_value_costs_no_key(void **state) {
        (void)state;
        gives("users: [{name: a, lock_passwd: maybe, passwd: $6$a$b, sudo: {x: y}, ssh_authorized_keys: [{x: y}, K]}]",
              "user a --create-home\nkeys a: K\nproblem: line 2: lock_passwd must be true or false\n");
        lacks("ssh_authorized_keys: [K]\ndisable_root: perhaps", "keys root");
}

static void test_passwords(void **state) {
        (void)state;
        gives("users: [{name: a, lock_passwd: 'false', plain_text_passwd: 'x:y'}]", " text=x:y\n");
        gives("users: [{name: a, lock_passwd: 'true', passwd: $6$a$b}]", "user a --create-home lock\n");
        gives("users: [{name: a, lock_passwd: false}]", "user a --create-home unlock\n");
        gives("users: [{name: a, lock_passwd: false, passwd: secret}]", "as it is not a hash");
        gives("password: $5ecret$1\nchpasswd: {expire: 'no', list: []}", "user debian text=$5ecret$1\n");
        lacks("password: p\nusers: [{name: debian, lock_passwd: false, passwd: $6$a$b}]", "text=p");
        gives("password: RANDOM", "no random password is made for debian");
        gives("chpasswd: {users: [{name: a, password: p, type: plain}]}", "type must be text, hash or RANDOM");
        gives("chpasswd: {list: [{a: p}]}", "is not NAME:PASSWORD");
        gives("ssh_pwauth: 1", "file /etc/ssh/sshd_config.d/");
}

static void test_keys_of_root_and_of_the_cloud(void **state) {
        _cleanup_metadata_ Metadata metadata = {0};
        BootFacts facts = with_debian;

        (void)state;
        gives("ssh_authorized_keys: [K]\ndisable_root: 'no'", "keys root: K\n");
        gives("ssh_authorized_keys: [ssh-rsa A, no-pty ssh-rsa B]\ndisable_root_opts: command=\"echo $USER\"",
              "keys root: command=\"echo debian\" ssh-rsa A\ncommand=\"echo debian\",no-pty ssh-rsa B\n");
        gives("ssh_import_id: [gh:anna]", "keys debian: https://api.github.com/users/anna/keys");
        assert_int_equal(string_list_add(&metadata.keys, "ssh-rsa C"), 0);
        facts.metadata = &metadata;
        check(&facts, "allow_public_ssh_keys: 'false'", "ssh-rsa C", false);
        check(&facts, "users: [default, {name: a, ssh_redirect_user: true}]", "as debian, not as a.';exit 142\" ssh",
              true);
}

static void test_files_come_first_where_users_and_keys_build_on_them(void **state) {
        (void)state;
        gives("users: [a]\nwrite_files: [{path: /b}, {path: /etc/skel/c}]",
              "file /etc/skel/c\nuser a --create-home\nfile /b\n");
        gives("ssh_authorized_keys: [K]\nwrite_files: [{path: /home/debian/.ssh/authorized_keys}]",
              "file /home/debian/.ssh/authorized_keys\nkeys debian: K\n");
}

static void test_plan_says_that_nobody_can_log_in(void **state) {
        _cleanup_logins_ Logins logins = {0};
        BootFacts facts = with_debian;
        Login *debian = logins_add(&logins, "debian", NULL, "/bin/bash");

        (void)state;
        facts.logins = &logins;
        check(&facts, "users: [{name: a, passwd: $6$a$b}]", NOBODY, true);
        check(&facts, "users: [{name: a, passwd: $6$a$b, lock_passwd: false}]", NOBODY, false);
        check(&facts, "users: [{name: a, shell: /bin/false, ssh_authorized_keys: [ssh-rsa A]}]", NOBODY, true);
        check(&facts, "ssh_authorized_keys: [<your key>, '# ssh-rsa A', 'command=\"x\" ssh-rsa A']", NOBODY, true);
        check(&facts, "ssh_authorized_keys: [no-pty ssh-rsa A]", NOBODY, false);
        check(&facts, "write_files: [{path: /home/debian/.ssh/authorized_keys, content: ssh-rsa A}]", NOBODY, false);
        facts.rule = RULE_NOW;
        check(&facts, "hostname: a", NOBODY, true);
        logins.running = true;
        check(&facts, "hostname: a", NOBODY, false);
        facts.rule = RULE_BY_CONTENT;
        debian->has_password = true;
        check(&facts, "hostname: a", NOBODY, false);
        check(&facts, "users: [{name: debian, lock_passwd: true}]", NOBODY, true);
        debian->has_password = false;
        debian->has_key = true;
        check(&facts, "hostname: a", NOBODY, false);
        check(&facts, "write_files: [{path: /home/debian/.ssh/authorized_keys}]", NOBODY, true);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_user_names_the_default_user),
                cmocka_unit_test(test_cloud_names_the_default_user_and_the_images_keeps_the_keys),
                cmocka_unit_test(test_default_user_gets_the_keys_wherever_it_is_listed),
                cmocka_unit_test(test_system_user_gets_a_home_only_for_its_keys),
                cmocka_unit_test(test_forms_of_users_and_groups),
                cmocka_unit_test(test_odd_value_costs_no_key),
                cmocka_unit_test(test_passwords),
                cmocka_unit_test(test_keys_of_root_and_of_the_cloud),
                cmocka_unit_test(test_files_come_first_where_users_and_keys_build_on_them),
                cmocka_unit_test(test_plan_says_that_nobody_can_log_in),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
