/* faering: finds the command, by the program's own name or by the first argument. */
#include <libgen.h>
#include <signal.h>

#include "base/version.h"
#include "cli/app/verbs.h"
#include "cli/backup/backup.h"
#include "cli/boot/boot.h"
#include "cli/cert/cert.h"
#include "cli/cluster/cluster.h"
#include "cli/containers/containers.h"
#include "cli/context/verbs.h"
#include "cli/dashboard/dashboard.h"
#include "cli/deploy/deploy.h"
#include "cli/entrance/entrance.h"
#include "cli/events/events.h"
#include "cli/files/files.h"
#include "cli/fleet/fleet.h"
#include "cli/host/host.h"
#include "cli/local/local.h"
#include "cli/machine/machine.h"
#include "cli/notify/verbs.h"
#include "cli/offsite/verbs.h"
#include "cli/refuse-context.h"
#include "cli/registry/registry.h"
#include "cli/restore/restore.h"
#include "cli/setup/setup.h"
#include "cli/status/status.h"
#include "cli/store/store.h"
#include "cli/store/verbs.h"
#include "cli/volume/volume.h"

#define PROGRAM "faering"

enum { HINTS_MAX = 3 };

typedef struct TopCommand {
        const char *name;        /* faering NAME … */
        const char *program;     /* what the command calls itself then */
        const char *personality; /* name of the old program that it speaks as, or NULL */
        const char *summary;     /* NULL: the help is full, so another row ends with "see also NAME" */
        int (*main)(const char *program, int argc, char **argv);
        const Verb *verbs; /* NULL: it has none, or a table of another kind */
        bool is_local;     /* it is about this machine, and so refuses a context */
} TopCommand;

/* What people do most comes first, in the help and in hints. */
static const TopCommand commands[] = {
        {"status", PROGRAM, NULL, "show whether everything is all right; see also events",
         status_main, NULL, false},
        {"events", "faering events", NULL, NULL, events_main, NULL, false},
        {"deploy", "faering deploy", NULL, "run a Compose file on the cluster",
         deploy_main, NULL, false},
        {"app", "faering app", NULL, "manage what was deployed; for its HTTPS, see also entrance",
         app_group_main, app_verbs, false},
        {"entrance", "faering entrance", NULL, NULL, entrance_group_main, entrance_verbs, false},
        {"fleet", "faering fleet", "fleetctl", "start, update and stop units, and read their logs",
         fleet_group_main, fleet_verbs, false},
        {"machine", "faering machine", NULL, "list, drain and remove the cluster's machines",
         machine_group_main, machine_group_verbs, false},
        {"dashboard", "faering dashboard", NULL, "show the cluster in a browser; for alerts, see also notify",
         dashboard_main, NULL, false},
        {"notify", "faering notify", NULL, NULL, notify_group_main, notify_verbs, false},
        {"volume", "faering volume", NULL, "manage the data that ties units to a machine",
         volume_group_main, volume_verbs, false},
        {"files", "faering files", NULL, "keep secrets and other files for units, encrypted",
         files_group_main, files_verbs, false},
        {"registry", "faering registry", NULL, "log all machines in to a registry of images",
         registry_group_main, registry_verbs, false},
        {"containers", "faering containers", "docker", "manage containers and images on this machine",
         containers_group_main, containers_verbs, true},
        {"store", "faering store", "etcdctl", "read and write the keys that all machines share",
         store_group_main, NULL, false},
        {"context", "faering context", NULL, "manage a cluster from this computer, such as a laptop",
         context_group_main, context_verbs, false},
        {"cluster", "faering cluster", NULL, "create, join, leave and recover the cluster; see also setup",
         cluster_group_main, cluster_verbs, false},
        {"setup", "faering setup", NULL, NULL, setup_main, NULL, false},
        {"backup", PROGRAM, NULL, "save the keys and units, but no volumes; see also restore",
         backup_main, NULL, false},
        {"restore", PROGRAM, NULL, NULL, restore_main, NULL, false},
        {"offsite", "faering offsite", NULL, "keep the data and the cluster's backup in a restic repository",
         offsite_group_main, offsite_verbs, false},
        {"cert", "faering cert", NULL, "create, list and revoke the certificates of clients",
         cert_group_main, cert_verbs, false},
        {"local", "faering local", NULL, "try a cluster of test machines on this computer",
         local_group_main, machine_verbs, true},
        {"host", "faering host", NULL, "show and change this machine's version and identity",
         host_group_main, host_verbs, true},
        {"boot", "faering boot", "coreos-cloudinit", "check and apply a machine's cloud-config",
         boot_group_main, boot_verbs, true},
};

static int print_help(void) {
        printf("Usage: faering [--context NAME] COMMAND [ARGUMENTS]\n"
               "Runs Compose applications and systemd units on a cluster of Linux machines.\n"
               "\"faering COMMAND --help\" says more. Four also run under the name in brackets.\n\nCommands:\n");
        for (const TopCommand *command = commands; command < commands + ARRAY_SIZE(commands); command++)
                if (command->summary)
                        printf("  %-11s %s%s%s%s\n", command->name, command->summary, command->personality ? " (" : "",
                               command->personality ?: "", command->personality ? ")" : "");
        return CLI_OK;
}

static const char *find_verb_in(const TopCommand *command, const char *name) {
        const Verb *verb = command->verbs ? verb_find(command->verbs, name, false) : NULL;

        if (command->main == store_group_main)
                return store_verb_find(NULL, name, true) || store_verb_group_find(name) ? name : NULL;
        if (command->main == fleet_group_main && !verb && str_equals(verb_spell_out(name), "list"))
                return "ls";
        return verb && !verb_has_moved(command->program, verb->name) ? verb->name : NULL;
}

static void find_elsewhere(const char *name, Buffer *found) {
        size_t count = 0;

        if (str_equals(name, "list-machines") || str_equals(name, "machines") || str_equals(name, "nodes")) {
                (void)buffer_append_string(found, "\"faering machine list\"");
                return;
        }
        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                if (str_equals(commands[i].name, name)) {
                        (void)buffer_printf(found, "\"faering %s\"", name);
                        return;
                }
        for (size_t i = 0; i < ARRAY_SIZE(commands) && count < HINTS_MAX; i++) {
                const char *verb = find_verb_in(&commands[i], name);

                if (verb)
                        (void)buffer_printf(found, "%s\"faering %s %s\"", count++ > 0 ? " or " : "", commands[i].name, verb);
        }
}

static int complain_unknown(const char *name) {
        Verb verbs[ARRAY_SIZE(commands) + 1] = {{0}};

        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                verbs[i].name = commands[i].name;
        verb_complain(verbs, PROGRAM, name);
        return CLI_USAGE;
}

static int run(int argc, char **argv) {
        const char *name = argc > 0 ? basename(argv[0]) : PROGRAM;
        Error error = ERROR_NONE;
        const Verb *verb;

        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                if (commands[i].personality && str_equals(name, commands[i].personality))
                        return commands[i].main(commands[i].personality, argc, argv);
        verb_set_finder(find_elsewhere);
        if (context_take_option(&argc, argv, &error) < 0)
                return cli_refuse(PROGRAM, "%s", error.text);
        if (argc < 2 || str_equals(argv[1], "--help") || str_equals(argv[1], "-h") || str_equals(argv[1], "help"))
                return print_help();
        if (str_equals(argv[1], "--version") || str_equals(argv[1], "version")) {
                printf("faering " VERSION_FORMAT "\n", version_commit);
                return CLI_OK;
        }
        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                if (str_equals(argv[1], commands[i].name))
                        return (commands[i].is_local && argc > 2 ? context_refuse(commands[i].program, argc - 1, argv + 1) : CLI_OK)
                                       ?: commands[i].main(commands[i].program, argc - 1, argv + 1);
        verb = machine_verb_find(argv[1]); /* up, down and exec were released without "local" */
        if (!verb)
                return complain_unknown(argv[1]);
        return context_refuse(PROGRAM, argc - 1, argv + 1) ?: machine_verb_main(PROGRAM, verb, argc - 1, argv + 1);
}

int main(int argc, char **argv) {
        (void)signal(SIGPIPE, SIG_IGN);
        context_ui = cli_ui(PROGRAM);
        return cli_end(run(argc, argv));
}
