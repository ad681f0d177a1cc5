/* The words for the end of a run, from its state and the last lines of its log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "base/unit-clients.h"
#include "fleet/agent/end-reason.h"

static void expect(int status, const char *log, const char *wanted) {
        const SupervisorState end = {.result = "exit-code", .exit_code = CLD_EXITED, .exit_status = status};
        _cleanup_free_ char *reason = NULL;
        Slice rest = slice_from(log), line;
        Transient transient = {0};

        while (slice_split(&rest, '\n', &line))
                transient_read(&transient, &(ContainerUse){.any = true}, line);
        reason = end_reason_describe(&end, &transient);
        assert_string_equal(reason, wanted);
}

static void test_a_kill_for_lack_of_memory_is_called_that(void **state) {
        _cleanup_free_ char *of_systemd = end_reason_describe(&(SupervisorState){.result = "oom-kill"}, NULL);

        (void)state;
        assert_string_equal(of_systemd, "it was killed for lack of memory");
        expect(137, "working\nfaering containers: " UNIT_CLIENT_NO_MEMORY, "it was killed for lack of memory");
        expect(137, "docker: " UNIT_CLIENT_NO_MEMORY "\nshop.db.1", "it was killed for lack of memory");
        expect(1, "docker: " UNIT_CLIENT_NO_MEMORY,
               "its program exited with status 1, after one of its processes was killed for lack of memory");
        expect(137, "working", "its program exited with status 137");
}

static void test_the_engines_reason_is_kept_but_never_the_programs_output(void **state) {
        (void)state;
        expect(125, "faering containers: Error response from daemon: port is already allocated.",
               "its program exited with status 125: port is already allocated");
        expect(127, "password=secret", "its program exited with status 127");
        expect(127, "docker: an old complaint\npassword=secret", "its program exited with status 127");
        expect(1, "docker: a complaint", "its program exited with status 1");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_kill_for_lack_of_memory_is_called_that),
                cmocka_unit_test(test_the_engines_reason_is_kept_but_never_the_programs_output),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
