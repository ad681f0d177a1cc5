/* Each line of the drop-in is written as "sshd -T" prints it, so that one list serves for writing and for checking. */
#include "cli/gate/service/sshd-settings.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <strings.h>

#include "base/deploy-keys.h"
#include "cluster/gate.h"

enum { PATTERN_MAX = 256 };

char *sshd_settings_write(const char *program) {
        return str_printf(
                "# Faering writes this file for the keys of \"faering app allow\", and undoes changes to it.\n"
                "Match User " DEPLOY_KEY_USER "\n"
                "\tAuthorizedKeysCommand %s admit %%t %%k\n"
                "\tAuthorizedKeysCommandUser root\n"
                "\tAuthorizedKeysFile none\n"
                "\tTrustedUserCAKeys none\n"
                "\tAuthenticationMethods publickey\n"
                "\tPubkeyAuthentication yes\n"
                "\tPasswordAuthentication no\n"
                "\tKbdInteractiveAuthentication no\n"
                "\tForceCommand none\n"
                "\tChrootDirectory none\n"
                "\tAcceptEnv LANG\n"
                "\tDisableForwarding yes\n"
                "\tAllowAgentForwarding no\n"
                "\tX11Forwarding no\n"
                "\tPermitTunnel no\n"
                "\tPermitTTY no\n"
                "\tPermitUserRC no\n"
                "\tClientAliveInterval 15\n"
                "\tClientAliveCountMax 4\n",
                program);
}

static bool begins_with(Slice text, Slice start) {
        return text.length >= start.length && strncasecmp(text.data, start.data, start.length) == 0;
}

bool sshd_settings_have(Slice effective, Slice line) {
        Slice other;

        while (slice_split(&effective, '\n', &other))
                if (other.length == line.length && begins_with(other, line))
                        return true;
        return false;
}

/* Our user and its group have the same name. A pattern USER@HOST admits some clients, and denies only some. */
static bool locks_out(Slice effective, const char *list) {
        const bool denies = str_starts_with(list, "Deny");
        bool is_set = false;
        Slice line, name;

        while (slice_split(&effective, '\n', &line)) {
                char pattern[PATTERN_MAX];

                if (!slice_split(&line, ' ', &name) || !line.data || !begins_with(name, slice_from(list)))
                        continue;
                is_set = true;
                (void)snprintf(pattern, sizeof(pattern), "%.*s", (int)line.length, line.data);
                if (!denies || str_ends_with(pattern, "@*"))
                        pattern[strcspn(pattern, "@")] = '\0';
                if (fnmatch(pattern, DEPLOY_KEY_USER, 0) == 0)
                        return denies;
        }
        return is_set && !denies;
}

int sshd_settings_check(const char *drop_in, Slice effective, Error *error) {
        static const char *const lists[] = {"DenyUsers", "AllowUsers", "DenyGroups", "AllowGroups"};
        Slice rest = slice_from(drop_in), line;

        while (slice_split(&rest, '\n', &line)) {
                if (!begins_with(line, slice_from("\t")))
                        continue;
                line = slice_trim(line);
                if (!sshd_settings_have(effective, line))
                        return error_set(error, -EPERM,
                                         "sshd would not take \"%.*s\" from " GATE_DROP_IN ". Put \"Include "
                                         "/etc/ssh/sshd_config.d/*.conf\" at the top of /etc/ssh/sshd_config, and let "
                                         "no earlier Match block apply to " DEPLOY_KEY_USER,
                                         (int)line.length, line.data);
        }
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                if (locks_out(effective, lists[i]))
                        return error_set(error, -EPERM,
                                         "sshd's setting %s locks " DEPLOY_KEY_USER " out. Change it, and reload sshd",
                                         lists[i]);
        return 0;
}
