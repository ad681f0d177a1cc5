#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "host/boot/config/plan.h"

static const BootFacts first_boot = {.hostname = "before", .script_name = "7", .workspace = "/w", .codename = "trixie"};

static void make(const BootFacts *facts, const char *user_data, BootPlan *plan) {
        Error error = ERROR_NONE;

        if (boot_plan_make(facts, slice_from(user_data), plan, &error) < 0)
                fail_msg("%s", error.text);
}

/* What the plan does besides looking at the services of a cluster, a line each. */
static void does(const BootFacts *facts, const char *user_data, const char *expected) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        make(facts, user_data, &plan);
        for (size_t i = 0; i < plan.length; i++)
                if (plan.steps[i].kind != STEP_UNMASK) {
                        (void)boot_plan_format_step(&plan.steps[i], &text);
                        (void)buffer_append_byte(&text, '\n');
                }
        assert_string_equal(buffer_length(&text) ? buffer_string(&text) : "", expected);
        assert_string_equal(plan.problems.length ? plan.problems.items[0] : "", "");
}

static const Step *find(const BootPlan *plan, StepKind kind, const char *path) {
        for (size_t i = 0; i < plan->length; i++)
                if (plan->steps[i].kind == kind &&
                    (!path || (plan->steps[i].path && str_equals(plan->steps[i].path, path))))
                        return &plan->steps[i];
        return NULL;
}

static void text_has(const char *user_data, StepKind kind, const char *path, const char *expected) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        const Step *step;

        make(&first_boot, user_data, &plan);
        step = find(&plan, kind, path);
        assert_non_null(step);
        if (!strstr(step->text, expected))
                assert_string_equal(step->text, expected);
}

static void says(const char *user_data, const char *expected) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        const char *have;

        make(&first_boot, user_data, &plan);
        have = plan.problems.length ? plan.problems.items[0] : plan.warnings.length ? plan.warnings.items[0] : "";
        if (!strstr(have, expected))
                assert_string_equal(have, expected);
}

static const char whole[] = "#cloud-config\n"
                            "runcmd: [echo a, [echo, \"it's\"]]\n"
                            "packages: [nginx, [git, '1:2.3']]\n"
                            "write_files:\n"
                            "  - {path: /a, content: x}\n"
                            "  - {path: /b, content: y, defer: true, owner: 'www-data:www-data', permissions: 0o600}\n"
                            "  - {path: /c, content: z, append: true}\n"
                            "users: [{name: ana, groups: 'sudo, docker', sudo: 'ALL=(ALL) NOPASSWD:ALL'}]\n"
                            "bootcmd: [date]\n";

static void test_order_is_cloud_inits(void **state) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        static const StepKind order[] = {STEP_RUN,  STEP_GROUP, STEP_GROUP, STEP_USER,
                                         STEP_FILE, STEP_FILE,  STEP_FILE,  STEP_APPEND};
        size_t at = 0;
        const Step *script;

        (void)state;
        make(&first_boot, whole, &plan);
        for (size_t i = 0; i < ARRAY_SIZE(order); i++)
                assert_int_equal(plan.steps[at++].kind, order[i]);
        script = find(&plan, STEP_FILE, "/var/lib/faering/boot/late/script");
        assert_non_null(strstr(script->text, "apt install -- 'nginx' 'git=1:2.3'"));
        assert_true(strstr(script->text, "'git=1:2.3'") <
                    strstr(script->text, "/late/0' '/b' '0600' 'www-data:www-data'\n"));
        assert_true(strstr(script->text, "/late/0'") < strstr(script->text, "/var/lib/faering/boot/late/runcmd ||"));
        assert_string_equal(find(&plan, STEP_FILE, "/var/lib/faering/boot/late/runcmd")->text,
                            "#!/bin/sh\necho a\n'echo' 'it'\\''s'\n");
        assert_string_equal(find(&plan, STEP_FILE, "/etc/sudoers.d/90-faering-ana")->text,
                            "ana ALL=(ALL) NOPASSWD:ALL\n");
        assert_non_null(strstr(find(&plan, STEP_FILE, "/run/systemd/system/faering-boot-late.service")->text,
                               "TimeoutStartSec=infinity\n"));
        assert_string_equal(plan.steps[plan.length - 1].action, "start");
        assert_false(plan.steps[plan.length - 1].wait);
}

static void test_later_boots_do_what_cloud_init_does_each_time(void **state) {
        BootFacts later = first_boot;

        (void)state;
        later.done_before = later.once_before = true;
        does(&later, whole, "run the commands of bootcmd (1)\n");
        does(&later, "#!/bin/sh\n", "");
        later.rule = RULE_EVERY_BOOT;
        does(&later,
             "#cloud-config\nruncmd: [a]\nwrite_files: [{path: /a, content: x}, {path: /b, append: true}, {path: /c, "
             "defer: true}]\n",
             "write /a (1 bytes, mode 0644)\nwrite /c (0 bytes, mode 0644)\n");
        later.rule = RULE_BY_CONTENT;
        does(&later, "#cloud-config\nruncmd: [a]\nhostname: h\ncoreos: {units: []}\n", "set the host name to h\n");
}

static void test_beside_cloud_init_only_our_keys_count(void **state) {
        BootFacts facts = first_boot;

        (void)state;
        facts.rule = RULE_OWN_KEYS;
        does(&facts, "#cloud-config\nhostname: h\nruncmd: [a]\ncoreos: {units: [{name: a.service, command: start}]}\n",
             "start a.service\n");
        does(&facts, "#!/bin/sh\n", "");
}

static void test_default_user_is_made_where_there_is_none(void **state) {
        BootFacts facts = first_boot;

        (void)state;
        facts.default_user = "debian";
        does(&facts, "#cloud-config\nssh_authorized_keys: [k]\n",
             "authorize SSH keys coreos-cloudinit for the user debian\n");
        does(&facts, "#cloud-config\nssh_authorized_keys: [k]\ndisable_root: false\n",
             "authorize SSH keys coreos-cloudinit for the user debian\nauthorize SSH keys coreos-cloudinit for the "
             "user root\n");
        facts.default_user_missing = true;
        does(&facts, "#cloud-config\nssh_authorized_keys: [k]\ncoreos: {}\n",
             "create or update the user debian\nwrite /etc/sudoers.d/90-faering-debian (30 bytes, mode 0440)\n"
             "authorize SSH keys coreos-cloudinit for the user debian\n");
        does(&facts, "#cloud-config\nusers: [ana]\nssh_authorized_keys: [k]\n",
             "create or update the user ana\nauthorize SSH keys coreos-cloudinit for the user ana\n");
}

static void test_password_counts_only_when_it_may_be_used(void **state) {
        _cleanup_boot_plan_ BootPlan plan = {0};

        (void)state;
        says("#cloud-config\nusers: [{name: a, passwd: $6$x$y}]\n",
             "line 2: the password of a cannot be used: set lock_passwd: false");
        make(&first_boot, "#cloud-config\nusers: [{name: a, passwd: $6$x$y, lock_passwd: false}]\n", &plan);
        assert_string_equal(find(&plan, STEP_USER, NULL)->text, "$6$x$y");
        boot_plan_deinit(&plan);
        plan = (BootPlan){0};
        make(&first_boot, "#cloud-config\nusers: [{name: a, passwd: $6$x$y}]\ncoreos: {}\n", &plan);
        assert_string_equal(find(&plan, STEP_USER, NULL)->text, "$6$x$y");
}

static void test_chpasswd(void **state) {
        static const char text[] =
                "#cloud-config\nchpasswd:\n  expire: false\n  list: |\n    a:secret\n    b:$6$salt$hash\n"
                "  users: [{name: c, password: p, type: text}]\n";
        _cleanup_boot_plan_ BootPlan plan = {0};

        (void)state;
        does(&first_boot, text,
             "set the password of the user a\nset the password of the user b\nset the password of the user c\n");
        make(&first_boot, text, &plan);
        assert_true(plan.steps[0].plain && !plan.steps[1].plain && plan.steps[2].plain);
        does(&first_boot, "#cloud-config\npassword: p\n",
             "set the password of the user core, to be changed at the first login\n");
        says("#cloud-config\nchpasswd: {list: ['a:RANDOM']}\n", "line 2: no random password is made for a");
        says("#cloud-config\nchpasswd: {list: [a]}\n", "line 2: an entry of chpasswd is not NAME:PASSWORD");
}

static void test_host_name_is_the_short_one(void **state) {
        BootFacts facts = first_boot;

        (void)state;
        facts.hosts = slice_from("127.0.0.1 localhost\n127.0.1.1 old\n10.0.0.2 db\n");
        does(&facts, "#cloud-config\nfqdn: web.example.org\nmanage_etc_hosts: true\n",
             "set the host name to web\nwrite /etc/hosts (62 bytes, mode 0644)\n");
        does(&facts, "#cloud-config\nhostname: web.example.org\n", "set the host name to web\n");
        does(&facts, "#cloud-config\nhostname: web.example.org\ncoreos: {}\n",
             "set the host name to web.example.org\n");
        does(&facts, "#cloud-config\nhostname: web\npreserve_hostname: true\n", "");
}

static void test_settings_of_the_machine(void **state) {
        (void)state;
        does(&first_boot, "#cloud-config\ntimezone: Europe/Berlin\n",
             "make /etc/localtime a link to /usr/share/zoneinfo/Europe/Berlin\nwrite /etc/timezone (14 bytes, mode "
             "0644)\n");
        says("#cloud-config\ntimezone: ../../etc/shadow\n", "is not a name such as Europe/Berlin");
        text_has("#cloud-config\nntp: {servers: [a.example, b.example], pools: [c]}\n", STEP_FILE,
                 "/etc/systemd/timesyncd.conf.d/10-faering-boot.conf", "[Time]\nNTP=a.example b.example c\n");
        text_has("#cloud-config\nntp: {ntp_client: chrony, servers: [a], pools: [c]}\n", STEP_FILE,
                 "/etc/chrony/sources.d/faering-boot.sources", "server a iburst\npool c iburst\n");
        text_has("#cloud-config\nssh_pwauth: yes\n", STEP_FILE, "/etc/ssh/sshd_config.d/10-faering-boot.conf",
                 "PasswordAuthentication yes\n");
        text_has("#cloud-config\nlocale: de_DE.UTF-8\n", STEP_FILE, "/var/lib/faering/boot/late/script",
                 "grep -qx 'de_DE.UTF-8 UTF-8' /etc/locale.gen");
        text_has("#cloud-config\nmounts: [[sdb1, /srv, ext4], [LABEL=x, none, swap]]\n", STEP_APPEND, "/etc/fstab",
                 "/dev/sdb1 /srv ext4 defaults,nofail 0 2\n");
        text_has("#cloud-config\nswap: {size: 2G, maxsize: 1G}\n", STEP_RUN, NULL, "size=2147483648 most=1073741824\n");
        text_has("#cloud-config\ngrowpart: {mode: auto}\n", STEP_RUN, NULL, "for folder in /; do\n");
        does(&first_boot, "#cloud-config\ngrowpart: {mode: 'off'}\n", "");
        text_has("#cloud-config\npower_state: {mode: reboot, delay: '+5', message: bye, condition: test -e /x}\n",
                 STEP_FILE, "/var/lib/faering/boot/late/script", "(\ntest -e /x\n) &&\n        shutdown -r +5 'bye'\n");
}

static void test_sources_of_packages(void **state) {
        static const char text[] = "#cloud-config\napt:\n  proxy: http://proxy:3128\n  sources:\n    docker.list:\n"
                                   "      source: deb https://example.org/debian $RELEASE stable\n      key: KEY\n";

        (void)state;
        text_has(text, STEP_FILE, "/etc/apt/sources.list.d/docker.list",
                 "deb [signed-by=/etc/apt/keyrings/docker.asc] https://example.org/debian trixie stable\n");
        text_has(text, STEP_FILE, "/etc/apt/keyrings/docker.asc", "KEY\n");
        text_has(text, STEP_FILE, "/etc/apt/apt.conf.d/90faering-boot",
                 "Acquire::http::Proxy \"http://proxy:3128\";\n");
        says("#cloud-config\napt: {sources: {x: {source: 'ppa:a/b'}}}\n", "line 2: ppa:a/b is for Ubuntu");
}

static void test_keys_of_sources(void **state) {
        static const char text[] = "#cloud-config\napt:\n  primary: [{arches: [default], uri: 'http://m/'}]\n"
                                   "  debconf_selections: {one: a b boolean true}\n  sources:\n"
                                   "    a: {source: 'deb [arch=amd64] $MIRROR x y', keyid: F00D, keyserver: k}\n"
                                   "    b: {source: 'deb [signed-by=$KEY_FILE] http://b x y', key: KEY}\n"
                                   "    c: {key: ALONE}\n";

        (void)state;
        text_has(text, STEP_FILE, "/etc/apt/sources.list.d/a.list",
                 "deb [signed-by=/etc/apt/keyrings/a.asc arch=amd64] http://m/ x y\n");
        text_has(text, STEP_FILE, "/etc/apt/sources.list.d/b.list",
                 "deb [signed-by=/etc/apt/keyrings/b.asc] http://b x y\n");
        text_has(text, STEP_FILE, "/etc/apt/trusted.gpg.d/c.asc", "ALONE\n");
        text_has(text, STEP_FILE, "/var/lib/faering/boot/late/script",
                 "add_key 'F00D' 'k' '/etc/apt/keyrings/a.asc'\n");
        text_has(text, STEP_FILE, "/var/lib/faering/boot/late/script", "set_debconf 'a b boolean true'\n");
        assert_true(slice_equals(apt_first_mirror(slice_from("# deb http://no\ndeb [a=b] http://m x y\n")),
                                 slice_from("http://m")));
        assert_true(slice_equals(apt_first_mirror(slice_from("Types: deb\nURIs: mirror+file:///m\n")),
                                 slice_from("mirror+file:///m")));
}

static void test_odd_items_are_told(void **state) {
        (void)state;
        says("#cloud-config\nruncmd:\n  - echo a\n  - foo: bar\n",
             "line 4: a command of runcmd reads as a key and its value");
        says("#cloud-config\nwrite_files: [{path: /a, source: {uri: x}}]\n", "line 2: /a is not written");
        says("#cloud-config\nruncmd: echo\n", "line 2: runcmd must be a list of commands");
        says("#cloud-config\npackages: [-o, a]\n", "line 2: \"-o\" cannot be the name of a package");
        says("#cloud-config\npackages: [{snap: [x]}]\n", "line 2: packages of snap are not installed");
        says("#cloud-config\npower_state: {mode: sleep}\n", "mode of power_state must be");
        says("#cloud-config\nusers: [{name: a, sudo: true}]\n", "sudo of a must be a rule");
}

static void test_store_of_a_copied_disk_waits(void **state) {
        BootFacts facts = first_boot;

        (void)state;
        facts.copied = true;
        does(&facts, "#cloud-config\n", "renew the machine ID and the SSH host keys, as this disk was copied\n");
        facts.has_store = true;
        facts.rule = RULE_OWN_KEYS;
        does(&facts, "#cloud-config\n",
             "renew the machine ID and the SSH host keys, as this disk was copied\n"
             "write /var/lib/faering/boot/copied (84 bytes, mode 0644)\n"
             "write /etc/systemd/system/faering-store.service.d/50-copied.conf (115 bytes, mode 0644)\n"
             "reload the unit files\nstop faering-store.service, without waiting\n");
}

static void test_scripts_keep_their_program(void **state) {
        (void)state;
        text_has("#!/usr/bin/env python3\r\nprint(1)\r\n", STEP_FILE, "/w/scripts/7",
                 "#!/usr/bin/env python3\nprint(1)\n");
        text_has("#!/bin/sh\nprintf 'a\\r'\r\nx\n", STEP_FILE, "/w/scripts/7", "#!/bin/sh\nprintf 'a\\r'\r\nx\n");
        text_has("#cloud-boothook\n#!/bin/sh\ndate\n", STEP_RUN, NULL, "#!/bin/sh\ndate\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_order_is_cloud_inits),
                cmocka_unit_test(test_later_boots_do_what_cloud_init_does_each_time),
                cmocka_unit_test(test_beside_cloud_init_only_our_keys_count),
                cmocka_unit_test(test_default_user_is_made_where_there_is_none),
                cmocka_unit_test(test_password_counts_only_when_it_may_be_used),
                cmocka_unit_test(test_chpasswd),
                cmocka_unit_test(test_host_name_is_the_short_one),
                cmocka_unit_test(test_settings_of_the_machine),
                cmocka_unit_test(test_sources_of_packages),
                cmocka_unit_test(test_keys_of_sources),
                cmocka_unit_test(test_odd_items_are_told),
                cmocka_unit_test(test_store_of_a_copied_disk_waits),
                cmocka_unit_test(test_scripts_keep_their_program),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
