/* ssh_pwauth: whether sshd accepts passwords. */
#include <strings.h>

#include "host/boot/config/planner.h"
#include "host/boot/config/values.h"

#define SETTINGS "/etc/ssh/sshd_config.d/10-faering-boot.conf"

int plan_ssh(Planner *planner) {
        const ConfigEntry *passwords = config_entry(planner->root, "ssh_pwauth");
        const ConfigNode *value = passwords ? passwords->value : NULL;
        bool allowed;
        int r;

        if (config_is_null(value) || (value->kind == CONFIG_SCALAR &&
                                      (value->text.length == 0 || strcasecmp(value->text.data, "unchanged") == 0)))
                return 0;
        if (!value_is_bool(value, &allowed))
                return value_refuse(passwords, "true or false", planner->error);
        r = planner_add_file(planner, passwords->line, SETTINGS,
                             str_printf("PasswordAuthentication %s\n", allowed ? "yes" : "no"));
        /* Where sshd is not running yet, it reads this when it starts. */
        return r < 0 ? r
                     : planner_add_run(planner, passwords->line, "reload sshd's settings",
                                       strdup("systemctl --no-block try-reload-or-restart ssh.service sshd.service "
                                              "2>/dev/null || :\n"));
}
