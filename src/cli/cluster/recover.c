/* recover: the cluster goes on from this machine when the majority of its voters is lost for good. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/this-machine.h"

#define WARNING                                                                                                        \
        "Only do this if the other voters will never run again. What they had acknowledged and this machine had not "  \
        "received is lost. If one of them still runs, or comes back, there are two clusters."

/* 0: the cluster has no majority. A read that only a majority can answer tells. */
static int check_lost(Error *error) {
        _cleanup_store_link_ StoreLink store = {0};
        int r = this_machine_store(&store, error);

        if (r < 0) /* it does not even run: what it has on disk is what there is */
                return r == -EACCES ? r : 0;
        if (store_link_has_majority(&store))
                return error_set(
                        error, -EBUSY,
                        "the cluster has a majority and works: \"faering cluster remove\" takes lost machines out");
        return 0;
}

int cluster_verb_recover(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        bool others_are_lost = false;
        const Option options[] = {
                {"others-are-lost", 0, OPTION_SWITCH, NULL, NULL, "do it; without this the risk is only explained",
                 &others_are_lost, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        ThisMachine machine;
        MachineHost host;
        int code, r;

        if (cluster_parse(group, "recover", options, argc, argv, &arguments, 0, &code) < 0)
                return code;
        r = this_machine_host(&host, &error);
        if (r >= 0)
                r = this_machine_read(&machine, &error);
        if (r >= 0 && machine.identity.role != MACHINE_VOTER)
                r = error_set(&error, -EPERM, "%s is a worker and has no copy of the store: run this on a voter",
                              machine.identity.name);
        if (r >= 0)
                r = check_lost(&error);
        if (r < 0)
                return cluster_fail(group, "recover", &error);
        if (!others_are_lost) {
                printf(WARNING "\n\n\"%s recover --others-are-lost\" makes %s the only voter of cluster \"%s\". If "
                               "several machines are left, "
                               "choose the one with the highest X-Raft-Index:\n\n    curl -si "
                               "http://127.0.0.1:2379/v2/keys | grep X-Raft-Index\n",
                       group->program, machine.identity.name, machine.cluster);
                return CLI_FAILED;
        }
        if (machine_recover(&host, &error) < 0)
                return cluster_fail(group, "recover", &error);
        printf("Cluster \"%s\" continues with %s alone. On voters that are left, run \"faering cluster leave "
               "--force\", and let them join again.\n",
               machine.cluster, machine.identity.name);
        return CLI_OK;
}
