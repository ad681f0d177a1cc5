/* join: makes this machine one of a cluster, by a token. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/cluster.h"
#include "cluster/assemble/assemble.h"
#include "cluster/rules/self.h"

int cluster_verb_join(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        const Ui ui = cli_ui(group->program);
        _cleanup_free_ char *name = NULL, *address = NULL;
        _cleanup_string_list_ StringList arguments = {0};
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: the one used to reach MACHINE)", &address,
                 NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {0},
        };
        JoinRetry retry;
        Token token;
        Error error = ERROR_NONE;
        int code, r;

        if (cluster_parse(group, "join", options, call->argc, call->argv, &arguments, 2, &code) < 0)
                return code;
        if (token_parse(arguments.items[1], &token, &error) < 0 || cluster_take_machine(group, &error) < 0)
                return cluster_fail(group, "join", &error);
        r = join_voter(group->system, &ui, arguments.items[0], &token, &(Newcomer){name, address}, &retry, &error);
        return cluster_conclude(group, "join", r, &error);
}

int cluster_verb_assemble(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        _cleanup_free_ char *machines = NULL, *token = NULL;
        _cleanup_string_list_ StringList arguments = {0};
        const Ui ui = cli_ui(group->program);
        const Option options[] = {
                {"machines", 0, OPTION_STRING, "ADDRESSES", "FAERING_CLUSTER_MACHINES",
                 "addresses of the machines that create the cluster, or of some members", &machines, NULL},
                {"token", 0, OPTION_STRING, "TOKEN", "FAERING_CLUSTER_TOKEN",
                 "of \"token --new\" to create a cluster, of \"token\" to join one", &token, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        int code;

        if (cluster_parse(group, "assemble", options, call->argc, call->argv, &arguments, 0, &code) < 0)
                return code;
        return cluster_conclude(group, "assemble", assemble_machine(group->system, &ui, machines, token, &error),
                                &error);
}
