/* Versions that are made from the current one: by "deploy --only", and by "app update". */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/partial.h"
#include "app/draft/revise.h"
#include "app/draft/test-project.h"

typedef struct Drafted {
        ComposeProject project;
        AppDraft draft;
} Drafted;

static void drafted_deinit(Drafted *drafted) {
        app_draft_deinit(&drafted->draft);
        compose_project_deinit(&drafted->project);
}

static void draft_text(const char *services, Drafted *ret) {
        _cleanup_free_ char *text = str_printf("volumes: {rows: }\nservices:\n%s", services);
        Error error = ERROR_NONE;

        if (draft_bundle(slice_from(text), &ret->project, &ret->draft, &error) != 0)
                fail_msg("%s", error.text);
}

/* Deploys only "web" of the second file. `refusal` NULL: that works, and all others stay. */
static void expect(const char *before, const char *after, const char *refusal) {
        _cleanup_(drafted_deinit) Drafted old = {0}, new = {0};
        _cleanup_(application_deinit) Application app = {.name = "project"};
        _cleanup_string_list_ StringList only = {0};
        Error error = ERROR_NONE;
        int r;

        draft_text(before, &old);
        draft_text(after, &new);
        app.current = version_ref(old.draft.version);
        assert_int_equal(string_list_add(&only, "web"), 0);
        r = app_draft_narrow(&new.draft, &app, &only, &error);
        if (r == 0) {
                assert_int_equal(app_draft_finish(&new.draft, version_service(new.draft.version, "web"), "b@new",
                                                  &(AppEarlier){.version = app.current, .number = 2}),
                                 0);
                r = app_check_others_stay(&app, new.draft.version, &only, &error);
        }
        if (refusal ? r != -EINVAL || !strstr(error.text, refusal) : r != 0)
                fail_msg("%s should give %s, and gives \"%s\"", after, refusal ?: "a version", error.text);
        version_foreach (refusal ? NULL : new.draft.version, service)
                assert_int_equal(service_equals(service, version_service(app.current, service->name)),
                                 !str_equals(service->name, "web"));
}

#define WEB(keys) "  web: {image: x, " keys "}\n"
#define DB(keys) "  db: {image: x, " keys "}\n"
#define AFTER_JOB "depends_on: {db: {condition: service_completed_successfully}}"

static void test_only_keeps_the_others(void **state) {
        (void)state;
        expect(WEB("") DB(""), WEB("depends_on: [db]") DB("ports: ['80:80']") "  new: {image: x}\n", NULL);
        expect(WEB("") DB("depends_on: [web]"), WEB(""), NULL);
        expect(DB("volumes: [rows:/a]"), WEB("volumes: [rows:/a]") DB("volumes: [rows:/a]"), NULL);
        expect(WEB("volumes: [rows:/a]") DB("volumes: [rows:/a]"), WEB("") DB("volumes: [rows:/a]"), NULL);
}

static void test_only_refuses_what_needs_both_sides(void **state) {
        (void)state;
        expect(WEB(""), WEB("depends_on: [db]") DB(""), "not deployed");
        expect(WEB("") DB(""), WEB(AFTER_JOB) DB(""), "whether that is a job");
        expect(WEB("") DB("depends_on: [web]"), WEB("x-faering: {once: true}") DB(""), "whether that is a job");
        expect(WEB("") DB("depends_on: [web]"), WEB("depends_on: [db]") DB(""), "wait for each other");
        expect(WEB("") DB(""), WEB("mac_address: '02:00:00:00:00:01'") DB(""), "bridges");
        expect(WEB("") DB(""), WEB("network_mode: 'service:db'") DB(""), "share a machine");
        expect(WEB("") DB("volumes_from: [web]"), WEB("") DB(""), "share a machine");
        expect(WEB("") DB("ipc: 'service:web'"), WEB("") DB("ipc: 'service:web'"), "add \"--only db\"");
        expect(WEB("") DB("x-faering: {publish: 80=a.test}"), WEB("x-faering: {publish: 80=a.test}") DB(""), "a.test");
        expect(WEB("") DB("") "networks: {default: {driver_opts: {a: b}}}",
               WEB("") DB("") "networks: {default: {driver_opts: {a: b}, internal: true}}",
               "the network project_default changes");
}

static void test_only_does_not_take_back_an_unfinished_change_of_another(void **state) {
        _cleanup_(drafted_deinit) Drafted old = {0}, half = {0};
        _cleanup_(application_deinit) Application app = {.name = "project"};
        _cleanup_string_list_ StringList only = {0};
        Error error = ERROR_NONE;

        (void)state;
        draft_text(WEB("") DB(""), &old);
        draft_text(WEB("") DB("ports: ['80:80']"), &half);
        app.current = version_ref(old.draft.version);
        app.pending = version_ref(half.draft.version);
        assert_int_equal(string_list_add(&only, "web"), 0);
        assert_int_equal(app_check_others_stay(&app, app.current, &only, &error), -EINVAL);
        assert_int_equal(string_list_add(&only, "db"), 0);
        assert_int_equal(app_check_others_stay(&app, app.current, &only, &error), 0);
        app.head.change.verb = CHANGE_REMOVE;
        assert_int_equal(app_check_others_stay(&app, app.current, &only, &error), -EINVAL);
}

#define FOLLOWS_DB "depends_on: {db: {condition: service_started, restart: true}}"

static void test_a_revision_has_the_units_of_a_deploy(void **state) {
        static const char services[] =
                DB("") WEB(FOLLOWS_DB) "  job: {image: x, x-faering: {once: true}, " FOLLOWS_DB "}\n"
                                       "  done: {image: x, x-faering: {once: true}}\n"
                                       "  daily: {image: x, x-faering: {schedule: daily}, " FOLLOWS_DB "}\n";
        _cleanup_(drafted_deinit) Drafted old = {0}, new = {0};
        _cleanup_version_ Version *revision = NULL;

        (void)state;
        draft_text(services, &old);
        draft_text(services, &new);
        version_foreach (new.draft.version, service)
                assert_int_equal(app_draft_finish(&new.draft, service,
                                                  str_equals(service->name, "db") ? "b@new" : "b@v",
                                                  &(AppEarlier){.version = old.draft.version, .number = 2}),
                                 0);
        revision = app_revision_new(old.draft.version);
        version_service(revision, "db")->bundle = "b@new";
        assert_int_equal(
                app_revise_units(revision, old.draft.version, &(AppEarlier){.version = old.draft.version, .number = 2}),
                0);
        assert_true(version_has_same_services(revision, new.draft.version));
        version_foreach (revision, service)
                assert_int_equal(service_equals(service, version_service(old.draft.version, service->name)),
                                 str_equals(service->name, "done"));
}

static void test_an_image_that_changes_the_unit_needs_the_file(void **state) {
        static const char *const cases[][2] = {
                {"{\"use\": \"y\", \"volumes\": [\"/image/\"]}", ""},
                {"{\"use\": \"y\", \"volumes\": [\"/other\"]}", "the new image of web has other VOLUME lines"},
                {"{\"use\": \"y\", \"volumes\": [\"/image/\"], \"health\": {\"Test\": [\"CMD\"]}}",
                 "the new image of web has got a health check"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_(drafted_deinit) Drafted old = {0};
                json_auto_t *image = json_loads(cases[i][0], 0, NULL);
                Error error = ERROR_NONE;

                draft_text(WEB(""), &old);
                assert_int_equal(app_revise_image(version_service(old.draft.version, "web"),
                                                  json_object_get(json_object_get(old.draft.work, "web"), "container"),
                                                  image, &error),
                                 *cases[i][1] ? -EINVAL : 0);
                assert_string_equal(error.text, cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_keeps_the_others),
                cmocka_unit_test(test_only_refuses_what_needs_both_sides),
                cmocka_unit_test(test_only_does_not_take_back_an_unfinished_change_of_another),
                cmocka_unit_test(test_a_revision_has_the_units_of_a_deploy),
                cmocka_unit_test(test_an_image_that_changes_the_unit_needs_the_file),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
