/*
 * Reloads sshd. systemd only sends it a signal. sshd then closes its ports and executes itself anew, so a client that
 * comes at once is refused, or meets the old settings.
 */
#include "cluster/sshd.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <unistd.h>

#include "os/listeners.h"
#include "os/run-program.h"

#define RELOAD_MAX (30 * USEC_PER_SEC)
#define LOOK_EVERY (10 * USEC_PER_MSEC)

/* Debian has the first pair, and other systems the second. */
static const struct {
        const char *service, *socket;
} units[] = {{"ssh.service", "ssh.socket"}, {"sshd.service", "sshd.socket"}};

static int systemctl(const char *verb, const char *unit, Error *error) {
        return run_program((const char *const[]){"systemctl", verb, unit, NULL}, slice_from(""), error);
}

static bool is_active(const char *unit) {
        return systemctl("is-active", unit, NULL) >= 0;
}

bool sshd_runs(void) {
        for (size_t i = 0; i < ARRAY_SIZE(units); i++)
                if (is_active(units[i].service) || is_active(units[i].socket))
                        return true;
        return false;
}

/* 0: it is not known. */
static pid_t find_main_process(const char *service) {
        const char *const argv[] = {"systemctl", "show", "--property=MainPID", "--value", service, NULL};
        _cleanup_buffer_ Buffer said = BUFFER_INIT;
        uint64_t pid;

        if (run_program_output(argv, slice_from(""), RUN_PROGRAM_OUTPUT_MAX, &said, NULL) < 0)
                return 0;
        return str_parse_u64(slice_trim(buffer_text(&said)), INT_MAX, &pid) < 0 ? 0 : (pid_t)pid;
}

static size_t count_new_listeners(pid_t pid, const StringList *before) {
        _cleanup_string_list_ StringList now = {0};
        size_t count = 0;

        (void)listeners_list(pid, &now);
        for (size_t i = 0; i < now.length; i++)
                count += !string_list_contains(before, now.items[i]);
        return count;
}

/* The settings may name fewer addresses than before, which shows only at the end of the time. */
static int await_listeners(const char *service, pid_t pid, const StringList *before, Error *error) {
        const Usec end = clock_monotonic() + RELOAD_MAX;
        size_t count;

        while ((count = count_new_listeners(pid, before)) < before->length && clock_monotonic() < end) {
                if (kill(pid, 0) < 0)
                        return error_set(error, -ESRCH, "it has ended. See the journal of %s", service);
                (void)usleep(LOOK_EVERY);
        }
        if (count == 0 && before->length > 0)
                return error_set(error, -ETIMEDOUT, "it has not opened its ports again. See the journal of %s",
                                 service);
        return 0;
}

static int reload(const char *service, Error *error) {
        _cleanup_string_list_ StringList before = {0};
        const pid_t pid = find_main_process(service);
        int r;

        if (listeners_list(pid, &before) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        r = systemctl("reload", service, error);
        if (r < 0)
                return r;
        return await_listeners(service, pid, &before, error);
}

int sshd_reload(Error *error) {
        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                if (!is_active(units[i].service))
                        continue;
                /* After a reload, Debian 12's sshd would try to bind the port that systemd holds for it, and end. */
                if (is_active(units[i].socket))
                        return systemctl("restart", units[i].service, error);
                return reload(units[i].service, error);
        }
        return 0;
}
