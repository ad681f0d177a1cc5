/* Which disks the installer offers, how it reads answers, and what the first boot makes of its cloud-config. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "host/boot/config/plan.h"
#include "host/installer/answers.h"
#include "host/installer/disks.h"
#include "host/installer/key-block.h"
#include "host/installer/keys.h"
#include "host/installer/printable.h"

/* A later member of a JSON object overrides an earlier one. */
#define DISK(more) "{'name':'/dev/sda','type':'disk','ro':false,'size':2147483648," more "}"
#define PART(more) DISK("'children':[{'name':'/dev/sda1','type':'part'," more "}]")

static void parse(const char *nodes, Disks *disks) {
        _cleanup_free_ char *text = str_printf("{'blockdevices':[\n%s]}", nodes);

        for (char *quote = text; (quote = strchr(quote, '\''));)
                *quote = '"';
        assert_int_equal(disks_parse(slice_from(text), "AB-12", disks, NULL), 0);
}

static void test_disks_that_must_not_be_erased(void **state) {
        static const char *const cases[][2] = {
                {DISK("'size':2147483647"), "too small"},
                {DISK("'ro':true"), "read-only"},
                {DISK("'type':'rom'"), "CD drive"},
                {DISK("'type':'loop'"), "not a disk"},
                {DISK("'name':'/dev/zram0'"), "not a disk"},
                {DISK("'name':'/dev/mmcblk0boot1'"), "eMMC"},
                {DISK("'label':'FAERING_INSTALL'"), "installer"},
                {PART("'label':'FAERING_EFI'"), "installer"},
                {PART("'partuuid':'ab-12'"), "installer"},
                {PART("'label':'VTOYEFI'"), "Ventoy"},
                {DISK("'label':'CIDATA'"), "cloud-init"},
                {PART("'label':'config-2'"), "cloud-init"},
                {PART("'mountpoint':'/mnt/\\u001b'"), "mounted at /mnt/?;"},
                {PART("'mountpoint':'[SWAP]'"), "swap"},
                {PART("'children':[{'name':'/dev/md0','type':'raid1'}]"), "in use by /dev/md0"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_disks_ Disks disks = {0};
                Error error = ERROR_NONE;

                parse(cases[i][0], &disks);
                assert_int_equal(disks.offered, 0);
                assert_null(disks_choose(&disks, disks.items[0].path, &error));
                assert_non_null(strstr(error.text, cases[i][1]));
        }
}

static void test_only_a_whole_listed_disk_is_chosen(void **state) {
        _cleanup_disks_ Disks disks = {0};
        Error error = ERROR_NONE;

        (void)state;
        parse(PART("'fstype':'vfat','label':'caf\xe9\\n','partuuid':'ab-13'"), &disks);
        assert_ptr_equal(disks_choose(&disks, "/dev/sda", NULL), disks.items);
        assert_string_equal(disks.items[0].content, "vfat \"caf??\"; 1 partition");
        assert_null(disks_choose(&disks, "/dev/sd", NULL));
        assert_null(disks_choose(&disks, "/dev/sda1", &error));
        assert_non_null(strstr(error.text, "is a partition"));
}

static void test_twins_show_their_serials_within_a_line(void **state) {
        _cleanup_disks_ Disks disks = {0};
        _cleanup_table_ Table table = {0};
        size_t width = 0;

        (void)state;
        parse(DISK("'model':'Samsung SSD 970 EVO Plus 500GB','serial':'A'") "," DISK(
                      "'name':'/dev/nvme0n1','model':'Samsung SSD 970 EVO Plus 500GB','serial':'S4EVNX0N123456B',"
                      "'fstype':'linux_raid_member','label':'server:0'"),
              &disks);
        assert_int_equal(disks_tabulate(&disks, &table), 0);
        assert_string_equal(table.cells.items[13], "S4EVNX0N123456B");
        for (size_t i = 10; i < 15; i++)
                width += strlen(table.cells.items[i]) + 2;
        assert_int_equal(width - 2, 79);
}

static void test_text_cannot_control_the_terminal(void **state) {
        char text[] = "ü\033[H\xc2\x9b.\x9b.\xe2\x80\xa8";

        (void)state;
        assert_string_equal(printable(text), "ü?[H?.?.?");
        assert_string_equal(printable_cut(text, 4), "ü...");
}

static void test_cluster_answers(void **state) {
        static const char *const wrong[] = {"",          "n",      "new one",        "faering cluster join",
                                            "127.0.0.1", "10.0.0", "10.0.0.1 FJ1-00"};
        const Token token = {{0xab}, {0xcd}}, founding = token_found(token.secret);
        _cleanup_free_ char *line = NULL;
        ClusterAnswer answer = {0};
        char text[TOKEN_TEXT_MAX];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(wrong); i++)
                assert_int_equal(answers_parse_cluster(wrong[i], &answer, NULL), -EINVAL);
        token_format(&token, text);
        line = str_lower(str_printf("  faering cluster join fd00::1 %.20s %s", text, text + 20));
        assert_int_equal(answers_parse_cluster(line, &answer, NULL), 0);
        assert_string_equal(answer.address, "fd00::1");
        assert_memory_equal(&answer.token, &token, sizeof(token));
        token_format(&founding, text);
        assert_int_equal(answers_parse_token(text, &answer, NULL), -EINVAL);
        assert_int_equal(answers_parse_cluster("New", &answer, NULL), 0);
        assert_int_equal(answer.choice, CLUSTER_CHOICE_NEW);
}

#define BLOCK(lines) KEY_BLOCK_BEGIN "\r\n" lines KEY_BLOCK_END "\r\n"
#define BODY "AAAAC3NzaC1l\r\nZDI1NTE5AAAA\r\n"
#define LINE "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA"
#define KEY "ssh-ed25519 AAAA Jürgen: \"PC\\new\" #1 $private_ipv4"

static void test_answers_reach_the_plan_unchanged(void **state) {
        _cleanup_(answers_deinit)
                Answers answers = {.name = "010", .cluster = {.address = "fd00::1", .has_token = true}};
        const BootFacts facts = {.hostname = "old", .rule = RULE_EVERY_BOOT, .strict = true};

        (void)state;
        assert_int_equal(public_keys_split(slice_from("\xef\xbb\xbf# mine\r\n" KEY "\r\n"), &answers.keys, NULL), 0);
        for (unsigned i = 0; i < 6; i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                _cleanup_boot_plan_ BootPlan plan = {0};
                Error error = ERROR_NONE;

                answers.has_cloud_drive = i % 2;
                answers.cluster.choice = (ClusterChoice)(i / 2);
                assert_int_equal(answers_format(&answers, &text), 0);
                assert_int_equal(boot_plan_make(&facts, buffer_slice(&text), &plan, &error), 0);
                assert_int_equal(plan.warnings.length + plan.problems.length, 0);
                assert_string_equal(plan.steps[0].text, "010");
                assert_string_equal(plan.steps[1].text, KEY "\n");
        }
}

static void test_keys_as_putty_saves_them(void **state) {
        static const char file[] =
                BLOCK("Subject: x\\\r\ny\r\ncomment: \"my \\\r\nkey\"\r\n" BODY) LINE " plain\r\n" BLOCK(BODY);
        _cleanup_string_list_ StringList keys = {0};
        char wide[2 * sizeof(file)] = "\xff\xfe";

        (void)state;
        for (size_t i = 0; file[i]; i++)
                wide[2 + 2 * i] = file[i];
        assert_int_equal(public_keys_split(slice_from(file), &keys, NULL), 0);
        assert_int_equal(public_keys_split((Slice){wide, sizeof(wide)}, &keys, NULL), 0);
        assert_int_equal(keys.length, 6);
        for (size_t i = 0; i < keys.length; i += 3) {
                assert_string_equal(keys.items[i], LINE " my key");
                assert_string_equal(keys.items[i + 1], LINE " plain");
                assert_string_equal(keys.items[i + 2], LINE);
        }
}

static void test_other_files_of_keys_are_named(void **state) {
        static const char *const cases[][2] = {
                {"PuTTY-User-Key-File-3: ssh-ed25519\r\n", "private key of PuTTY"},
                {"-----BEGIN OPENSSH PRIVATE KEY-----\n", "private key"},
                {"---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----\n", "private key"},
                {"-----BEGIN PUBLIC KEY-----\n", "-m PKCS8"},
                {KEY_BLOCK_BEGIN, "lacks its last line"},
                {BLOCK(""), "line 1: the key is damaged"},
                {BLOCK("AAAAC3NzaC1l\r\n"), "line 1: the key is damaged"},
                {BLOCK(BODY) "x", "line 5 is not"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_string_list_ StringList keys = {0};
                Error error = ERROR_NONE;

                assert_int_equal(public_keys_split(slice_from(cases[i][0]), &keys, &error), -EINVAL);
                assert_non_null(strstr(error.text, cases[i][1]));
        }
}

static void test_a_block_in_a_cloud_config_is_reported(void **state) {
        static const char text[] = "#cloud-config\nssh_authorized_keys:\n- |\n  " KEY_BLOCK_BEGIN "\n  AAAA\n";
        const BootFacts facts = {.hostname = "old", .rule = RULE_EVERY_BOOT};
        _cleanup_boot_plan_ BootPlan plan = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(boot_plan_make(&facts, slice_from(text), &plan, &error), 0);
        assert_int_equal(plan.warnings.length, 1);
        assert_non_null(strstr(plan.warnings.items[0], "line 3: ssh_authorized_keys has a key in PuTTY's format"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_disks_that_must_not_be_erased),
                cmocka_unit_test(test_only_a_whole_listed_disk_is_chosen),
                cmocka_unit_test(test_twins_show_their_serials_within_a_line),
                cmocka_unit_test(test_text_cannot_control_the_terminal),
                cmocka_unit_test(test_cluster_answers),
                cmocka_unit_test(test_answers_reach_the_plan_unchanged),
                cmocka_unit_test(test_keys_as_putty_saves_them),
                cmocka_unit_test(test_other_files_of_keys_are_named),
                cmocka_unit_test(test_a_block_in_a_cloud_config_is_reported),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
