/* What an absolute path becomes, by the file and by what the cluster knows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/test-project.h"

typedef struct Drafted {
        ComposeProject project;
        AppDraft draft;
        Error error;
        const char *unit; /* of web, or else the error */
} Drafted;

static void drafted_deinit(Drafted *drafted) {
        app_draft_deinit(&drafted->draft);
        compose_project_deinit(&drafted->project);
}

/* `keys` are those of the service "web" in flow style. */
static void draft(const char *keys, const char *rest, AppKnown known, Drafted *ret) {
        _cleanup_free_ char *text = str_printf("services:\n  web: {image: x, %s}\n%s", keys, rest);
        Service *web;

        ret->unit = ret->error.text;
        if (draft_knowing(slice_from(text), known, &ret->project, &ret->draft, &ret->error) < 0)
                return;
        web = version_service(ret->draft.version, "web");
        assert_int_equal(app_draft_finish(&ret->draft, web, "b@v", &(AppEarlier){.version = known.current}), 0);
        ret->unit = web->unit;
}

static void expect(const char *keys, const char *rest, AppKnown known, const char *wanted, const char *unwanted) {
        _cleanup_(drafted_deinit) Drafted drafted = {0};

        draft(keys, rest, known, &drafted);
        if (!strstr(drafted.unit, wanted) || strstr(drafted.unit, unwanted))
                fail_msg("%s should give %s, and not %s:\n%s", keys, wanted, unwanted, drafted.unit);
}

#define READS "volumes: ['/srv/a/:/p:ro']"
#define NEEDED "NeedsPath=/srv/a\n", "Volume=/"
#define TIED "Volume=/srv/a\n", "NeedsPath"

static void test_a_path_is_data_only_if_a_service_writes_it_or_the_file_asks(void **state) {
        const AppKnown none = {0};

        (void)state;
        expect(READS, "", none, NEEDED);
        expect(READS, "  db: {image: x, volumes: ['/srv/a:/p:ro', '/srv/ab:/q', '/:/host']}", none, NEEDED);
        expect(READS, "  db: {image: x, volumes: ['/srv:/p'], x-faering: {shared: /srv}}", none, NEEDED);
        expect(READS, "  db: {image: x, volumes: ['/srv:/p']}", none, TIED);
        expect(READS, "  db: {image: x, volumes: ['/srv/a/b:/p']}", none, TIED);
        expect(READS,
               "  db: {image: x, volumes: ['vv:/p']}\nvolumes: {vv: {driver_opts: {type: none, o: bind, device: "
               "/srv/a}}}",
               none, TIED);
        expect(READS ", x-faering: {data: /srv/a}", "", none, TIED);
        expect(READS ", x-faering: {data: /srv/b}", "", none, "mounts nothing from /srv/b", "[Unit]");
        expect(READS, "", (AppKnown){.has_old_machine = true}, TIED);
        expect("volumes: ['/srv/100%n:/p:ro']", "", none, "cannot keep track", "[Unit]");
}

static void test_what_was_data_stays_data(void **state) {
        _cleanup_pairs_ Pairs data = {0};
        const AppKnown known = {.data = &data};

        (void)state;
        assert_int_equal(pairs_set(&data, "/srv/a", "/srv/a"), 0);
        assert_int_equal(pairs_set(&data, "/srv/a/b.yml", ""), 0);
        assert_int_equal(pairs_set(&data, "/etc/a.conf", ""), 0);
        expect(READS ", tty: true", "", known, TIED);
        expect("volumes: ['/srv/a/b.yml:/p']", "", known, TIED);
        expect("volumes: ['/etc/a.conf:/p']", "", known, "Files=", "Volume=/");
        expect(READS ", x-faering: {data: []}", "", known, NEEDED);
}

static void test_a_writable_share_needs_a_word_from_the_file(void **state) {
        _cleanup_pairs_ Pairs shares = {0};
        const AppKnown known = {.shares = &shares};

        (void)state;
        assert_int_equal(pairs_set(&shares, "/srv/a", "nfs4"), 0);
        expect(READS, "", known, NEEDED);
        expect("volumes: ['/srv/a:/p']", "", known, "/srv/a is a network share (nfs4)", "[Unit]");
        expect("volumes: ['/srv/a:/p'], x-faering: {shared: /srv}", "", known, NEEDED);
        expect("volumes: ['/srv/a:/p'], x-faering: {data: /srv}", "", known, TIED);
}

static void test_what_the_machines_have_today_restarts_nothing(void **state) {
        static const char keys[] = "volumes: ['/srv/a:/p:ro', '/mnt/b:/q:ro', '/nas:/r'], x-faering: {shared: /nas}";
        _cleanup_free_ char *other_keys = str_printf("%s, restart: always", keys);
        _cleanup_(drafted_deinit) Drafted first = {0}, same = {0}, changed = {0}, unmounted = {0};
        _cleanup_string_list_ StringList empty = {0};
        _cleanup_pairs_ Pairs shares = {0};

        (void)state;
        assert_true(string_list_add(&empty, "/srv/a") == 0 && string_list_add(&empty, "/mnt/b") == 0);
        assert_int_equal(pairs_set(&shares, "/nas", "cifs"), 0);
        draft(keys, "", (AppKnown){.empty = &empty}, &first);
        assert_non_null(strstr(first.unit, "]\nNeedsPath=/srv/a or-empty\nNeedsPath=/mnt/b or-empty\nAvoids="));
        draft(keys, "", (AppKnown){.current = first.draft.version, .shares = &shares}, &same);
        assert_string_equal(same.unit, first.unit);
        draft(other_keys, "", (AppKnown){.current = first.draft.version, .shares = &shares}, &changed);
        assert_non_null(strstr(changed.unit, "]\nNeedsPath=/srv/a\nNeedsPath=/mnt/b\nNeedsPath=/nas\n"));
        draft(keys, "", (AppKnown){.current = changed.draft.version, .empty = &empty}, &unmounted);
        assert_non_null(strstr(unmounted.unit, "]\nNeedsPath=/srv/a\nNeedsPath=/mnt/b\nNeedsPath=/nas\n"));
}

static void test_a_path_that_no_machine_has_is_made_until_it_has_files(void **state) {
        _cleanup_(drafted_deinit) Drafted first = {0}, filled = {0}, changed = {0};
        _cleanup_string_list_ StringList paths = {0};

        (void)state;
        assert_int_equal(string_list_add(&paths, "/srv/a"), 0);
        draft(READS, "", (AppKnown){.missing = &paths}, &first);
        assert_null(strstr(first.unit, "/srv/a"));
        draft(READS, "", (AppKnown){.current = first.draft.version}, &filled);
        assert_string_equal(filled.unit, first.unit);
        expect(READS ", restart: always", "", (AppKnown){.current = first.draft.version, .empty = &paths},
               "Files=", "/srv/a");
        draft(READS ", restart: always", "", (AppKnown){.current = first.draft.version}, &changed);
        expect(READS, "", (AppKnown){.current = changed.draft.version, .missing = &paths}, NEEDED);
        expect("volumes: [{type: bind, source: /srv/a, target: /p, read_only: true, bind: {create_host_path: false}}]",
               "", (AppKnown){.missing = &paths}, NEEDED);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_path_that_no_machine_has_is_made_until_it_has_files),
                cmocka_unit_test(test_a_path_is_data_only_if_a_service_writes_it_or_the_file_asks),
                cmocka_unit_test(test_what_was_data_stays_data),
                cmocka_unit_test(test_a_writable_share_needs_a_word_from_the_file),
                cmocka_unit_test(test_what_the_machines_have_today_restarts_nothing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
