/* Reads the output of a failed attempt. docs/decisions/fleet-healing.md says why the log is the witness. */
#include "fleet/agent/transient.h"

#include <stdio.h>
#include <sys/wait.h>

#include "base/unit-clients.h"

#define DAEMON_ERROR "Error response from daemon: "

enum { DELAY_SEC_FIRST = 2, DELAY_SEC_MAX = 60, DOUBLINGS_MAX = 16 };

static bool begins(Slice line, const char *text) {
        return line.length >= strlen(text) && memcmp(line.data, text, strlen(text)) == 0;
}

static bool has(Slice line, const char *text) {
        return line.length > 0 && memmem(line.data, line.length, text, strlen(text));
}

static Slice without(Slice line, const char *prefix) {
        return begins(line, prefix) ? (Slice){line.data + strlen(prefix), line.length - strlen(prefix)} : line;
}

/* Hints for people, and the answers to a "docker rm" or "docker stop" that had nothing to do. */
static bool is_noise(Slice line) {
        return line.length == 0 || begins(line, "See 'docker ") || begins(line, "Run 'docker ") ||
               has(line, "No such container") || (begins(line, DAEMON_ERROR) && has(line, " is not running"));
}

static bool says_no_engine(Slice line) {
        return begins(line, "Cannot connect to the Docker daemon") || begins(line, "Cannot connect to the engine") ||
               begins(line, "failed to connect to the docker API") || begins(line, "error during connect");
}

static void keep_detail(Transient *transient, Slice line) {
        line = without(line, DAEMON_ERROR);
        line.length -= line.length > 0 && line.data[line.length - 1] == '.';
        (void)snprintf(transient->detail, sizeof(transient->detail), "%.*s",
                       (int)min_of(line.length, sizeof(transient->detail)), line.data);
}

void transient_read(Transient *transient, const ContainerUse *use, Slice line) {
        Slice whole = slice_trim(line);
        bool by_client;

        line = without(without(whole, "docker: "), "faering containers: ");
        if (is_noise(line))
                return;
        by_client = line.length < whole.length || begins(line, DAEMON_ERROR);
        transient->waiting = begins(line, UNIT_CLIENT_WAITS);
        if (transient->waiting)
                return;
        if (by_client && begins(line, UNIT_CLIENT_NO_MEMORY)) {
                *transient = (Transient){.lacked_memory = true};
        } else if (says_no_engine(line)) {
                *transient = (Transient){.kind = TRANSIENT_ENGINE};
        } else if (begins(line, UNIT_CLIENT_PULL_FAILED)) { /* the line before had the reason */
                transient->kind = TRANSIENT_PULL;
                transient->pulling = transient->followed = false;
        } else if (begins(line, "Unable to find image '") || begins(line, "Using default tag: ") ||
                   has(line, ": Pulling from ")) {
                *transient = (Transient){.kind = TRANSIENT_PULL, .pulling = true};
        } else if (begins(line, "Status: Downloaded newer image") || begins(line, "Status: Image is up to date")) {
                *transient = (Transient){0};
        } else if (transient->pulling) { /* progress, until the last line says what went wrong */
                if (by_client ||
                    use->pulls) /* other lines may be the program's own, and the detail goes to the store */
                        keep_detail(transient, line);
                transient->pulling = !by_client;
        } else if (by_client) {
                /* Docker's "pull" of a tag prints nothing before its error. Other errors are about containers. */
                bool of_pull = use->pulls && begins(whole, DAEMON_ERROR) && !has(line, " container ");

                *transient = (Transient){.kind = of_pull ? TRANSIENT_PULL : TRANSIENT_NONE};
                keep_detail(transient, line);
        } else {
                transient->followed = true;
        }
}

bool docker_run_has_failed(const SupervisorState *state) {
        return state->exit_code == CLD_EXITED && state->exit_status == DOCKER_RUN_FAILED;
}

TransientKind transient_judge(const Transient *transient, const ContainerUse *use, const SupervisorState *end) {
        if (transient->waiting && str_equals(end->result, "timeout"))
                return TRANSIENT_ENGINE;
        if (docker_run_has_failed(end))
                return transient->kind;
        if (transient->kind == TRANSIENT_PULL && use->ignores_pull)
                return TRANSIENT_NONE;
        if (end->exit_code == 0) /* the main program never ran */
                return transient->kind;
        if (transient->pulling && !use->pulls) /* the program itself pulls images, as a runner of jobs does */
                return TRANSIENT_NONE;
        return transient->followed ? TRANSIENT_NONE : transient->kind;
}

Usec transient_delay(unsigned attempts) {
        unsigned doublings = min_of(attempts - 1, (unsigned)DOUBLINGS_MAX);

        return min_of((Usec)DELAY_SEC_FIRST << doublings, (Usec)DELAY_SEC_MAX) * USEC_PER_SEC;
}
