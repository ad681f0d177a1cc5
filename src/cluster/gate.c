/* Starts and stops the units for deploy keys. */
#include "cluster/gate.h"

#include <errno.h>

#include "base/json.h"
#include "cluster/rules/paths.h"
#include "cluster/sshd.h"
#include "os/run-program.h"

static int systemctl(const char *verb, const char *first, const char *second, Error *error) {
        return run_program((const char *const[]){"systemctl", verb, first, second, NULL}, slice_from(""), error);
}

bool gate_belongs_here(void) {
        return access(MACHINE_CERTIFICATE, F_OK) == 0 && access(MACHINE_AUTHORITY_KEY, F_OK) == 0;
}

int gate_notice_keys(const Keys *keys, Error *error) {
        if (keys->paths.length == 0 || !gate_belongs_here())
                return 0;
        return systemctl("restart", "--no-block", GATE_OPEN_UNIT, error);
}

static bool has_preview(const Keys *heads) {
        for (size_t i = 0; i < heads->values.length; i++) {
                json_auto_t *head = json_loads(heads->values.items[i], 0, NULL);

                if (json_object_get(head, "preview"))
                        return true;
        }
        return false;
}

/* Each deploy writes its head several times, so systemd hears only of a change. One thread calls this. */
int gate_notice_heads(const Keys *heads, Error *error) {
        static bool timer_runs;
        const bool is_needed = has_preview(heads) && gate_belongs_here();
        int r;

        if (is_needed == timer_runs)
                return 0;
        r = systemctl(is_needed ? "start" : "stop", "--no-block", GATE_EXPIRY_TIMER, error);
        if (r < 0)
                return r;
        timer_runs = is_needed;
        return 0;
}

int gate_remove(Error *error) {
        (void)systemctl("stop", GATE_EXPIRY_TIMER, NULL, NULL);
        (void)systemctl("stop", GATE_OPEN_UNIT, GATE_SOCKET_UNIT, NULL);
        if (unlink(GATE_DROP_IN) < 0)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot remove " GATE_DROP_IN);
        /* An sshd that reads broken settings ends. It may keep ours meanwhile, since they admit nobody any more. */
        if (run_program((const char *const[]){"sshd", "-t", NULL}, slice_from(""), NULL) < 0)
                return 0;
        return sshd_reload(error);
}
