#pragma once
/*
 * Finds the TCP ports on which sshd is set to listen, from its units, its command line and its files. Pure.
 *
 * "sshd -T" cannot tell: it fails while sshd is stopped or has a mistake in its settings, and just then its port is
 * free. So what cannot be understood is passed over here, and the rest counts.
 */
#include <jansson.h>

#include "base/str.h"

#define SSHD_PROPERTIES "Id,LoadState,ActiveState,UnitFileState,Listen,Triggers,ExecStart,Environment,EnvironmentFiles"

typedef struct SshdSystem {
        /* Adds the text of each readable file that matches the pattern of glob(3). -ENOMEM. */
        int (*read)(const char *pattern, StringList *texts);
        /* The port of a name such as "ssh", or 0. */
        uint16_t (*find_service)(const char *name);
} SshdSystem;

/*
 * `units` is what "systemctl show" prints with SSHD_PROPERTIES. Sets a member of the object `ports` for each port, such
 * as ":22", with the name of the unit that wants it. -ENOMEM.
 */
int sshd_find_ports(const SshdSystem *system, const char *units, json_t *ports);
