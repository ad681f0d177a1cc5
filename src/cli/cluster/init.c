/* init: founds a cluster on this machine. */
#include "cli/cluster/network.h"

int cluster_verb_init(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        _cleanup_free_ char *name = NULL, *address = NULL;
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: that of the default route)", &address, NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        r = cluster_take_machine(group, &error)
                    ?: command_init(group->system, &(Newcomer){.name = name, .address = address}, &error);
        if (r != 0)
                return cluster_fail(group, "init", &error);
        network_fit_machine(group);
        return cluster_print_token(group, "init", &(TokenOffer){.role = MACHINE_VOTER, .lifetime = TOKEN_LIFETIME});
}
