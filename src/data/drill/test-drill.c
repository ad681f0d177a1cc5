/* The decisions of a drill: when it is due, what its containers get, and in which order they start. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/test-project.h"
#include "data/drill/drill.h"

static void test_a_drill_is_due_by_request_or_schedule_whatever_the_clocks_did(void **state) {
        json_auto_t *later = json_pack("{s:s}", "value", "{\"format\":2,\"volume\":\"rows\"}");

        (void)state;
        assert_true(drill_record_due(&(DrillRecord){.asked = 1, .answered = 1}, 100) == DRILL_NEVER);
        assert_int_equal(drill_record_due(&(DrillRecord){.asked = 2, .answered = 1, .asked_at = 900}, 100), 100);
        assert_int_equal(drill_record_due(&(DrillRecord){.every = 600, .ended_at = 50}, 100), 650);
        assert_int_equal(drill_record_due(&(DrillRecord){.every = 600, .ended_at = 9000}, 100), 100);
        assert_int_equal(drill_record_read(later, &(DrillRecord){0}), -ENOTSUP);
}

static void test_a_container_gets_nothing_of_the_real_service(void **state) {
        static const char *const cases[][3] = {
                {"ports: ['80:80'], labels: {traefik.enable: a}", "\"NetworkMode\":\"faering-drill\"", "HostPort"},
                {"networks: {default: {aliases: [sql]}}", "\"sql\"", "cluster:"},
                {"tty: true", "\"Hostname\":\"usual\"", "faering.application"},
                {"network_mode: none", "\"NetworkMode\":\"none\"", "Aliases"},
                {"network_mode: 'service:db'", "container:faering-drill.project.db.1", "usual"},
                {"volumes_from: ['db:ro']", "[\"faering-drill.project.db.1:ro\"]", "Binds"},
                {"volumes: [/srv/a:/a]", DRILL_DATA "/data/:srv:a\"", "\"/srv/a"},
                {"volumes: [/srv/a/b:/a]", "\"Subpath\":\"b\"", ":srv:a:b"},
                {"volumes: [./up:/a]", "\"Subpath\":\"project/up\"", "@folder"},
                {"volumes: ['./a.conf:/a:ro']", DRILL_FILES "/web/files/", "@bundle"},
                {"volumes: ['/usr:/usr:ro']", "\"Source\":\"/usr\"", "\"ReadOnly\":false"},
                {"volumes: [/srv/new:/a]", "the copy lacks /srv/new", "Mounts"},
                {"volumes: ['/srv/new:/a:ro'], x-faering: {data: /srv/new}", "the copy lacks /srv/new", "Mounts"},
        };
        json_auto_t *copied = json_pack("{s:i, s:i, s:i}", "/srv/a/b", 1, "/srv/a", 1, "project.folder", 1);

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("services: {db: {image: x}, web: {image: x, tmpfs: /image, %s}}",
                                                       cases[i][0]),
                                    *made = NULL;
                _cleanup_compose_project_ ComposeProject project = {0};
                _cleanup_app_draft_ AppDraft draft = {0};
                json_auto_t *body = NULL;
                Error error = ERROR_NONE;

                assert_int_equal(draft_bundle(slice_from(text), &project, &draft, NULL), 0);
                (void)drill_make_body(&(DrillMember){.service = version_service(draft.version, "web"), .number = 1},
                                      json_object_get(json_object_get(draft.work, "web"), "container"), "usual", copied,
                                      &body, &error);
                made = json_dumps(body, JSON_COMPACT);
                if (!strstr(made ?: error.text, cases[i][1]) || strstr(made ?: error.text, cases[i][2]))
                        fail_msg("%s gives %s", cases[i][0], made ?: error.text);
        }
}

static void expect_step(DrillGroup *group, DrillStep step, const char *service) {
        DrillMember *member = NULL;

        assert_int_equal(drill_next_step(group, 1, &member), step);
        assert_string_equal(member ? member->service->name : "", service);
}

static void test_members_start_in_order_and_again_only_in_better_company(void **state) {
        const Service db = {.name = "db", .unit = ""}, eager = {.name = "eager", .unit = "\nRestart=always"};
        const Service web = {
                .name = "web", .unit = "", .needs = &(Dependency){"db", NEED_HEALTHY, false}, .n_needs = 1};
        DrillMember members[] = {{.service = &db}, {.service = &web}, {.service = &eager}};
        DrillGroup group = {.members = members, .n_members = ARRAY_SIZE(members)};

        (void)state;
        expect_step(&group, DRILL_STEP_START, "db");
        expect_step(&group, DRILL_STEP_START, "eager");
        members[2].state = DRILL_FAILED;
        expect_step(&group, DRILL_STEP_WAIT, "db");
        members[0].state = DRILL_FAILED;
        expect_step(&group, DRILL_STEP_FAIL, "db");
        members[0].state = DRILL_WELL;
        expect_step(&group, DRILL_STEP_START, "web");
        members[1].state = DRILL_WELL;
        expect_step(&group, DRILL_STEP_START, "eager");
        members[2].state = DRILL_FAILED;
        expect_step(&group, DRILL_STEP_FAIL, "eager");
        members[2].state = DRILL_WELL;
        expect_step(&group, DRILL_STEP_PASS, "");
}

static void test_a_service_without_a_check_must_keep_running(void **state) {
        json_auto_t *running = json_pack("{s:b}", "Running", true);
        const DrillMember plain = {.service = &(Service){0}}, checked = {.service = &(Service){.health_msec = 1}};
        const Usec late = DRILL_STEADY_SEC * USEC_PER_SEC;

        (void)state;
        assert_int_equal(drill_judge(&plain, running, late - 1), DRILL_STARTING);
        assert_int_equal(drill_judge(&plain, running, late), DRILL_WELL);
        assert_int_equal(drill_judge(&plain, NULL, late), DRILL_FAILED);
        assert_int_equal(drill_judge(&checked, running, late), DRILL_STARTING);
}

static bool yields_to(const char *kind, const char *step, const char *to) {
        json_auto_t *all =
                json_pack("{s:[{s:[{s:s, s:s, s:s}]}]}", "volumes", "transfers", "kind", kind, "step", step, "to", to);

        return drill_must_yield(all, "m1");
}

static void test_a_drill_yields_to_data_that_arrives(void **state) {
        (void)state;
        assert_true(yields_to("recover", "finishing", "m1"));
        assert_false(yields_to("recover", "finishing", "m2"));
        assert_false(yields_to("recover", "setting-aside", "m1"));
        assert_false(yields_to("copy", "sending", "m1"));
}

static void test_a_drill_does_not_wait_for_a_broken_disk(void **state) {
        json_auto_t *all = json_pack("{s:[{s:[{s:s, s:s, s:s, s:b}]}]}", "volumes", "transfers", "kind", "move", "step",
                                     "dropping", "to", "m1", "waitsForDisk", true);

        (void)state;
        assert_false(drill_must_yield(all, "m1"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_drill_is_due_by_request_or_schedule_whatever_the_clocks_did),
                cmocka_unit_test(test_a_container_gets_nothing_of_the_real_service),
                cmocka_unit_test(test_members_start_in_order_and_again_only_in_better_company),
                cmocka_unit_test(test_a_service_without_a_check_must_keep_running),
                cmocka_unit_test(test_a_drill_yields_to_data_that_arrives),
                cmocka_unit_test(test_a_drill_does_not_wait_for_a_broken_disk),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
