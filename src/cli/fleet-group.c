/* Runs a group whose verbs talk to fleet: sorts the options, follows the context, and connects. */
#include "cli/fleet-group.h"

#include <errno.h>

#include "base/help.h"
#include "base/text.h"
#include "base/service-names.h"
#include "base/version.h"
#include "cli/fleet-context.h"
#include "cli/fleet-ssh.h"
#include "cli/hints.h"
#include "client/fleet/names.h"

#define MORE_OPTIONS "\"faering help connecting\" lists the options for connecting."

#define CONNECTING_OPTIONS(group)                                                                                      \
        OPTIONS_HEADING("Options for connecting"),                                                                     \
        {"endpoint", 0, OPTION_STRING, "URL", "FLEETCTL_ENDPOINT",                                                     \
         "address of faering-fleet (default: unix:///run/faering/fleet.sock)", &(group)->client.endpoint_text, NULL},  \
        {"request-timeout", 0, OPTION_DURATION, "TIME", "FLEETCTL_REQUEST_TIMEOUT",                                    \
         "how long to wait for an answer of faering-fleet (default: 30s)", &(group)->client.request_timeout, NULL},    \
        {"cert-file", 0, OPTION_STRING, "FILE", "FLEETCTL_CERT_FILE",                                                  \
         "client certificate for an https:// endpoint", &(group)->client.tls.cert_file, NULL},                         \
        {"key-file", 0, OPTION_STRING, "FILE", "FLEETCTL_KEY_FILE",                                                    \
         "private key of the certificate", &(group)->client.tls.key_file, NULL},                                       \
        {"ca-file", 0, OPTION_STRING, "FILE", "FLEETCTL_CA_FILE",                                                      \
         "CA certificates to trust (default: the system's)", &(group)->client.tls.ca_file, NULL},                      \
        OPTIONS_HEADING("Options for connecting by SSH"),                                                              \
        FLEET_SSH_OPTIONS((group)->ssh, true)

/* Verbs that do not talk to the API. */
static bool is_local(const Verb *verb) {
        return str_equals(verb->name, "fd-forward") || str_equals(verb->name, "verify");
}

/* Not fleetctl's: a beginning that was clear there still is. */
static bool is_own(const char *name) {
        return slice_find_word(slice_from("cordon drain explain lint logs plan rebalance top uncordon update whatif"), ' ', slice_from(name)) >= 0;
}

static const Verb *find_verb(const Verb *verbs, const char *name) {
        const Verb *exact = verb_find(verbs, name, false), *found = NULL;

        for (const Verb *verb = verbs; !exact && verb->name; verb++) {
                if (is_own(verb->name) || !str_starts_with(verb->name, name))
                        continue;
                if (found)
                        return NULL;
                found = verb;
        }
        return exact ?: found ?: verb_find(verbs, name, true);
}

/* What users of docker and kubectl type first. */
static const char *spell_out(const FleetGroup *group, const char *name) {
        if (group->old || !verb_find(group->verbs, "list-units", false))
                return name;
        return str_equals(verb_spell_out(name), "list") ? "list-units" : str_equals(verb_spell_out(name), "remove") ? "destroy" : name;
}

static void write_with_names(const Ui *ui, UiKind kind, const char *text) {
        const FleetGroup *group = container_of(ui, FleetGroup, ui);
        _cleanup_free_ char *renamed = kind == UI_PROBLEM ? service_names_apply(&group->services, text) : NULL;
        _cleanup_free_ char *named = renamed ? machine_names_apply(fleet_names(), renamed) : NULL;

        if (kind != UI_PROBLEM || !str_equals(ui->program, "fleetctl")) {
                cli_ui_write(ui, kind, named ?: text);
                return;
        }
        (void)fflush(stdout);
        (void)fprintf(stderr, "%s\n", text);
}

/* What "fleetctl" says of too few or too many arguments. */
static int refuse_as_fleetctl(const VerbCall *call) {
        static const struct {
                const char *synopsis, *needs;
        } texts[] = {
                {"UNIT", "one unit"},
                {"MACHINE…", "at least one machine: its name, its address or the start of its ID"},
                {"MACHINE|UNIT [COMMAND…]", "a machine or a unit"},
                {"SOCKET", "the path of one socket"},
                {NULL, "at least one unit"},
        }, *text = texts;

        while (text->synopsis && !str_equals(text->synopsis, call->verb->arguments))
                text++;
        (void)fprintf(stderr, "%s needs %s\n", call->verb->name, text->needs);
        return CLI_USAGE;
}

static VerbCall make_call(const FleetGroup *group, const Verb *verb, int argc, char **argv) {
        VerbCall call = verb_call(verb, group->about ? group->program : "faering", argc, argv);

        call.refuse_as_old = group->old ? refuse_as_fleetctl : NULL;
        call.more_options = group->old || is_local(verb) ? NULL : MORE_OPTIONS;
        return call;
}

static int run_verb(FleetGroup *group, const Verb *verb, int argc, char **argv) {
        VerbCall call = make_call(group, verb, argc, argv);
        Error error = ERROR_NONE;
        int code;

        if (is_local(verb) && argc >= 2 && str_equals(argv[1], "--help")) {
                (void)verb_read_options(&call, NULL);
                string_list_deinit(&call.arguments);
                return call.exit_code;
        }
        if (is_local(verb))
                return verb_run(call, group);
        group->client.is_tunnelled = group->ssh.tunnel && *group->ssh.tunnel;
        code = fleet_follow_context(group, verb, argc, argv);
        if (code != 0)
                return code;
        if (fleet_client_connect(&group->client, &error) < 0)
                return fleet_refuse(group, "%s", error.text[0] ? error.text : "out of memory");
        code = fleet_tunnel_open(group);
        if (code == 0)
                code = verb_run(call, group);
        fleet_tunnel_close(group);
        return code;
}

void fleet_print_connecting_help(void) {
        FleetGroup unused = {0};
        const Option options[] = {CONNECTING_OPTIONS(&unused), {0}};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        help_begin(&text,
                   "Commands reach the cluster of this machine, or that of the selected context (see \"faering context --help\"). "
                   "You need these options only to connect in another way. They work with each command whose help refers to "
                   "them. Each also has a variable, such as FLEETCTL_CA_FILE for --ca-file.",
                   "faering COMMAND [OPTIONS]");
        (void)options_format_help(options, "--", &text);
        printf("%s", text_of(&text));
}

/* `options` begins with --version and --help. "fleetctl" has no other screen for the rest, so it lists them here. */
static void print_group_help(const FleetGroup *group, const Option *options) {
        const Option general[] = {options[0], options[1], {0}};

        verb_print_group_help(group->verbs, group->program, group->about ?: "", group->old ? options : general);
        if (!group->old)
                printf(MORE_OPTIONS "\n");
        printf("\n%s version %s\n", group->program, FAERING_VERSION);
}

/* "app up" was released as short for "app update", but a user of Compose means something else by it. */
static void warn_of_other_meaning(const FleetGroup *group, const Verb *verb, const char *typed) {
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;

        if (hints_find(group->program, typed, &commands))
                cli_complain(group->program, "warning: \"%s\" is short for \"%s\"; did you mean %s?", typed, verb->name, text_of(&commands));
}

/* help VERB. */
static int help_verb(FleetGroup *group, char *name) {
        const Verb *verb = find_verb(group->verbs, spell_out(group, name));

        if (verb)
                return verb_run(make_call(group, verb, 2, (char *[]){name, (char[]){"--help"}, NULL}), group);
        verb_complain(group->verbs, group->program, name);
        return CLI_USAGE;
}

/* ---- options of the group may stand anywhere, as with fleetctl ---- */

/* What the verb would take for a value of its own is left to it: of ssh's the first words only are options. */
static bool is_value_of_ssh(const char *before) {
        return str_equals(before, "--machine") || str_equals(before, "-m") || str_equals(before, "--unit") || str_equals(before, "-u") ||
               str_equals(before, "--ssh-port");
}

static const Option *find_option(const Option *options, const char *word) {
        size_t length = strcspn(word, "=");

        for (const Option *option = options; option->name; option++)
                if (option->letter && word[1] == option->letter && !word[2])
                        return option;
                else if (length > 2 && str_starts_with(word, "--") && strlen(option->name) == length - 2 && strncmp(word + 2, option->name, length - 2) == 0)
                        return option;
        return NULL;
}

static bool takes_next_word(const Option *option, const char *word) {
        return option->type != OPTION_SWITCH && !strchr(word, '=');
}

typedef struct Words {
        char **group, **verb; /* for the group; the verb and what is its own */
        size_t n_group, n_verb;
} Words;

/* Sorts argv[1..]. Options before the verb that are none of the group's are the verb's. */
static void sort_words(const Verb *verbs, const Option *options, int argc, char **argv, Words *words) {
        bool ended = false, ssh = false, have_verb = false;

        for (int i = 1; i < argc; i++) {
                const Option *option = ended || argv[i][0] != '-' ? NULL : find_option(options, argv[i]);

                if (option && !(have_verb && option->letter)) { /* --help and --version are the verb's */
                        words->group[words->n_group++] = argv[i];
                        if (takes_next_word(option, argv[i]) && i + 1 < argc)
                                words->group[words->n_group++] = argv[++i];
                } else if (!have_verb && argv[i][0] != '-') {
                        const Verb *verb = find_verb(verbs, argv[i]);

                        have_verb = true;
                        ssh = verb && str_equals(verb->name, "ssh");
                        memmove(words->verb + 1, words->verb, words->n_verb * sizeof(*words->verb));
                        words->verb[0] = argv[i];
                        words->n_verb++;
                } else {
                        ended = ended || str_equals(argv[i], "--") || (ssh && argv[i][0] != '-' && !is_value_of_ssh(argv[i - 1]));
                        words->verb[words->n_verb++] = argv[i];
                }
        }
        if (!have_verb) { /* who speaks to nobody speaks to the group */
                memcpy(words->group + words->n_group, words->verb, words->n_verb * sizeof(*words->verb));
                words->n_group += words->n_verb;
                words->n_verb = 0;
        }
}

static int group_run(FleetGroup *group, int argc, char **argv) {
        bool help = false, version = false;
        _cleanup_free_ char *unused = NULL, *unused_text = NULL;
        bool unused_switch;
        const Option options[] = {
                {"version", 'v', OPTION_SWITCH, NULL, NULL, "print the version", &version, NULL},
                {"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &help, NULL},
                CONNECTING_OPTIONS(group),
                {"driver", 0, OPTION_STRING, "NAME", "FLEETCTL_DRIVER", NULL, &unused, NULL},
                {"etcd-key-prefix", 0, OPTION_STRING, "KEY", "FLEETCTL_ETCD_KEY_PREFIX", NULL, &unused_text, NULL},
                {"experimental-api", 0, OPTION_SWITCH, NULL, "FLEETCTL_EXPERIMENTAL_API", NULL, &unused_switch, NULL},
                {"debug", 0, OPTION_SWITCH, NULL, "FLEETCTL_DEBUG", NULL, &unused_switch, NULL},
                {"h", 0, OPTION_SWITCH, NULL, NULL, NULL, &help, NULL},
                {"outage", 0, OPTION_DURATION, "TIME", NULL, NULL, &group->client.outage, NULL}, /* for cluster/system-services.c */
                /* old names */
                {"etcd-certfile", 0, OPTION_STRING, "FILE", "FLEETCTL_ETCD_CERTFILE", NULL, &group->client.tls.cert_file, NULL},
                {"etcd-keyfile", 0, OPTION_STRING, "FILE", "FLEETCTL_ETCD_KEYFILE", NULL, &group->client.tls.key_file, NULL},
                {"etcd-cafile", 0, OPTION_STRING, "FILE", "FLEETCTL_ETCD_CAFILE", NULL, &group->client.tls.ca_file, NULL},
                {0},
        };
        _cleanup_free_ char **room = calloc(2 * ((size_t)argc + 1), sizeof(*room));
        Words words = {.group = room ? room + 1 : NULL, .verb = room ? room + argc + 1 : NULL};
        _cleanup_string_list_ StringList unexpected = {0};
        Error error = ERROR_NONE;
        const Verb *verb;

        if (!room)
                return cli_fail(group->program, "out of memory");
        sort_words(group->verbs, options, argc, argv, &words);
        room[0] = argv[0];
        if (options_parse(options, OPTIONS_GNU, (int)words.n_group + 1, room, &unexpected, &error) < 0) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return CLI_USAGE;
        }
        if (unused && str_equals(unused, "etcd")) {
                cli_complain(group->program, "--driver etcd was removed: every command uses the faering-fleet API. "
                                             "Drop the flag; --endpoint selects a daemon on another machine");
                return CLI_USAGE;
        }
        if (unused && !str_equals(unused, "API")) {
                fleet_complain_either(group, "Unable to initialize client: unrecognized driver \"%s\"", "there is no driver \"%s\"; drop --driver",
                                      unused);
                return CLI_FAILED;
        }
        if (version || (words.n_verb > 0 && str_equals(words.verb[0], "version"))) {
                printf("%s version %s\n", group->program, FAERING_VERSION);
                return CLI_OK;
        }
        if (words.n_verb > 1 && str_equals(words.verb[0], "help"))
                return help_verb(group, words.verb[1]);
        if (help && words.n_verb > 0)
                return help_verb(group, words.verb[0]);
        if (help || words.n_verb == 0 || str_equals(words.verb[0], "help")) {
                print_group_help(group, options);
                return CLI_OK;
        }
        verb = find_verb(group->verbs, spell_out(group, words.verb[0]));
        if (!verb) {
                verb_complain(group->verbs, group->program, words.verb[0]);
                return CLI_USAGE;
        }
        warn_of_other_meaning(group, verb, words.verb[0]);
        return run_verb(group, verb, (int)words.n_verb, words.verb);
}

int fleet_group_init(FleetGroup *group, const char *program) {
        *group = (FleetGroup){.program = program, .old = str_equals(program, "fleetctl"), .ui = cli_ui(program), .ssh = {.strict = true}};
        group->ui.write = write_with_names;
        if (fleet_client_init(&group->client) < 0)
                return fleet_check(group, -ENOMEM);
        group->client.is_fleetctl = group->old;
        return 0;
}

void fleet_group_deinit(FleetGroup *group) {
        string_list_deinit(&group->services);
        fleet_client_deinit(&group->client);
        free(group->ssh.tunnel);
        free(group->ssh.user);
        free(group->ssh.known_hosts);
        free(group->ssh.timeout);
}

int fleet_group_main_of(const Verb *verbs, const char *about, const char *program, int argc, char **argv) {
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};
        int code = fleet_group_init(&group, program);

        group.verbs = verbs;
        group.about = about;
        return code ?: group_run(&group, argc, argv);
}

int fleet_command_main(const Verb *verbs, const char *program, int argc, char **argv) {
        _cleanup_free_ char **words = calloc((size_t)argc + 2, sizeof(*words));

        if (!words)
                return CLI_FAILED;
        words[0] = argv[0]; /* it names both the group and its only verb */
        memcpy(words + 1, argv, (size_t)argc * sizeof(*words));
        return fleet_group_main_of(verbs, NULL, program, argc + 1, words);
}
