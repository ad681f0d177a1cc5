/* renew: gives the cluster another authority, so that keys which somebody else has are worth nothing. */
#include <stdio.h>

#include "cli/cluster/cluster.h"
#include "cli/cluster/files-key.h"
#include "cli/confirm.h"
#include "cluster/rules/renewal.h"
#include "cluster/system.h"

static int follow(System *system, void *userdata, Error *error) {
        (void)userdata;
        return renewal_follow(system, error);
}

int cluster_verb_renew(void *userdata, VerbCall *call) {
        ClusterGroup *group = userdata;
        bool follows = false;
        const Option options[] = {
                {"follow", 0, OPTION_SWITCH, NULL, NULL, NULL, &follows, NULL}, /* what the unit does */
                {"yes", 0, OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &group->yes, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        if (!follows && cluster_forward(call, NULL))
                return call->exit_code;
        files_key_keep();
        if (follows) /* without the lock, which the leading command has on its machine */
                r = system_check_root(&error) ?: cluster_follow(group->system, follow, NULL, &error);
        else
                r = cluster_take_member(group, &error) ?: command_renew(group->system, &error) ?: files_key_replace(&error);
        if (r != 0)
                return cluster_fail(group, "renew", &error);
        if (!follows)
                printf("All machines that run have new certificates. Earlier ones, and earlier tokens, are refused.\n");
        return CLI_OK;
}
