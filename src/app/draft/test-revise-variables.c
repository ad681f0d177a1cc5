/* A service that gets other variables from a recording is the one that a deploy would make. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/revise-variables.h"
#include "app/draft/test-project.h"
#include "base/text.h"

static const char project_text[] = "services:\n"
                                   "  web:\n"
                                   "    image: shop:${TAG:-1}\n"
                                   "    command: serve --password ${PASSWORD} ${FLAGS:-}\n"
                                   "    env_file: [.env, more.env]\n"
                                   "    environment: {LEVEL: '${LEVEL}'}\n"
                                   "    labels: {owner: '${OWNER:-nobody}'}\n"
                                   "    healthcheck: {test: 'ping ${PASSWORD}', retries: '${RETRIES:-3}'}\n"
                                   "    volumes: ['./app.conf:/app.conf:ro', 'rows:/rows']\n"
                                   "volumes:\n"
                                   "  rows: {name: '${VOLUME:-rows}'}\n"
                                   "\n== .env\nPASSWORD=file\n"
                                   "\n== more.env\nURL=db://${PASSWORD}@db\n";

static int read_and_note(void *recording, const char *path, Buffer *content) {
        Slice text = slice_from(project_text);
        const int r = read_bundle(&text, path, content);

        assert_int_equal(recording_note_file(recording, path, r, buffer_text(content)), 0);
        return r;
}

static int look_and_note(void *recording, const char *path, AppSource *ret, Error *error) {
        assert_int_equal(look_by_name(NULL, path, ret, error), 0);
        return recording_note_look(recording, path, ret);
}

/* What a deploy with these stored variables reads. */
static json_t *record(json_t *stored, Replay *real) {
        static char level[] = "LEVEL=shell", unused[] = "LEVELS=hunter2";
        char *const environment[] = {level, unused, NULL};
        const ComposeRequest request = {.directory = "/project", .environment = environment, .stored = stored};
        json_auto_t *recording = json_object();
        const ComposeDisk disk = {read_and_note, recording};
        _cleanup_free_ char *text = NULL;

        assert_int_equal(compose_load(&request, &disk, &real->project, NULL), 0);
        assert_int_equal(recording_note_request(recording, &request, NULL), 0);
        assert_int_equal(app_draft(&(AppInput){.project = &real->project, .disk = &disk, .look = look_and_note},
                                   &real->draft, NULL),
                         0);
        text = json_dumps(recording, 0);
        assert_null(strstr(text, "hunter2"));
        return json_loads(text, 0, NULL);
}

static json_t *container_of_web(const Replay *replay) {
        return json_object_get(json_object_get(replay->draft.work, "web"), "container");
}

/* Returns the revised container.json, and appends the keys that are left. */
static json_t *revise(const char *stored_text, bool is_of_key, Buffer *left) {
        _cleanup_(replay_deinit) Replay real = {0}, deployed = {0}, wanted = {0};
        json_auto_t *stored = json_loads(stored_text, 0, NULL), *recording = record(NULL, &real), *files = json_array();
        const VariablesChange change = {&deployed, &wanted, is_of_key};
        _cleanup_string_list_ StringList keys = {0};

        assert_int_equal(recording_replay(recording, recording_stored(recording), &deployed, NULL), 0);
        assert_int_equal(recording_replay(recording, stored, &wanted, NULL), 0);
        assert_true(json_equal(container_of_web(&real), container_of_web(&deployed)));
        assert_int_equal(app_revise_variables(change, real.draft.version, version_service(real.draft.version, "web"),
                                              container_of_web(&real), files),
                         0);
        assert_int_equal(app_list_unrevised(change, "web", &keys), 0);
        assert_int_equal(app_list_unrevised_at_top(change, &keys), 0);
        string_list_sort(&keys);
        for (size_t i = 0; i < keys.length; i++)
                text_list(left, keys.items[i]);
        return json_incref(container_of_web(&real));
}

static void test_the_result_is_that_of_a_deploy(void **state) {
        static const char stored_text[] =
                "{\"PASSWORD\": \"new\", \"FLAGS\": \"--fast 'a b'\", \"OWNER\": \"me\", \"ADDED\": \"$x\"}";
        json_auto_t *stored = json_loads(stored_text, 0, NULL), *recording = NULL, *revised = NULL;
        _cleanup_(replay_deinit) Replay real = {0};
        _cleanup_buffer_ Buffer left = BUFFER_INIT;

        (void)state;
        revised = revise(stored_text, false, &left);
        recording = record(stored, &real);
        assert_true(json_equal(revised, container_of_web(&real)));
        assert_true(json_has_text(json_object_get(json_object_get(revised, "create"), "Env"), "URL=db://new@db"));
        assert_string_equal(text_of(&left), "");
}

static void test_a_changed_variable_counts_more_than_the_shell_did(void **state) {
        _cleanup_buffer_ Buffer left = BUFFER_INIT;
        json_auto_t *other = revise("{\"ADDED\": \"x\"}", false, &left),
                    *own = revise("{\"LEVEL\": \"stored\"}", false, &left);

        (void)state;
        assert_true(json_has_text(json_object_get(json_object_get(other, "create"), "Env"), "LEVEL=shell"));
        assert_true(json_has_text(json_object_get(json_object_get(own, "create"), "Env"), "LEVEL=stored"));
}

static void test_what_needs_a_deploy_is_named_and_stays(void **state) {
        _cleanup_buffer_ Buffer left = BUFFER_INIT;
        json_auto_t *revised =
                revise("{\"TAG\": \"2\", \"RETRIES\": \"9\", \"VOLUME\": \"other\", \"OWNER\": \"me\"}", true, &left);
        const json_t *body = json_object_get(revised, "create");

        (void)state;
        assert_string_equal(text_of(&left), "healthcheck, image, labels, volumes");
        assert_string_equal(json_text(body, "Image"), "shop:1");
        assert_string_equal(json_text(json_object_get(body, "Labels"), "owner"), "nobody");
        assert_int_equal(json_int(json_object_get(body, "Healthcheck"), "Retries"), 3);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_result_is_that_of_a_deploy),
                cmocka_unit_test(test_a_changed_variable_counts_more_than_the_shell_did),
                cmocka_unit_test(test_what_needs_a_deploy_is_named_and_stays),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
