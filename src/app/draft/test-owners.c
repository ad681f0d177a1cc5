/* The entries of one mount, as sources with and without owners take turns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/owners.h"
#include "base/buffer.h"
#include "base/json.h"
#include "base/text.h"

#define READ_ONLY "{\"path\": \"d\"}"
#define WRITABLE "{\"path\": \"d\", \"keepsOwner\": true}"

#define PUSH ((OwnersCase){.source = OWNERS_NONE, .given = OWNER_UNKNOWN, .user = OWNER_UNKNOWN})
#define SCRIPT(before, now) ((OwnersCase){.source = OWNERS_NONE, .given = {before, before}, .user = {now, now}})
#define CHECKOUT(kind, before)                                                                                         \
        ((OwnersCase){.source = (kind), .checkout = {1000, 1000}, .given = {before, before}, .user = OWNER_UNKNOWN})

/* Of words like "d/key:1000:1000:600". Only "d" and names that end in "dir" are directories. */
static json_t *parse(const char *text) {
        json_t *entries = json_array();

        while (*text) {
                const size_t length = strcspn(text, ":");
                char *end;
                const json_int_t uid = strtol(text + length + 1, &end, 10);
                const json_int_t gid = strtol(end + 1, &end, 10);
                const json_int_t mode = strtol(end + 1, &end, 8);

                json_array_append_new(entries, json_pack("{s:s%, s:I, s:I, s:I, s:b}", "path", text, length, "uid", uid,
                                                         "gid", gid, "mode", mode, "directory",
                                                         length == 1 || str_starts_with(text + length - 3, "dir")));
                text = end + (*end == ' ');
        }
        return entries;
}

/* Returns whether the checkout has yielded. */
static bool expect(OwnersCase found, const char *file, const char *running, const char *source, const char *wanted) {
        json_auto_t *files = json_pack("[o]", json_loads(file, 0, NULL)), *old = parse(running), *new = parse(source);
        json_auto_t *seeds = json_pack("[{s:s}]", "from", str_equals(file, WRITABLE) ? "d" : "other");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        OwnersOutcome outcome;
        json_t *entry;
        size_t i;

        found.files = files;
        found.seeds = seeds;
        found.running = old;
        found.entries = new;
        assert_int_equal(owners_settle(&found, &outcome), 0);
        json_array_foreach (outcome.entries, i, entry)
                (void)buffer_printf(&text, "%s%s:%d:%d:%o", i > 0 ? " " : "", json_text(entry, "path"),
                                    (int)json_int(entry, "uid"), (int)json_int(entry, "gid"),
                                    (unsigned)json_int(entry, "mode"));
        json_decref(outcome.entries);
        assert_string_equal(text_of(&text), wanted);
        return outcome.has_yielded;
}

static void test_a_checkout_brings_its_owners_except_for_public_files(void **state) {
        (void)state;
        expect(CHECKOUT(OWNERS_OWN, -1), READ_ONLY, "d:0:0:755 d/key:33:33:600",
               "d:1000:1000:775 d/key:1000:1000:600 d/page:33:33:664", "d:0:0:755 d/key:1000:1000:600 d/page:0:0:644");
        expect(CHECKOUT(OWNERS_OWN, -1), WRITABLE, "d:33:33:755", "d:1000:1000:775", "d:1000:1000:775");
}

static void test_a_source_without_owners_keeps_them_and_the_umask(void **state) {
        const char *running = "d:1000:33:775 d/file:1000:1000:664 d/key:70:70:600";

        (void)state;
        expect(PUSH, WRITABLE, running, "d:0:0:755 d/file:0:0:644 d/key:0:0:600", running);
        expect(SCRIPT(70, 5), WRITABLE, running, "d:0:0:755 d/file:0:0:644 d/key:0:0:600", running);
}

static void test_a_real_change_of_mode_counts(void **state) {
        (void)state;
        expect(PUSH, WRITABLE, "d:7:7:755 d/a:7:7:644 d/b:7:7:664 d/c:7:7:4755",
               "d:0:0:777 d/a:0:0:600 d/b:0:0:755 d/c:0:0:755", "d:7:7:777 d/a:7:7:600 d/b:7:7:755 d/c:7:7:755");
        expect(CHECKOUT(OWNERS_YIELDING, -1), WRITABLE, "d:0:0:755", "d:1000:1000:700", "d:0:0:700");
}

static void test_new_files_get_the_owner_of_their_folder(void **state) {
        (void)state;
        expect(PUSH, WRITABLE, "d:7:8:755", "d:0:0:755 d/dir:0:0:755 d/dir/new:0:0:644",
               "d:7:8:755 d/dir:7:8:755 d/dir/new:7:8:644");
        expect(SCRIPT(-1, 70), WRITABLE, "d:0:0:755", "d:0:0:755 d/new:0:0:644", "d:0:0:755 d/new:0:0:644");
        expect(SCRIPT(-1, 70), READ_ONLY, "d:7:8:700", "d:0:0:700 d/key:0:0:600", "d:7:8:700 d/key:7:8:600");
}

static void test_only_the_script_gives_new_files_to_the_services_user(void **state) {
        const char *source = "d:0:0:755 d/key:0:0:600";

        (void)state;
        expect(PUSH, WRITABLE, "", source, source);
        expect(PUSH, READ_ONLY, "", source, source);
        expect(SCRIPT(-1, 70), WRITABLE, "", source, "d:70:70:755 d/key:70:70:600");
        expect(SCRIPT(-1, 70), READ_ONLY, "", source, "d:0:0:755 d/key:70:70:600");
        expect(SCRIPT(-1, 70), READ_ONLY, "d:0:0:755 d/key:0:0:644", source, "d:0:0:755 d/key:70:70:600");
}

static void test_a_secret_follows_the_user_unless_it_has_settings(void **state) {
        (void)state;
        expect(SCRIPT(70, 5), READ_ONLY, "d:70:70:700", "d:0:0:700", "d:5:5:700");
        expect(SCRIPT(70, 5), READ_ONLY, "d:33:33:700", "d:0:0:700", "d:33:33:700");
        expect(SCRIPT(70, 5), "{\"path\": \"d\", \"uid\": 9}", "d:70:70:700", "d:0:0:700", "d:9:5:700");
        expect(SCRIPT(-1, 5), "{\"path\": \"d\", \"text\": \"\", \"mode\": 292}", "", "d:0:0:0", "d:0:0:444");
}

static void test_a_checkout_yields_unless_somebody_has_run_chown(void **state) {
        const OwnersCase found = CHECKOUT(OWNERS_YIELDING, -1);

        (void)state;
        assert_true(expect(found, WRITABLE, "d:0:0:755", "d:1000:1000:755", "d:0:0:755"));
        assert_true(expect(found, WRITABLE, "d:1000:1000:755", "d:1000:1000:775", "d:1000:1000:755"));
        assert_false(expect(found, WRITABLE, "d:1000:1000:775", "d:1000:1000:755", "d:1000:1000:775"));
        assert_false(expect(found, WRITABLE, "d:0:0:755", "d:33:1000:755", "d:33:0:755"));
        expect(found, WRITABLE, "d:0:0:755", "d:1000:33:755", "d:0:33:755");
}

static void test_a_checkout_does_not_take_what_the_user_was_given(void **state) {
        (void)state;
        expect(CHECKOUT(OWNERS_OWN, 70), READ_ONLY, "d:70:70:700", "d:1000:1000:700", "d:70:70:700");
        expect(CHECKOUT(OWNERS_OWN, 70), READ_ONLY, "d:70:70:700", "d:33:33:700", "d:33:33:700");
        expect(CHECKOUT(OWNERS_OWN, 70), READ_ONLY, "d:33:33:700", "d:1000:1000:700", "d:1000:1000:700");
        expect(CHECKOUT(OWNERS_OWN, 0), READ_ONLY, "d:0:0:700", "d:1000:1000:700", "d:1000:1000:700");
}

static bool finds(const json_t *running, OwnersSource source, const char *modes, const char *chosen) {
        json_auto_t *upload = json_pack("{s:s, s:s, s:s, s:s, s:s}", "to", "d", "byContent", "content", "byModes",
                                        modes, "byRights", "own", "chosen", chosen);

        return owners_find_upload(running, upload, source);
}

static void test_an_upload_with_the_same_files_keeps_its_name(void **state) {
        json_auto_t *running = json_pack("{s:[{s:s, s:s}], s:{s:{s:s, s:s}}}", "seeds", "to", "d", "incoming", "theirs",
                                         "uploads", "d", "byModes", "modes", "chosen", "33");
        json_auto_t *released = json_pack("{s:[{s:s, s:s}]}", "seeds", "to", "d", "incoming", "content");

        (void)state;
        assert_true(finds(running, OWNERS_NONE, "modes", "root"));
        assert_false(finds(running, OWNERS_NONE, "other", ""));
        assert_true(finds(running, OWNERS_YIELDING, "modes", ""));
        assert_true(finds(running, OWNERS_YIELDING, "modes", "33"));
        assert_false(finds(running, OWNERS_YIELDING, "modes", "34"));
        assert_false(finds(running, OWNERS_OWN, "modes", "33"));
        assert_true(finds(released, OWNERS_OWN, "other", "34"));
        assert_false(finds(NULL, OWNERS_NONE, "modes", ""));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_checkout_brings_its_owners_except_for_public_files),
                cmocka_unit_test(test_a_source_without_owners_keeps_them_and_the_umask),
                cmocka_unit_test(test_a_real_change_of_mode_counts),
                cmocka_unit_test(test_new_files_get_the_owner_of_their_folder),
                cmocka_unit_test(test_only_the_script_gives_new_files_to_the_services_user),
                cmocka_unit_test(test_a_secret_follows_the_user_unless_it_has_settings),
                cmocka_unit_test(test_a_checkout_yields_unless_somebody_has_run_chown),
                cmocka_unit_test(test_a_checkout_does_not_take_what_the_user_was_given),
                cmocka_unit_test(test_an_upload_with_the_same_files_keeps_its_name),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
