/* Which failures are tried again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "fleet/agent/transient.h"

#define MISSING "Unable to find image 'a:latest' locally\n"
#define REFUSED "Error response from daemon: manifest unknown\n"
#define OURS "docker: " REFUSED "docker: the image could not be pulled\n"
#define PULLED "latest: Pulling from a\nStatus: Downloaded newer image for a:latest\n"
#define CONFLICT "docker: Error response from daemon: Conflict. The container name \"/a\" is already in use\n"
#define NO_ENGINE "Cannot connect to the Docker daemon at unix:///run/docker.sock. Is the docker daemon running?\n"
#define WAITS "docker: the engine is not running; waiting for it\n"

enum { NEVER_RAN = -1, TIMED_OUT = -2 };

static void test_only_failures_of_the_pull_or_the_engine_count(void **state) {
        static const struct {
                const char *output;
                int status;
                ContainerUse use;
                SetbackKind kind;
        } cases[] = {
                {MISSING OURS "stopped\n", 125, {0}, SETBACK_PULL},
                {MISSING "docker: " REFUSED "See 'docker run --help'.\n", 125, {0}, SETBACK_PULL},
                {OURS, NEVER_RAN, {.pulls = true}, SETBACK_PULL},
                {OURS, 1, {.pulls = true}, SETBACK_PULL},
                {REFUSED, NEVER_RAN, {.pulls = true}, SETBACK_PULL},
                {"1: Pulling from a\nabc: Downloading\nunexpected EOF\n", NEVER_RAN, {.pulls = true}, SETBACK_PULL},
                {"1: Pulling from a\n", TIMED_OUT, {.pulls = true}, SETBACK_PULL},
                {OURS MISSING OURS, 125, {.pulls = true, .ignores_pull = true}, SETBACK_PULL},
                {"docker: " NO_ENGINE, 125, {0}, SETBACK_ENGINE},
                {"Using default tag: latest\n" NO_ENGINE, NEVER_RAN, {.pulls = true}, SETBACK_ENGINE},
                {WAITS, TIMED_OUT, {0}, SETBACK_ENGINE},
                {"1: Pulling from job\npanic\n", 2, {0}, SETBACK_NONE},
                {"1: Pulling from job\nhush\n", 125, {0}, SETBACK_PULL},
                {"", 1, {0}, SETBACK_NONE},
                {"", 125, {0}, SETBACK_NONE},
                {WAITS, 1, {0}, SETBACK_NONE},
                {MISSING PULLED, 1, {0}, SETBACK_NONE},
                {MISSING PULLED CONFLICT, 125, {0}, SETBACK_NONE},
                {"Error response from daemon: No such container: a\n", NEVER_RAN, {.pulls = true}, SETBACK_NONE},
                {OURS, 1, {.pulls = true, .ignores_pull = true}, SETBACK_NONE},
                {OURS CONFLICT, 125, {.pulls = true, .ignores_pull = true}, SETBACK_NONE},
                {NO_ENGINE "cannot open the database\n", 1, {0}, SETBACK_NONE},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                SupervisorState end = {.exit_code = cases[i].status < 0 ? 0 : CLD_EXITED,
                                       .exit_status = cases[i].status};
                Slice rest = slice_from(cases[i].output), line;
                Setback setback = {0};

                supervisor_set_word(end.result, sizeof(end.result),
                                    cases[i].status == TIMED_OUT ? "timeout" : "exit-code");
                while (slice_split(&rest, '\n', &line))
                        setback_read(&setback, &cases[i].use, line);
                if (setback_judge(&setback, &cases[i].use, &end) != cases[i].kind)
                        fail_msg("case %zu: %s", i, cases[i].output);
                assert_null(strstr(setback.detail, "hush"));
                if (i < 5)
                        assert_string_equal(setback.detail, "manifest unknown");
        }
}

static void test_delay_doubles_up_to_a_minute(void **state) {
        (void)state;
        assert_int_equal(setback_delay(1), 2 * USEC_PER_SEC);
        assert_int_equal(setback_delay(5), 32 * USEC_PER_SEC);
        assert_int_equal(setback_delay(6), 60 * USEC_PER_SEC);
        assert_int_equal(setback_delay(100000), 60 * USEC_PER_SEC);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_failures_of_the_pull_or_the_engine_count),
                cmocka_unit_test(test_delay_doubles_up_to_a_minute),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
