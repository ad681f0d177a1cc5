/* The verbs of `faering fleet` and of fleetctl. */
#include "cli/fleet/fleet.h"

const Verb fleet_verbs[] = {
        {"list-machines", "", "list the machines of the cluster", fleet_verb_list_machines, "list-machines --full",
         VERB_IGNORES_SURPLUS},
        {"list-units", "", "list units with their machine and state", fleet_verb_list_units,
         "list-units --fields unit,machine,sub", VERB_IGNORES_SURPLUS},
        {"list-unit-files", "", "list units with their desired state", fleet_verb_list_unit_files,
         "list-unit-files --no-legend", VERB_IGNORES_SURPLUS},
        {"submit", "UNIT…", "add units to the cluster without placing them", fleet_verb_submit, "submit web@.service",
         0},
        {"load", "UNIT…", "place units on machines, without starting them", fleet_verb_load, "load web@1.service", 0},
        {"start", "UNIT…", "place and start units", fleet_verb_start, "start web@1.service web@2.service", 0},
        {"stop", "UNIT…", "stop units; they stay loaded on their machines", fleet_verb_stop, "stop web@1.service", 0},
        {"restart", "UNIT…", "restart units on their machines", fleet_verb_restart, "restart web@1.service", 0},
        {"unload", "UNIT…", "stop units and remove them from their machines", fleet_verb_unload, "unload web@1.service",
         0},
        {"destroy", "UNIT…", "remove units from the cluster", fleet_verb_destroy, "destroy web@1.service web@2.service",
         0},
        {"cat", "UNIT", "print a unit file", fleet_verb_cat, "cat web@1.service", 0},
        {"status", "UNIT…", "show the state of units, and why they run where they do", fleet_verb_status,
         "status web@1.service", 0},
        {"journal", "UNIT…", "show the logs of units", fleet_verb_journal, "journal --lines 50 --follow web@1.service",
         0},
        {"logs", "UNIT…", "same as journal", fleet_verb_journal, "logs --follow web@1.service", 0},
        {"top", "", "show CPU, memory and processes of units", fleet_verb_top, "top", VERB_IGNORES_SURPLUS},
        {"explain", "UNIT", "show for each machine whether it can run the unit, and why", fleet_verb_explain,
         "explain web@1.service", 0},
        {"lint", "FILE…", "check unit files for errors", fleet_verb_lint, "lint web@.service", 0},
        {"plan", "FILE…", "preview where units would be placed", fleet_verb_plan, "plan web@1.service web@2.service",
         0},
        {"whatif", "node-loss|drain MACHINE…|any-1",
         "show which units would move if machines failed or were drained, and which would not "
         "fit",
         fleet_verb_whatif, "whatif node-loss m2", 0},
        {"cordon", "MACHINE…", "place no new units on machines", fleet_verb_cordon, "cordon m2", 0},
        {"uncordon", "MACHINE…", "allow new units on machines again", fleet_verb_uncordon, "uncordon m2", 0},
        {"drain", "MACHINE…", "move all units off machines, and place no new ones there", fleet_verb_drain, "drain m2",
         0},
        {"rebalance", "", "even out the load by moving units", fleet_verb_rebalance, "rebalance --dry-run",
         VERB_IGNORES_SURPLUS},
        {"update", "UNIT… --file FILE", "replace the unit file of running units, one at a time", fleet_verb_update,
         "update web@ --file web@.service", 0},
        {"ssh", "MACHINE|UNIT [COMMAND…]", "open a shell or run a command on a machine", fleet_verb_ssh,
         "ssh web@1.service uptime", VERB_PASSES_REST},
        {"fd-forward", "SOCKET",
         "connect standard input and output to a socket (used by --tunnel of fleet "
         "1.0)",
         fleet_verb_fd_forward, "fd-forward /run/faering/fleet.sock", 0},
        {"verify", "UNIT", "has no effect (signed units were removed in fleet 1.0)", fleet_verb_verify,
         "verify web@1.service", 0},
        {0},
};

int fleet_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(fleet_verbs, "Manages systemd units across the machines of a cluster.", program,
                                   argc, argv);
}
