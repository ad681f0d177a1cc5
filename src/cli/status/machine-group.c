/* "faering machine" gathers the verbs about the cluster's machines. Their work is done by the groups that had them first. */
#include "cli/cluster/cluster.h"
#include "cli/files/files.h"
#include "cli/fleet/fleet.h"
#include "cli/group.h"
#include "cli/status/status.h"

static const char about[] = "Lists the machines of the cluster, empties them for maintenance, and removes them.";

const Verb machine_group_verbs[] = {
        {"list", "", "list all machines, also those that are off", NULL, "list"},
        {"drain", "MACHINE…", "move all units off machines, and place no new ones there", fleet_verb_drain, "drain m2"},
        {"cordon", "MACHINE…", "place no new units on machines", fleet_verb_cordon, "cordon m2"},
        {"uncordon", "MACHINE…", "allow new units on machines again", fleet_verb_uncordon, "uncordon m2"},
        {"allow-secrets", "WORKER…", "let workers have log-ins, and run units with Files=", files_verb_allow_secrets,
         "allow-secrets w1"},
        {"disallow-secrets", "WORKER…", "take that permission away", files_verb_disallow_secrets,
         "disallow-secrets w1"},
        {"remove", "MACHINE", "take a machine that is gone out of the cluster", cluster_verb_remove, "remove m3"},
        {"console", "", "show this machine's name, addresses, version and cluster", NULL, "console"},
        {0},
};

int machine_group_main(const char *program, int argc, char **argv) {
        int code;
        const Verb *verb = cli_find_verb(machine_group_verbs, program, about, argc, argv, &code);

        if (!verb)
                return code;
        if (verb->run == cluster_verb_remove)
                return cluster_group_main_of(machine_group_verbs, about, program, argc, argv);
        if (verb->run)
                return fleet_group_main_of(machine_group_verbs, about, program, argc, argv);
        if (str_equals(verb->name, "console"))
                return status_console(program, verb, argc - 1, argv + 1);
        return status_list_machines(program, verb, argc - 1, argv + 1);
}
