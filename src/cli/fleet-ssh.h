#pragma once
/* The tunnel's options, and commands on its host, for those who are not a verb of a FleetGroup. */
#include "cli/fleet-group.h"

// clang-format off
#define FLEET_SSH_OPTIONS(ssh, is_listed)                                                                              \
        {"tunnel", 0, OPTION_STRING, "HOST[:PORT]", "FLEETCTL_TUNNEL",                                                 \
         (is_listed) ? "connect to the API and the machines through this SSH host" : NULL, &(ssh).tunnel, NULL},       \
        {"ssh-username", 0, OPTION_STRING, "NAME", "FLEETCTL_SSH_USERNAME",                                            \
         (is_listed) ? "user name on the machines (default: core)" : NULL, &(ssh).user, NULL},                         \
        {"ssh-timeout", 0, OPTION_STRING, "TIME", "FLEETCTL_SSH_TIMEOUT",                                              \
         (is_listed) ? "time limit for SSH connections (default: 10s)" : NULL, &(ssh).timeout, NULL},                  \
        {"known-hosts-file", 0, OPTION_STRING, "FILE", "FLEETCTL_KNOWN_HOSTS_FILE",                                    \
         (is_listed) ? "known host keys (default: those of ssh)" : NULL, &(ssh).known_hosts, NULL},                    \
        {"strict-host-key-checking", 0, OPTION_SWITCH, NULL, "FLEETCTL_STRICT_HOST_KEY_CHECKING",                      \
         (is_listed) ? "ask before trusting an unknown host (default: true)" : NULL, &(ssh).strict, NULL}
// clang-format on

/*
 * Adds the words of an ssh to the host of the open tunnel; the remote command is to follow. It shares the tunnel's
 * connection. If that has broken, it makes a new one for all later calls, without asking anything. -ENOMEM.
 */
int fleet_tunnel_login(const FleetGroup *group, StringList *command);

/* Opens the tunnel that --tunnel asks for, and leads the endpoint through it. 0 or the exit code. */
int fleet_tunnel_open(FleetGroup *group);
void fleet_tunnel_close(FleetGroup *group);
