#pragma once
/* The variable FAERING_PROXIES of Compose files: the range of addresses from which containers see the entrance. */
#include "cli/app/change.h"

/* Zero it, and set `group`. */
typedef struct DeployProxies {
        FleetGroup *group; /* NULL: there is no cluster, and the value is a placeholder */
        char range[sizeof("255.255.255.255/32")];
        int code; /* not 0: the cluster could not be asked, which has been reported. The project must not be used */
} DeployProxies;

/* For ComposeRequest, with a DeployProxies. It asks the cluster once, and only if a file uses the variable. */
const char *deploy_proxies_supply(void *userdata, Slice name);

/* Adds the value to a project's recording, if a file has asked for it. -ENOMEM. */
int deploy_proxies_note(const DeployProxies *proxies, json_t *recording);
