/*
 * A machine whose disk was copied from another one: what has to be one of a kind is made anew. Two copies of one voter could
 * make a majority that never was, so a store waits until somebody says which of them it is.
 */
#include <errno.h>

#include "host/boot/config/planner.h"

#define STORE "faering-store.service"

/* systemd takes the new ID at the next boot, and others read the file. systemd-machine-id-setup would derive the old
 * one again from the UUID of the container or the firmware. */
static const char renew[] = "r=0\n"
                            "rm -f /etc/machine-id /var/lib/dbus/machine-id\n"
                            "tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id || r=1\n"
                            "if [ -d /etc/ssh ] && command -v ssh-keygen >/dev/null; then\n"
                            "        rm -f /etc/ssh/ssh_host_*\n"
                            "        ssh-keygen -A || r=1\n"
                            "        systemctl --no-block try-restart ssh.service sshd.service 2>/dev/null\n"
                            "fi\n"
                            "exit $r\n";

static int hold_store(Planner *planner) {
        int r = planner_add_file(
                planner, 0, IDENTITY_MARK,
                strdup("This disk was copied from another machine. \"faering host identity\" says what to do.\n"));

        if (r >= 0)
                r = planner_add_file(planner, 0, IDENTITY_DROP_IN,
                                     strdup("# The machine may be a copy: see \"faering host identity\".\n"
                                            "[Unit]\nConditionPathExists=!" IDENTITY_MARK "\n"));
        if (r >= 0)
                r = planner_add(planner, (Step){.kind = STEP_RELOAD}, true);
        return r < 0 ? r : planner_add_command(planner, 0, STORE, "stop", false);
}

int plan_identity(Planner *planner) {
        int r;

        if (!planner->facts->copied)
                return 0;
        r = planner_add_run(planner, 0, "renew the machine ID and the SSH host keys, as this disk was copied",
                            strdup(renew));
        if (r < 0 || !planner->facts->has_store)
                return r;
        r = planner_warn(planner,
                         "this disk was copied from a machine with a store, which waits until \"faering host identity "
                         "keep\" or \"new\" decides");
        return r < 0 ? r : hold_store(planner);
}
