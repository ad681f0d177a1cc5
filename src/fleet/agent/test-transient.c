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
                TransientKind kind;
        } cases[] = {
                {MISSING OURS "stopped\n", 125, {0}, TRANSIENT_PULL},
                {MISSING "docker: " REFUSED "See 'docker run --help'.\n", 125, {0}, TRANSIENT_PULL},
                {OURS, NEVER_RAN, {.pulls = true}, TRANSIENT_PULL},
                {OURS, 1, {.pulls = true}, TRANSIENT_PULL},
                {REFUSED, NEVER_RAN, {.pulls = true}, TRANSIENT_PULL},
                {"1: Pulling from a\nabc: Downloading\nunexpected EOF\n", NEVER_RAN, {.pulls = true}, TRANSIENT_PULL},
                {"1: Pulling from a\n", TIMED_OUT, {.pulls = true}, TRANSIENT_PULL},
                {OURS MISSING OURS, 125, {.pulls = true, .ignores_pull = true}, TRANSIENT_PULL},
                {"docker: " NO_ENGINE, 125, {0}, TRANSIENT_ENGINE},
                {"Using default tag: latest\n" NO_ENGINE, NEVER_RAN, {.pulls = true}, TRANSIENT_ENGINE},
                {WAITS, TIMED_OUT, {0}, TRANSIENT_ENGINE},
                {"1: Pulling from job\npanic\n", 2, {0}, TRANSIENT_NONE},
                {"1: Pulling from job\nhush\n", 125, {0}, TRANSIENT_PULL},
                {"", 1, {0}, TRANSIENT_NONE},
                {"", 125, {0}, TRANSIENT_NONE},
                {WAITS, 1, {0}, TRANSIENT_NONE},
                {MISSING PULLED, 1, {0}, TRANSIENT_NONE},
                {MISSING PULLED CONFLICT, 125, {0}, TRANSIENT_NONE},
                {"Error response from daemon: No such container: a\n", NEVER_RAN, {.pulls = true}, TRANSIENT_NONE},
                {OURS, 1, {.pulls = true, .ignores_pull = true}, TRANSIENT_NONE},
                {OURS CONFLICT, 125, {.pulls = true, .ignores_pull = true}, TRANSIENT_NONE},
                {NO_ENGINE "cannot open the database\n", 1, {0}, TRANSIENT_NONE},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                SupervisorState end = {.exit_code = cases[i].status < 0 ? 0 : CLD_EXITED,
                                       .exit_status = cases[i].status};
                Slice rest = slice_from(cases[i].output), line;
                Transient transient = {0};

                supervisor_set_word(end.result, sizeof(end.result),
                                    cases[i].status == TIMED_OUT ? "timeout" : "exit-code");
                while (slice_split(&rest, '\n', &line))
                        transient_read(&transient, &cases[i].use, line);
                if (transient_judge(&transient, &cases[i].use, &end) != cases[i].kind)
                        fail_msg("case %zu: %s", i, cases[i].output);
                assert_null(strstr(transient.detail, "hush"));
                if (i < 5)
                        assert_string_equal(transient.detail, "manifest unknown");
        }
}

static void test_delay_doubles_up_to_a_minute(void **state) {
        (void)state;
        assert_int_equal(transient_delay(1), 2 * USEC_PER_SEC);
        assert_int_equal(transient_delay(5), 32 * USEC_PER_SEC);
        assert_int_equal(transient_delay(6), 60 * USEC_PER_SEC);
        assert_int_equal(transient_delay(100000), 60 * USEC_PER_SEC);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_failures_of_the_pull_or_the_engine_count),
                cmocka_unit_test(test_delay_doubles_up_to_a_minute),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
