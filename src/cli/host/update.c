/* update, rollback: change what the next boot starts. The reboot is left to locksmithd.service. */
#include <errno.h>
#include <inttypes.h>

#include "cli/host/host.h"
#include "host/update/disk.h"
#include "host/update/install.h"
#include "host/update/rules/versions.h"

static int open_for_change(Host *host, Error *error) {
        if (disk_read_version() == 0)
                return error_set(error, -EOPNOTSUPP, HOST_NOT_IMAGE);
        if (geteuid() != 0)
                return error_set(error, -EPERM, "only root can change this machine's version; use sudo");
        return host_open(host, 0, NULL, error);
}

static int allow(const char *program, Host *host, uint64_t version, Error *error) {
        _cleanup_close_ int lock = disk_lock(DISK_LOCK_VERSIONS, error);
        int r = lock < 0 ? lock : versions_allow(&host->system, version, error);

        if (r == VERSIONS_NO_STORE)
                cli_complain(program, "version %" PRIu64 " is allowed only on this machine: %s", version, error->text);
        else if (r == 0)
                printf("version %" PRIu64 " is allowed wherever it has not failed\n", version);
        cli_flush();
        return r;
}

int host_verb_update(void *userdata, VerbCall *call) {
        uint64_t allowed = 0;
        const Option options[] = {
                {"allow", 0, OPTION_U64, "VERSION", NULL,
                 "let the cluster try a version that failed on one machine, and this machine one that is untried or "
                 "rolled back",
                 &allowed, NULL},
                {0},
        };
        _cleanup_host_ Host host = {0};
        Error message = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        r = open_for_change(&host, &message);
        if (r >= 0 && allowed)
                r = allow(userdata, &host, allowed, &message);
        if (r >= 0) {
                r = install_newest(&host, allowed, &message);
                (void)disk_write_note(DISK_NOTE_DOWNLOAD, message.text);
        }
        return host_verb_end(userdata, r, &message);
}

int host_verb_rollback(void *userdata, VerbCall *call) {
        _cleanup_host_ Host host = {0};
        _cleanup_close_ int lock = -1;
        Error message = ERROR_NONE;
        uint64_t earlier;
        int r;

        if (!verb_read(call, NULL))
                return call->exit_code;
        r = open_for_change(&host, &message);
        if (r >= 0)
                r = lock = disk_lock(DISK_LOCK_VERSIONS, &message);
        if (r >= 0)
                r = versions_roll_back(&host.system, clock_wall(), &earlier, &message);
        if (r >= 0)
                (void)error_set(&message, 0,
                                "the next boot starts version %" PRIu64
                                ". Unless its strategy is off, the machine reboots in its turn; \"systemctl reboot\" "
                                "does not wait",
                                earlier);
        return host_verb_end(userdata, r, &message);
}
