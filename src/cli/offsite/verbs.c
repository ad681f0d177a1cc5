/* The table of verbs. */
#include "cli/offsite/verbs.h"

const Verb offsite_verbs[] = {
        {"set", "FILE", "save to the restic repository that the variables in FILE name", offsite_verb_set,
         "set offsite.env --every 6h", 0},
        {"show", "", "show the settings, and when each machine last saved", offsite_verb_show, "show", 0},
        {"run", "", "save now, and wait for all machines", offsite_verb_run, "run", 0},
        {"check", "", "save now, then check the repository and read the next part of its data", offsite_verb_check,
         "check", 0},
        {"verify", "", "save now, then restore everything into a scratch place and compare it", offsite_verb_verify,
         "verify", 0},
        {"list", "", "list what the repository has", offsite_verb_list, "list", 0},
        {"fetch", "FILE", "write the cluster's backup from the repository to FILE; needs no cluster",
         offsite_verb_fetch, "fetch cluster.backup --env-file offsite.env", 0},
        {"restore", "[VOLUME…]",
         "bring copies and images back from the repository to this machine, or with --all to the whole cluster",
         offsite_verb_restore, "restore --all", 0},
        {"prune", "", "remove old snapshots from an append-only repository; needs no cluster", offsite_verb_prune,
         "prune --env-file admin.env --keep 90d", 0},
        {"off", "", "stop saving, and forget the settings; the repository stays", offsite_verb_off, "off", 0},
        {0},
};

int offsite_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(offsite_verbs,
                                   "Keeps the copies of volumes and the cluster's backup in a restic repository.",
                                   program, argc, argv);
}
