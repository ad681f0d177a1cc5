/* Which builds of shipped files need not be repeated, and how a recording gets another edition. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/draft/recording.h"
#include "app/draft/shipped.h"
#include "base/json.h"

static Edition *make(const char *compose) {
        Edition *edition = edition_new("db", 1);

        assert_int_equal(edition_add(edition, "Dockerfile", EDITION_FILE, slice_from("FROM debian:13\nRUN web"), NULL),
                         0);
        assert_int_equal(edition_add(edition, "compose.yaml", EDITION_FILE, slice_from(compose), NULL), 0);
        return edition;
}

/* `services` are the user's own, beside the include. */
static int replay_with(const Edition *edition, const char *services, Replay *replay, Error *error) {
        _cleanup_free_ char *text = str_printf("include: [faering:db]\nservices: {%s}", services);
        json_auto_t *recording = json_object();

        assert_int_equal(recording_note_file(recording, "/shop/compose.yaml", 0, slice_from(text)), 0);
        assert_int_equal(recording_note_request(recording, &(ComposeRequest){.directory = "/shop"}, NULL), 0);
        assert_int_equal(recording_set_edition(recording, edition), 0);
        return recording_replay(recording, NULL, replay, error);
}

/* The digest of the build of "db", which the caller frees, or NULL if that is not closed. */
static char *digest_of(const char *services) {
        _cleanup_edition_ Edition *edition = make("services: {db: {build: .}}");
        _cleanup_(replay_deinit) Replay replay = {0};
        char digest[APP_DIGEST_TEXT];
        Error error = ERROR_NONE;
        const json_t *wanted;

        if (replay_with(edition, services, &replay, &error) < 0)
                fail_msg("%s", error.text);
        wanted = json_object_get(json_object_get(replay.draft.work, "db"), "image");
        if (!shipped_build_is_closed(edition, wanted, replay.draft.work))
                return NULL;
        assert_int_equal(shipped_digest_build(edition, wanted, digest), 0);
        return strdup(digest);
}

static void test_only_arguments_make_another_build(void **state) {
        _cleanup_free_ char *plain = digest_of(""),
                            *beside = digest_of("web: {build: ., image: web, pull_policy: build}");
        _cleanup_free_ char *one = digest_of("db: {build: {args: [A=1, B=2]}}");
        _cleanup_free_ char *turned = digest_of("db: {build: {args: [B=2, A=1]}, mem_limit: 1g}");

        (void)state;
        assert_string_equal(plain, beside);
        assert_string_equal(one, turned);
        assert_string_not_equal(plain, one);
}

static void test_a_build_that_reaches_further_is_repeated(void **state) {
        static const char *const cases[] = {
                "db: {build: {context: .}}",
                "db: {build: {dockerfile: /shop/Dockerfile}}",
                "db: {build: {dockerfile_inline: FROM own}}",
                "db: {build: {pull: true}}",
                "db: {build: {no_cache: true}}",
                "db: {build: {tags: [mine]}}",
                "db: {image: mine}",
                "base: {build: ., image: 'docker.io/library/debian:13'}",
                "base: {build: {context: ., tags: ['debian:13']}}",
                "base: {build: ., image: mine}, db: {build: {args: [BASE=mine]}}",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *digest = digest_of(cases[i]);

                if (digest)
                        fail_msg("%s", cases[i]);
        }
}

static void test_shipped_files_hold_no_data(void **state) {
        _cleanup_edition_ Edition *edition = make("services: {db: {image: i, volumes: ['./data:/data']}}");
        _cleanup_(replay_deinit) Replay replay = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(replay_with(edition, "", &replay, &error), -EINVAL);
        assert_non_null(strstr(error.text, " faering:db/data is a part of a shipped project"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_arguments_make_another_build),
                cmocka_unit_test(test_a_build_that_reaches_further_is_repeated),
                cmocka_unit_test(test_shipped_files_hold_no_data),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
