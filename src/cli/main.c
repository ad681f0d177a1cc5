/* faering: finds the command, by the program's own name or by the first argument. */
#include <libgen.h>
#include <signal.h>
#include <unistd.h>

#include "base/help.h"
#include "base/text.h"
#include "base/version.h"
#include "cli/app/verbs.h"
#include "cli/backup/backup.h"
#include "cli/boot/boot.h"
#include "cli/cert/cert.h"
#include "cli/cluster/cluster.h"
#include "cli/containers/containers.h"
#include "cli/context/script.h"
#include "cli/context/verbs.h"
#include "cli/dashboard/dashboard.h"
#include "cli/deploy/deploy.h"
#include "cli/entrance/entrance.h"
#include "cli/events/events.h"
#include "cli/files/files.h"
#include "cli/fleet/fleet.h"
#include "cli/hints.h"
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

typedef struct TopCommand {
        const char *name;        /* faering NAME … */
        const char *program;     /* what the command calls itself then */
        const char *personality; /* name of the old program that it speaks as, or NULL */
        const char *summary;
        int (*main)(const char *program, int argc, char **argv);
        const Verb *verbs; /* NULL: it has none, or a table of another kind */
        bool is_local;     /* it is about this machine, and so refuses a context */
        const char *heading; /* of the group that begins with it in the help, or NULL */
} TopCommand;

/* What people do most comes first, in the help and in hints. */
static const TopCommand commands[] = {
        {"status", PROGRAM, NULL, "show whether everything is all right, and what to do if not",
         status_main, NULL, false, "Daily work"},
        {"deploy", "faering deploy", NULL, "run a Compose file on the cluster",
         deploy_main, NULL, false, NULL},
        {"app", "faering app", NULL, "manage applications: logs, exec, variables, scaling, rollbacks",
         app_group_main, app_verbs, false, NULL},
        {"events", "faering events", NULL, "show what has happened in the cluster",
         events_main, NULL, false, NULL},
        {"dashboard", "faering dashboard", NULL, "show the cluster in a browser",
         dashboard_main, NULL, false, NULL},

        {"entrance", "faering entrance", NULL, "manage HTTPS: published names, certificates and floating IPs",
         entrance_group_main, entrance_verbs, false, "HTTPS, alerts and secrets"},
        {"notify", "faering notify", NULL, "send alerts by e-mail, chat or webhook",
         notify_group_main, notify_verbs, false, NULL},
        {"registry", "faering registry", NULL, "log all machines in to a registry of images",
         registry_group_main, registry_verbs, false, NULL},
        {"files", "faering files", NULL, "keep secrets and other files for units, encrypted",
         files_group_main, files_verbs, false, NULL},

        {"volume", "faering volume", NULL, "list, copy, move, rewind and recover volumes",
         volume_group_main, volume_verbs, false, "Data and backups"},
        {"offsite", "faering offsite", NULL, "back up the data and the cluster to a restic repository",
         offsite_group_main, offsite_verbs, false, NULL},
        {"backup", PROGRAM, NULL, "save the cluster's keys and units, but no volumes, in a file",
         backup_main, NULL, false, NULL},
        {"restore", PROGRAM, NULL, "start a cluster again from such a file",
         restore_main, NULL, false, NULL},

        {"setup", "faering setup", NULL, "install or upgrade Faering over ssh, and make a cluster",
         setup_main, NULL, false, "Machines and access"},
        {"machine", "faering machine", NULL, "list, drain and remove the cluster's machines",
         machine_group_main, machine_group_verbs, false, NULL},
        {"cluster", "faering cluster", NULL, "create, join, leave and recover the cluster by hand",
         cluster_group_main, cluster_verbs, false, NULL},
        {"context", "faering context", NULL, "manage a cluster from this computer, such as a laptop",
         context_group_main, context_verbs, false, NULL},
        {"cert", "faering cert", NULL, "create, list and revoke the certificates of clients",
         cert_group_main, cert_verbs, false, NULL},
        {"host", "faering host", NULL, "show and change this machine's version and identity",
         host_group_main, host_verbs, true, NULL},
        {"local", "faering local", NULL, "try a cluster of test machines on this computer",
         local_group_main, machine_verbs, true, NULL},

        {"fleet", "faering fleet", "fleetctl", "run systemd units across the machines",
         fleet_group_main, fleet_verbs, false, "The parts underneath, which also run under the names in brackets"},
        {"containers", "faering containers", "docker", "manage containers and images on this machine",
         containers_group_main, containers_verbs, true, NULL},
        {"store", "faering store", "etcdctl", "read and write the keys that all machines share",
         store_group_main, NULL, false, NULL},
        {"boot", "faering boot", "coreos-cloudinit", "check and apply a machine's cloud-config",
         boot_group_main, boot_verbs, true, NULL},
};

static const TopCommand *find_command(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                if (str_equals(commands[i].name, name))
                        return &commands[i];
        return NULL;
}

static int print_help(void) {
        static const Option options[] = {
                {.name = "context", .argument = "NAME", .help = "use the cluster of this context"},
                {.name = "version", .help = "print the version"},
                {.name = "help", .letter = 'h', .help = "print this help"},
                {0},
        };
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        help_begin(&text, "Runs Compose applications and systemd units on a cluster of Linux machines.",
                   "faering [--context NAME] COMMAND [ARGUMENTS]");
        for (const TopCommand *command = commands; command < commands + ARRAY_SIZE(commands); command++) {
                if (command->heading)
                        (void)buffer_printf(&text, "\n%s:\n", command->heading);
                (void)buffer_printf(&text, "  %-11s %s", command->name, command->summary);
                if (command->personality)
                        (void)buffer_printf(&text, " (%s)", command->personality);
                (void)buffer_append_byte(&text, '\n');
        }
        (void)options_format_help(options, "--", &text);
        printf("%s\n\"faering COMMAND --help\" describes a command.\n"
               "\"faering help connecting\" describes other ways to reach a cluster.\n",
               text_of(&text));
        return CLI_OK;
}

/* "help [COMMAND [VERB]]". Further words are not passed on, because --help could then be an argument of the verb. */
static int run_help(char **words) {
        const TopCommand *command = words[0] ? find_command(words[0]) : NULL;
        char help[] = "--help";

        if (words[0] && str_equals(words[0], "connecting")) {
                fleet_print_connecting_help();
                return CLI_OK;
        }
        if (!command)
                return print_help();
        if (words[1] && words[1][0] != '-')
                return command->main(command->program, 3, (char *[]){words[0], words[1], help, NULL});
        return command->main(command->program, 2, (char *[]){words[0], help, NULL});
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

        if (hints_find(PROGRAM, name, found))
                return;
        if (find_command(name)) {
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

/* A script or a sourced file with CRLF leaves a CR that nobody sees. The argument is not shown, since it may be a secret. */
static void warn_of_carriage_returns(int argc, char **argv) {
        for (int i = 1; i < argc && !str_equals(argv[i], "--"); i++)
                if (str_ends_with(argv[i], "\r"))
                        cli_complain(PROGRAM, "warning: argument %d ends with a carriage return (CR), which counts as a part of it. "
                                              "If it comes from a script or a file, save that with LF line ends", i);
}

/* Under Compose, these words are about the application. Scripts that use the older spelling get no warning. */
static void warn_of_local_verb(const Verb *verb) {
        _cleanup_buffer_ Buffer meant = BUFFER_INIT;

        if (isatty(STDERR_FILENO) && hints_find(PROGRAM, verb->name, &meant))
                cli_complain(PROGRAM, "warning: this is \"faering local %s\", which is for test machines on this computer; did you mean %s?",
                             verb->name, text_of(&meant));
}

static int run(int argc, char **argv) {
        const char *name = argc > 0 ? basename(argv[0]) : PROGRAM;
        Error error = ERROR_NONE;
        const Verb *verb;

        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                if (commands[i].personality && str_equals(name, commands[i].personality))
                        return commands[i].main(commands[i].personality, argc, argv);
        warn_of_carriage_returns(argc, argv);
        verb_set_finder(find_elsewhere);
        if (context_take_option(&argc, argv, &error) < 0)
                return cli_refuse(PROGRAM, "%s", error.text);
        if (argc < 2 || str_equals(argv[1], "--help") || str_equals(argv[1], "-h"))
                return print_help();
        if (str_equals(argv[1], "help"))
                return run_help(argv + 2);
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
        warn_of_local_verb(verb);
        return context_refuse(PROGRAM, argc - 1, argv + 1) ?: machine_verb_main(PROGRAM, verb, argc - 1, argv + 1);
}

int main(int argc, char **argv) {
        (void)signal(SIGPIPE, SIG_IGN);
        context_ui = cli_ui(PROGRAM);
        script_set_runner(run);
        return cli_end(run(argc, argv));
}
