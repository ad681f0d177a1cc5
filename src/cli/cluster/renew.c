/* renew: gives the cluster another authority, so that keys which somebody else has are worth nothing. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/everywhere.h"
#include "cli/cluster/this-machine.h"
#include "cluster/rules/renewal.h"

static const Everywhere follower = {.unit = "faering-renew.service",
                                    .description = "Follows the renewal of the cluster's certificates",
                                    .command = "renew --follow"};

int cluster_renew(Error *error) {
        _cleanup_buffer_ Buffer authority = BUFFER_INIT;
        _cleanup_store_link_ StoreLink store = {0};
        Renewal renewal = {0};
        ThisMachine machine;
        int r = this_machine_read(&machine, error);

        if (r >= 0 && machine.identity.role != MACHINE_VOTER)
                r = error_set(error, -EPERM, "%s is a worker: run this on a voter", machine.identity.name);
        if (r >= 0)
                r = this_machine_file(MACHINE_AUTHORITY, &authority, error);
        if (r >= 0)
                r = this_machine_store(&store, error);
        if (r < 0)
                return r;
        r = renewal_begin(&renewal, &store, machine.cluster, buffer_slice(&authority), error);
        if (r >= 0)
                r = everywhere_start(&follower, error);
        if (r >= 0)
                r = renewal_lead(&renewal, &store, error);
        renewal_end(&renewal, &store);
        everywhere_stop(&follower);
        return r;
}

static int follow(const MachineHost *host, Error *error) {
        _cleanup_store_link_ StoreLink store = {0};
        ThisMachine machine;
        int r = this_machine_read(&machine, error);

        if (r >= 0)
                r = this_machine_store(&store, error);
        return r < 0 ? r : renewal_follow(&store, host, machine.identity.name, error);
}

int cluster_verb_renew(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        bool follows = false;
        const Option options[] = {
                {"follow", 0, OPTION_SWITCH, NULL, NULL, NULL, &follows, NULL}, /* what the unit does */
                {0},
        };
        Error error = ERROR_NONE;
        MachineHost host;
        int code, r;

        if (cluster_parse(group, "renew", options, argc, argv, &arguments, 0, &code) < 0)
                return code;
        r = this_machine_host(&host, &error);
        if (r >= 0)
                r = follows ? follow(&host, &error) : cluster_renew(&error);
        if (r < 0)
                return cluster_fail(group, "renew", &error);
        if (!follows)
                printf("All machines have new certificates. Earlier ones, and earlier tokens, are refused.\n");
        return CLI_OK;
}
