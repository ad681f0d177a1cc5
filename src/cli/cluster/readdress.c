/* readdress: this machine, or the whole cluster, has new addresses. */
#include "cli/cluster/cluster.h"
#include "cli/confirm.h"

int cluster_verb_readdress(void *userdata, VerbCall *call) {
        ClusterGroup *group = userdata;
        _cleanup_free_ char *address = NULL;
        Readdressing readdressing = {.others = &call->arguments};
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one now (default: it is found out)", &address, NULL},
                {"new-hardware", 0, OPTION_SWITCH, NULL, NULL,
                 "the disk was moved to this machine, and the earlier one is gone for good", &readdressing.new_hardware,
                 NULL},
                {"yes", 0, OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &group->yes, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        readdressing.address = address;
        r = cluster_take_member(group, &error) ?: command_readdress(group->system, &readdressing, &error);
        return cluster_conclude(group, "readdress", r, &error);
}
