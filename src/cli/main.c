/* faering: finds the group of verbs, by its own name or by the first argument. */
#include <libgen.h>
#include <signal.h>

#include "base/version.h"
#include "cli/backup/backup.h"
#include "cli/boot/boot.h"
#include "cli/cluster/cluster.h"
#include "cli/containers/containers.h"
#include "cli/context/context.h"
#include "cli/fleet/fleet.h"
#include "cli/host/host.h"
#include "cli/machine/machine.h"
#include "cli/store/store.h"
#include "cli/volume/volume.h"

typedef struct Group {
        const char *name;        /* faering NAME … */
        const char *program;     /* what the group calls itself then */
        const char *personality; /* name of the old program that it speaks as, or NULL */
        const char *summary;
        int (*main)(const char *program, int argc, char **argv);
        bool is_local; /* it is about this machine, and so refuses a context */
} Group;

static const Group groups[] = {
        {"cluster", "faering cluster", NULL, "machines of the cluster: create it, add and remove them", cluster_group_main, false},
        {"store", "faering store", "etcdctl", "keys and members of the replicated store", store_group_main, false},
        {"fleet", "faering fleet", "fleetctl", "systemd units on all machines", fleet_group_main, false},
        {"volume", "faering volume", NULL, "data that ties units to a machine", volume_group_main, false},
        {"context", "faering context", NULL, "clusters that this computer can manage", context_group_main, false},
        {"cert", "faering cert", NULL, "client certificates: create, list and revoke them", cert_group_main, false},
        {"containers", "faering containers", "docker", "containers and images on this machine", containers_group_main, true},
        {"boot", "faering boot", "coreos-cloudinit", "cloud-config of a machine", boot_group_main, true},
        {"host", "faering host", NULL, "this machine itself: its version, updates and identity", host_group_main, true},
};

static int print_help(void) {
        printf("Usage: faering GROUP COMMAND [ARGUMENTS]\n\nRuns a cluster of Linux machines: a replicated store, "
               "systemd units on all machines, containers.\n\nGroups:\n");
        for (size_t i = 0; i < ARRAY_SIZE(groups); i++)
                printf(groups[i].personality ? "  %-12s %s (also as %s)\n" : "  %-12s %s\n", groups[i].name, groups[i].summary,
                       groups[i].personality);
        printf("\nCommands:\n");
        for (const Verb *verb = backup_verbs; verb->name; verb++)
                printf("  %-12s %s\n", verb->name, verb->summary);
        printf("\nLocal machines, made of namespaces on this host:\n");
        for (const Verb *verb = machine_verbs; verb->name; verb++)
                printf("  %-12s %s\n", verb->name, verb->summary);
        printf("\n\"faering GROUP --help\" lists the commands of a group; \"faering COMMAND --help\" describes a "
               "command.\n");
        return CLI_OK;
}

static int run(int argc, char **argv) {
        const char *name = argc > 0 ? basename(argv[0]) : "faering";
        Error error = ERROR_NONE;
        const Verb *verb;

        for (size_t i = 0; i < ARRAY_SIZE(groups); i++)
                if (groups[i].personality && str_equals(name, groups[i].personality))
                        return groups[i].main(groups[i].personality, argc, argv);
        if (context_take_option(&argc, argv, &error) < 0) {
                cli_complain("faering", "%s", error.text);
                return CLI_USAGE;
        }
        if (argc < 2 || str_equals(argv[1], "--help") || str_equals(argv[1], "-h") || str_equals(argv[1], "help"))
                return print_help();
        if (str_equals(argv[1], "--version") || str_equals(argv[1], "version")) {
                printf("faering " VERSION_FORMAT "\n", version_commit);
                return CLI_OK;
        }
        for (size_t i = 0; i < ARRAY_SIZE(groups); i++)
                if (str_equals(argv[1], groups[i].name))
                        return (groups[i].is_local && argc > 2 ? context_refuse(groups[i].program, argc - 1, argv + 1) : CLI_OK)
                                       ?: groups[i].main(groups[i].program, argc - 1, argv + 1);
        verb = verb_find(backup_verbs, argv[1], false);
        if (verb)
                return backup_verb_main(verb, argc - 1, argv + 1);
        verb = machine_verb_find(argv[1]);
        if (verb)
                return context_refuse("faering", argc - 1, argv + 1) ?: machine_verb_main(verb, argc - 1, argv + 1);
        cli_complain("faering", "unknown command \"%s\"; see \"faering --help\"", argv[1]);
        return CLI_USAGE;
}

int main(int argc, char **argv) {
        (void)signal(SIGPIPE, SIG_IGN);
        return cli_end(run(argc, argv));
}
