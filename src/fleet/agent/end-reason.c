/* The supervisor knows a result and an exit status. Only a container's client knows more, and writes it to the log. */
#include "fleet/agent/end-reason.h"

#include <signal.h>
#include <sys/wait.h>

#include "fleet/unit/state.h"

enum { EXIT_CANNOT_EXECUTE = 203, EXIT_KILLED = 128 + SIGKILL, DOCKER_RUN_NOT_FOUND = 127 };

static char *describe_exit(int status, const Transient *log) {
        if (log && log->lacked_memory && status == EXIT_KILLED)
                return strdup(ENDED_FOR_MEMORY);
        if (log && log->lacked_memory)
                return str_printf("its program exited with status %d, after one of its processes was killed for lack "
                                  "of memory",
                                  status);
        if (status == EXIT_CANNOT_EXECUTE)
                return strdup("its program is missing or cannot be executed (status 203)");
        if (log && *log->detail && !log->followed && status >= DOCKER_RUN_FAILED && status <= DOCKER_RUN_NOT_FOUND)
                return str_printf("its program exited with status %d: %s", status, log->detail);
        return str_printf("its program exited with status %d", status);
}

char *end_reason_describe(const SupervisorState *state, const Transient *log) {
        const bool is_clean = str_equals(state->result, "success");

        if (str_equals(state->result, "resources") && *state->text) /* the embedded supervisor says which */
                return strdup(state->text);
        if (str_equals(state->result, "oom-kill"))
                return strdup(ENDED_FOR_MEMORY);
        if (!str_equals(state->result, "exit-code") && !str_equals(state->result, "signal") && !is_clean)
                return str_printf("it ended with the result \"%s\"", state->result);
        if (state->exit_code == 0)
                return strdup("a command before its main program failed");
        if (state->exit_code != CLD_EXITED)
                return str_printf("its program was killed by signal %d", state->exit_status);
        if (state->exit_status == 0)
                return strdup(is_clean ? ENDED_CLEANLY : "a command after its main program failed");
        return describe_exit(state->exit_status, log);
}
