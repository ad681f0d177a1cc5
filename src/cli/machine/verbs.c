/* "faering machine" gathers the verbs about the cluster's machines. Their work is done by the groups that had them first. */
#include "cli/cluster/cluster.h"
#include "cli/files/files.h"
#include "cli/fleet/fleet.h"
#include "cli/group.h"
#include "cli/machine/machine.h"
#include "cli/refuse-context.h"
#include "cli/status/status.h"
#include "monitoring/status/console/console.h"

static const char about[] = "Lists the machines of the cluster, empties them for maintenance, and removes them.";

static int run_console(void *group, VerbCall *call) {
        const char *program = call->program;
        bool is_issue = false;
        const Option options[] = {
                {"issue", 0, OPTION_SWITCH, NULL, NULL, "keep the text current in " ISSUE_FILE ", until stopped",
                 &is_issue, NULL},
                {0},
        };
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});
        const Ui ui = cli_ui(program);
        ConsoleCluster cluster = {.system = system};
        _cleanup_free_ char *text = NULL;

        (void)group;
        if (context_refuse("faering machine console", call->argc, call->argv) != 0)
                return CLI_FAILED;
        if (!verb_read(call, options))
                return call->exit_code;
        if (geteuid() != 0)
                return cli_fail(program, "console needs root: run it with sudo");
        if (system && is_issue)
                console_follow(&ui, &cluster);
        text = system ? console_describe(&cluster) : NULL;
        if (!text)
                return cli_fail(program, "out of memory");
        printf("%s", text);
        return CLI_OK;
}

const Verb machine_group_verbs[] = {
        {"list", "", "list all machines, also those that are off", status_list_machines, "list", 0},
        {"drain", "MACHINE…", "move all units off machines, and place no new ones there", fleet_verb_drain, "drain m2",
         0},
        {"cordon", "MACHINE…", "place no new units on machines", fleet_verb_cordon, "cordon m2", 0},
        {"uncordon", "MACHINE…", "allow new units on machines again", fleet_verb_uncordon, "uncordon m2", 0},
        {"allow-secrets", "WORKER…", "let workers have log-ins, and run units with Files=", files_verb_allow_secrets,
         "allow-secrets w1", 0},
        {"disallow-secrets", "WORKER…", "stop giving workers log-ins and Files=", files_verb_disallow_secrets,
         "disallow-secrets w1", 0},
        {"remove", "MACHINE", "take a machine that is gone out of the cluster", cluster_verb_remove, "remove m3", 0},
        {"console", "", "show this machine's name, addresses, version and cluster", run_console, "console", 0},
        {0},
};

int machine_group_main(const char *program, int argc, char **argv) {
        int code;
        const Verb *verb = cli_find_verb(machine_group_verbs, program, about, argc, argv, &code);

        if (!verb)
                return code;
        if (verb->run == cluster_verb_remove)
                return cluster_group_main_of(machine_group_verbs, about, program, argc, argv);
        if (verb->run == run_console || verb->run == status_list_machines)
                return verb_run(verb_call(verb, program, argc - 1, argv + 1), NULL);
        return fleet_group_main_of(machine_group_verbs, about, program, argc, argv);
}
