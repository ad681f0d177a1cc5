/* recover: the cluster goes on from this machine when the majority of its voters is lost for good. */
#include "cli/cluster/cluster.h"
#include "cli/cluster/files-key.h"
#include "cli/confirm.h"

int cluster_verb_recover(void *userdata, VerbCall *call) {
        ClusterGroup *group = userdata;
        bool others_are_lost = false;
        const Option options[] = {
                {"others-are-lost", 0, OPTION_SWITCH, NULL, NULL,
                 "confirm that the other voters are lost; without this, the risk is only explained", &others_are_lost,
                 NULL},
                {"yes", 0, OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &group->yes, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        files_key_keep();
        r = cluster_take_member(group, &error)
                    ?: command_recover(group->system, others_are_lost, &error) ?: files_key_replace(&error);
        if (r == COMMAND_REFUSED && !*error.text) /* it has explained the risk */
                return CLI_FAILED;
        return cluster_conclude(group, "recover", r, &error);
}
