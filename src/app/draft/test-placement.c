/* Global services, and services that are kept apart or have roles: what their keys become, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/test-project.h"
#include "fleet/unit/glob.h"

#define GLOBAL "deploy: {mode: global}"
#define ROLE "x-faering: {roles: {db: 'tcp://:1'}}"
#define APART "x-faering: {apart: db}"

typedef struct Drafted {
        ComposeProject project;
        AppDraft draft;
        Error error;
} Drafted;

static void drafted_deinit(Drafted *drafted) {
        app_draft_deinit(&drafted->draft);
        compose_project_deinit(&drafted->project);
}

/* `services` are lines of the file. With `known.current`, the units are written as a change of that version. */
static bool draft(const char *services, AppKnown known, Drafted *ret) {
        _cleanup_free_ char *text = str_printf("volumes: {rows: , far: {external: true}}\nservices:\n%s", services);

        if (draft_knowing(slice_from(text), known, &ret->project, &ret->draft, &ret->error) < 0)
                return false;
        version_foreach (ret->draft.version, service)
                assert_int_equal(app_draft_finish(&ret->draft, service, "b@v", &(AppEarlier){.version = known.current}),
                                 0);
        return true;
}

/* Searches the unit of the service "one", the warnings and the error. */
static void expect(const char *keys, const char *other_keys, const char *wanted, const char *unwanted) {
        _cleanup_free_ char *services = str_printf("  one: {image: x, %s}\n  two: {image: x, %s}\n", keys, other_keys);
        _cleanup_(drafted_deinit) Drafted drafted = {0};
        _cleanup_buffer_ Buffer all = BUFFER_INIT;
        const bool is_taken = draft(services, (AppKnown){0}, &drafted);

        (void)buffer_append_string(&all,
                                   is_taken ? version_service(drafted.draft.version, "one")->unit : drafted.error.text);
        for (size_t i = 0; i < drafted.project.warnings.length; i++)
                (void)buffer_printf(&all, "%s\n", drafted.project.warnings.items[i]);
        if (!strstr(buffer_string(&all), wanted) || (unwanted && strstr(buffer_string(&all), unwanted)))
                fail_msg("%s should give %s, and not %s:\n%s", services, wanted, unwanted, buffer_string(&all));
}

static void test_nothing_ties_a_global_service(void **state) {
        static const char *const cases[][3] = {
                {GLOBAL, "", "no effect"},
                {GLOBAL ", volumes: [rows:/a, /srv/a:/b, /c]", "", "Volume="},
                {GLOBAL ", volumes: [/srv/a:/a:ro]", "volumes: [/srv/a:/a]", "NeedsPath="},
                {GLOBAL ", volumes: [/run/a.sock:/a]", "volumes: [/run/a.sock:/a]", "Together="},
                {GLOBAL ", volumes: [/var/run/docker.sock:/a]", "", "Together="},
                {GLOBAL ", volumes: [far:/a], x-faering: {shared: far}", "", "Volume="},
                {GLOBAL ", network_mode: host, pid: host", "ports: [80:80]", "Together="},
                {GLOBAL ", network_mode: host", "volumes: [/var/run/docker.sock:/a]", "Together="},
                {"deploy: {mode: global, placement: {max_replicas_per_node: 1}}", "", "Conflicts="},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], "Global=true\n", cases[i][2]);
        expect(GLOBAL ", x-faering: {machines: disk=ssd}", "", "MachineMetadata=disk=ssd\n", "Avoids=");
        expect("ports: [80:80]", GLOBAL ", network_mode: host", "Avoids=", "Together=");
        expect("tty: true", GLOBAL ", volumes: [/var/run/docker.sock:/a]", "Network=", "Together=");
}

static void test_what_would_tie_it_makes_it_one_instance(void **state) {
        static const char *const cases[][3] = {
                {GLOBAL ", volumes: [./pages:/a]", "", "But ./pages would lie on one"},
                {GLOBAL ", volumes: [./large:/a:ro]", "", "But ./large would lie on one"},
                {GLOBAL ", volumes: [rows:/a:ro]", "volumes: [rows:/a]",
                 "cannot share the volume project_rows with two"},
                {GLOBAL ", volumes: [far:/a]", "", "the external volume far"},
                {GLOBAL ", volumes: [/srv/a:/a], x-faering: {data: /srv/a}", "", "none is copied"},
                {GLOBAL ", network_mode: 'service:two'", "", "with two by network_mode"},
                {GLOBAL, "volumes_from: ['one:ro']", "with two by volumes_from"},
                {GLOBAL, "volumes: [/var/run/docker.sock:/a]", "a bridge on one, because two uses docker.sock"},
                {GLOBAL ", x-faering: {schedule: daily}", "", "neither a job nor"},
                {GLOBAL, "depends_on: {one: {condition: service_completed_successfully}}", "neither a job nor"},
        };
        _cleanup_(drafted_deinit) Drafted global = {0}, tied = {0};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                expect(cases[i][0], cases[i][1], cases[i][2], "Global=");
                expect(cases[i][0], cases[i][1], "one runs as one instance", NULL);
                expect(cases[i][0], cases[i][1], "[Unit]", NULL);
        }
        assert_true(draft("  one: {image: x, " GLOBAL "}", (AppKnown){0}, &global));
        assert_false(draft("  one: {image: x, volumes: [./a:/a], " GLOBAL "}",
                           (AppKnown){.current = global.draft.version}, &tied));
        expect(GLOBAL ", volumes: [rows:/a], x-faering: {before_copy: sync}", "", "before_copy", "[Unit]");
        expect("deploy: {mode: global, replicas: 2}", "", "can only be 1", "[Unit]");
        expect(GLOBAL ", " APART, APART, "because it is global", "[Unit]");
        expect("deploy: {mode: global-job}", "", "deploy.mode has no effect", "Global=");
}

static void test_apart(void **state) {
        static const char *const cases[][4] = {
                {APART, APART, "Conflicts=\"project-two@?.service\" ", "no other"},
                {APART, "x-faering: {apart: [cache, db]}", "Conflicts=\"project-two@?.service\" ", NULL},
                {APART, "x-faering: {apart: DB}", "no other service has the word \"db\"", "project-two"},
                {"x-faering: {apart: true}", "x-faering: {apart: true}", "Conflicts=\"project-one@", "project-two"},
                {"x-faering: {apart: false}", "", "[Unit]", "Conflicts="},
                {"x-faering: {apart: 3}", "", "apart must be true, or a word", "[Unit]"},
                {"x-faering: {apart: [a, {}]}", "", "apart must be true, or a word", "[Unit]"},
                {"x-faering: {apart: db, once: true}", "", "does not keep running", "[Unit]"},
                {APART ", scale: 3, volumes: [/data]", "", "Conflicts=", "no other"},
                {APART ", scale: 3, volumes: [rows:/a]", "", "An unnamed volume gives each", "[Unit]"},
                {APART ", volumes: [rows:/a]", APART ", volumes: [rows:/a]", "one and two must be apart", "[Unit]"},
                {APART ", volumes: [./a:/a]", APART ", volumes: [./b:/a]", "a folder beside the Compose file",
                 "[Unit]"},
                {APART, APART ", mac_address: '02:00:00:00:00:01'", "bridges, because two has mac_address", "[Unit]"},
                {"deploy: {placement: {max_replicas_per_node: 1}}", "", "Conflicts=\"project-one@", "no effect"},
                {"deploy: {placement: {max_replicas_per_node: 2}}", "", "no effect unless it is 1", "Conflicts="},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i][0], cases[i][1], cases[i][2], cases[i][3]);
}

static bool is_matched(const char *unit) {
        _cleanup_buffer_ Buffer line = BUFFER_INIT;
        Slice rest, word;
        bool found = false;

        service_write_conflict("shop", "db", &line);
        for (rest = buffer_slice(&line); slice_split(&rest, '"', &word);)
                found |= glob_matches(word, slice_from(unit));
        return found;
}

static void test_only_instances_conflict(void **state) {
        (void)state;
        assert_true(is_matched("shop-db@1.service") && is_matched("shop-db@10.service") &&
                    is_matched("shop-db@999.service"));
        assert_false(is_matched("shop-db@1001.service") || is_matched("shop-db2@1.service"));
}

#define MEMBER(name) "  " name ": {image: x, " APART "}\n"

/* Drafts the one after the other, and says whether the unit of "a" stays. */
static bool stays(const char *first, const char *second) {
        _cleanup_(drafted_deinit) Drafted before = {0}, after = {0};

        assert_true(draft(first, (AppKnown){0}, &before));
        assert_true(draft(second, (AppKnown){.current = before.draft.version}, &after));
        version_foreach (after.draft.version, one)
                version_foreach (after.draft.version, other)
                        assert_int_equal(string_list_contains(&one->apart, other->name),
                                         service_conflicts_with(one, "project", other->name) ||
                                                 service_conflicts_with(other, "project", one->name));
        return str_equals(version_service(before.draft.version, "a")->unit,
                          version_service(after.draft.version, "a")->unit);
}

static void test_members_come_and_go_without_a_restart_of_the_others(void **state) {
        (void)state;
        assert_true(stays(MEMBER("a") MEMBER("b"), MEMBER("a") MEMBER("b") MEMBER("c")));
        assert_true(stays(MEMBER("a") MEMBER("b") MEMBER("c"), MEMBER("a") MEMBER("b")));
        assert_true(stays(MEMBER("a") "  b: {image: x}\n", MEMBER("a") MEMBER("b")));
        assert_false(stays(MEMBER("a") MEMBER("b"), MEMBER("a") "  b: {image: x}\n"));
        assert_false(stays(MEMBER("a") "  b: {image: x, x-faering: {apart: true}}\n", MEMBER("a") MEMBER("b")));
}

static void test_an_old_placement_is_as_without_the_keys(void **state) {
        _cleanup_(drafted_deinit) Drafted plain = {0}, old = {0};
        _cleanup_string_list_ StringList names = {0};

        (void)state;
        assert_int_equal(string_list_add(&names, "a") | string_list_add(&names, "b"), 0);
        assert_true(draft("  a: {image: x, volumes: [rows:/a, /run/docker.sock:/b]}\n  b: {image: x}\n", (AppKnown){0},
                          &plain));
        assert_true(draft("  a: {image: x, volumes: [rows:/a, /run/docker.sock:/b], " GLOBAL "}\n"
                          "  b: {image: x, deploy: {placement: {max_replicas_per_node: 1}}}\n",
                          (AppKnown){.old_placement = &names}, &old));
        assert_true(version_has_same_services(plain.draft.version, old.draft.version));
}

static void test_the_stored_form_keeps_it(void **state) {
        _cleanup_(drafted_deinit) Drafted drafted = {0};
        _cleanup_version_ Version *read = NULL, *older = NULL;
        json_auto_t *record = NULL;

        (void)state;
        assert_true(draft(MEMBER("a") "  b: {image: x, " GLOBAL "}\n", (AppKnown){0}, &drafted));
        record = version_write(drafted.draft.version);
        assert_int_equal(version_read(record, &read), 0);
        assert_true(version_service(read, "a")->is_apart && !version_service(read, "a")->is_global);
        assert_true(version_service(read, "b")->is_global && !version_service(read, "b")->has_old_placement);
        assert_int_equal(json_object_del(record, "notes"), 0);
        assert_int_equal(version_read(record, &older), 0);
        assert_true(version_service(older, "a")->has_old_placement);
}

static void test_roles_keep_their_order_and_stand_only_in_role_lines(void **state) {
        (void)state;
        expect("x-faering: {roles: {Write: 'http://:1/a?b=c', read: {check: 'tcp://:2', optional: true}}}", "",
               "Role=write http://:1/a?b=c\nRole=read tcp://:2 optional\n", " read");
        expect(ROLE, ROLE, "Role=db tcp://:1\n", " db");
}

static void test_a_role_that_could_not_work_is_refused(void **state) {
        (void)state;
        expect("x-faering: {roles: [db]}", "", "must be a mapping", NULL);
        expect("x-faering: {roles: {db: 8008}}", "", "must be a check", NULL);
        expect("x-faering: {roles: {db: \"tcp://:1\\noptional\"}}", "", "must be a check", NULL);
        expect("x-faering: {roles: {db: {check: 'tcp://:1', interval: 1s}}}", "", "must be a check", NULL);
        expect("x-faering: {roles: {'a b': 'tcp://:1'}}", "", "cannot be a name", NULL);
        expect("x-faering: {roles: {One: 'tcp://:1'}}", "", "already a name of all instances", NULL);
        expect("x-faering: {roles: {db: 'tcp://:1'}, once: true}", "", "it is a job", NULL);
        expect(ROLE, "hostname: DB", "also a name of the service two", NULL);
        expect(ROLE ", network_mode: host", "", "no network of its own", NULL);
        expect(ROLE, "external_links: [x]", "two has external_links", NULL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_nothing_ties_a_global_service),
                cmocka_unit_test(test_roles_keep_their_order_and_stand_only_in_role_lines),
                cmocka_unit_test(test_a_role_that_could_not_work_is_refused),
                cmocka_unit_test(test_what_would_tie_it_makes_it_one_instance),
                cmocka_unit_test(test_apart),
                cmocka_unit_test(test_only_instances_conflict),
                cmocka_unit_test(test_members_come_and_go_without_a_restart_of_the_others),
                cmocka_unit_test(test_an_old_placement_is_as_without_the_keys),
                cmocka_unit_test(test_the_stored_form_keeps_it),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
