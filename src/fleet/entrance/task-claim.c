/* Runs the user's script that claims an address at the provider. */
#include <errno.h>
#include <signal.h>

#include "base/json.h"
#include "base/log.h"
#include "fleet/entrance/task.h"
#include "os/run-program.h"

/* The script runs from memory, since /run may forbid programs. timeout passes a signal on to all that it has started. */
#define COMMAND "exec timeout --verbose --kill-after 2 30 /dev/fd/3 \"$0\" 3<&0 </dev/null"

int entrance_task_claim(const json_t *input, Error *error) {
        static const char *const environment[] = {SCRIPT_PATH_VARIABLE, SCRIPT_HOME_VARIABLE, "LC_ALL=C", NULL};
        const char *address = json_text(input, "address");
        const int r = run_program_with(
                &(RunProgram){.path = "/bin/sh",
                              .argv = (const char *const[]){"the script", "-c", COMMAND, address, NULL},
                              .environment = environment,
                              .input = slice_from(json_text(input, "script")),
                              .out = -1,
                              .seconds = RUN_PROGRAM_SECONDS,
                              .stop_signal = SIGTERM},
                NULL, error);

        if (r >= 0)
                return 0;
        log_warning("cannot claim %s: %s", address, error->text);
        /* Reports are not sealed, and what the script has said may contain a token. */
        error->text[strcspn(error->text, ":")] = '\0';
        return r;
}
