#include "cli/store/store.h"

#include "base/help.h"
#include "base/text.h"
#include "base/version.h"
#include "cli/store/etcdctl.h"

#define AT(member) offsetof(StoreGroup, member)

const StoreFlag store_global_flags[] = {
        {"debug", NULL, STORE_FLAG_SWITCH, AT(debug), NULL, "print each request as a curl command, without secrets",
         "output cURL commands which can be used to reproduce the request", NULL, NULL},
        {"no-sync", NULL, STORE_FLAG_SWITCH, AT(no_sync), NULL,
         "use only the given endpoints, not the member list of the cluster",
         "don't synchronize cluster information before sending request", NULL, NULL},
        {"output", "o", STORE_FLAG_TEXT, AT(output_name), "FORM", "output format: simple, extended or json",
         "output response in the given format (simple, `extended` or `json`)", "simple", "\"simple\""},
        {"discovery-srv", "D", STORE_FLAG_TEXT, AT(discovery_srv), "DOMAIN",
         "find endpoints with the SRV records of this domain",
         "domain name to query for SRV records describing cluster endpoints", NULL, NULL},
        {"insecure-discovery", NULL, STORE_FLAG_SWITCH, AT(insecure_discovery), NULL,
         "also use endpoints without TLS from SRV records", "accept insecure SRV records describing cluster endpoints",
         NULL, NULL},
        {"peers", "C", STORE_FLAG_TEXT, AT(peers), "URLS", NULL, "DEPRECATED - \"--endpoints\" should be used instead",
         NULL, NULL},
        {"endpoint", NULL, STORE_FLAG_TEXT, AT(endpoint), "URLS", NULL,
         "DEPRECATED - \"--endpoints\" should be used instead", NULL, NULL},
        {"endpoints", NULL, STORE_FLAG_TEXT, AT(endpoints), "URLS",
         "addresses of members, separated by commas (default: http://127.0.0.1:2379,http://127.0.0.1:4001)",
         "a comma-delimited list of machine addresses in the cluster (default: "
         "\"http://127.0.0.1:2379,http://127.0.0.1:4001\")",
         NULL, NULL},
        {"cert-file", NULL, STORE_FLAG_TEXT, AT(tls.cert_file), "FILE", "client certificate for an https:// endpoint",
         "identify HTTPS client using this SSL certificate file", NULL, NULL},
        {"key-file", NULL, STORE_FLAG_TEXT, AT(tls.key_file), "FILE", "private key of the certificate",
         "identify HTTPS client using this SSL key file", NULL, NULL},
        {"ca-file", NULL, STORE_FLAG_TEXT, AT(tls.ca_file), "FILE", "CA certificates to trust (default: the system's)",
         "verify certificates of HTTPS-enabled servers using this CA bundle", NULL, NULL},
        {"username", "u", STORE_FLAG_TEXT, AT(username), "NAME[:PASSWORD]",
         "user name; asks for the password if it is missing",
         "provide username[:password] and prompt if password is not supplied.", NULL, NULL},
        {"timeout", NULL, STORE_FLAG_TIME, AT(timeout), "TIME", "time limit for each member (default: 2s)",
         "connection timeout per request", NULL, "2s"},
        {"total-timeout", NULL, STORE_FLAG_TIME, AT(total_timeout), "TIME",
         "time limit for the whole command, except watches (default: 5s)",
         "timeout for the command execution (except watch)", NULL, "5s"},
        {"json", NULL, STORE_FLAG_SWITCH, AT(json), NULL, "short for --output json", NULL, NULL, NULL},
        {"no-legend", NULL, STORE_FLAG_SWITCH, AT(no_legend), NULL, "omit the header line of tables", NULL, NULL,
         NULL},
        {0},
};

/* ---- our own voice: help ---- */

#define MORE_OPTIONS "\"faering store --help\" lists the options for connecting."

enum { OPTIONS_MAX = 64 };

static void format_verbs(const char *group, Buffer *text) {
        size_t column = 0;

        for (int pass = 0; pass < 2; pass++)
                for (const StoreCommand *const *at = store_verbs; *at; at++) {
                        const StoreCommand *verb = *at;
                        char left[128];

                        if (group && (!verb->group || !str_equals(verb->group, group)))
                                continue;
                        (void)snprintf(left, sizeof(left), "%s%s%s %s", verb->group ?: "", verb->group ? " " : "",
                                       verb->alias ?: verb->name, verb->arguments);
                        if (pass == 0)
                                column = help_widen(column, left);
                        else
                                help_row(text, column, left, verb->summary);
                }
}

static bool is_for_connecting(const Option *option) {
        static const char names[] = "ca-file cert-file debug discovery-srv endpoints insecure-discovery key-file no-sync timeout "
                                    "total-timeout username";

        return slice_find_word(slice_from(names), ' ', slice_from(option->name)) >= 0;
}

/* Only the group's first screen lists the options for connecting. */
static void format_options(const Option *options, bool is_first_screen, Buffer *text) {
        Option shown[OPTIONS_MAX + 2] = {{0}};
        size_t count = 0;

        for (const Option *option = options; option->name; option++)
                if (!is_for_connecting(option))
                        shown[count++] = *option;
        if (is_first_screen)
                shown[count++] = (Option)OPTIONS_HEADING("Options for connecting");
        for (const Option *option = options; is_first_screen && option->name; option++)
                if (is_for_connecting(option))
                        shown[count++] = *option;
        (void)options_format_help(shown, "--", text);
        if (!is_first_screen)
                (void)buffer_append_string(text, "\n" MORE_OPTIONS "\n");
}

static int print_group_help(const StoreGroup *group, const StoreCommandGroup *below, const Option *options) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        help_begin(&text, below ? below->summary : "Manages keys and members of the replicated store.",
                   "%s %s%s[OPTIONS] COMMAND [ARGUMENTS]", group->program, below ? below->name : "", below ? " " : "");
        (void)buffer_append_string(&text, "\nCommands:\n");
        format_verbs(below ? below->name : NULL, &text);
        format_options(options, !below, &text);
        printf("%s\n\"%s COMMAND --help\" describes a command.\n", text_of(&text), group->program);
        return CLI_OK;
}

static int print_verb_help(const StoreGroup *group, const StoreCommand *verb, const Option *options) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        help_begin(&text, verb->summary, "%s %s%s%s [OPTIONS] %s", group->program, verb->group ?: "", verb->group ? " " : "",
                   verb->alias ?: verb->name, verb->arguments);
        format_options(options, false, &text);
        printf("%s\nExample:\n  %s %s\n", text_of(&text), group->program, verb->example);
        return CLI_OK;
}

/* ---- our own voice: parsing ---- */

static int complain_verb(const StoreGroup *group, const char *below, const char *word) {
        const char *nearest = store_verb_suggest(below, word), *space = below ? " " : "";

        if (!below && verb_complain_elsewhere(group->program, word))
                return CLI_USAGE;
        if (nearest)
                cli_complain(group->program, "unknown command \"%s%s%s\"; did you mean \"%s%s%s\"?", below ?: "", space,
                             word, below ?: "", space, nearest);
        else
                cli_complain(group->program, "unknown command \"%s%s%s\"; see \"%s%s%s "
                                             "--help\"", below ?: "", space, word,
                             group->program, space, below ?: "");
        return CLI_USAGE;
}

static int choose_output(StoreGroup *group) {
        static const char *const names[] = {"simple", "extended", "json"};

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (str_equals(group->json ? "json" : group->output_name ?: "simple", names[i])) {
                        group->output = (StoreOutput)i;
                        return 0;
                }
        return cli_refuse(group->program, "--output must be simple, extended or json, not \"%s\"", group->output_name);
}

/* As in etcd, an expiry after the year 2262 wraps around, and the key may be deleted at once. */
static void limit_ttl(const StoreGroup *group, StoreArguments *arguments) {
        const int64_t most = INT64_C(200) * (365 * 24 + 6) * 3600;

        if ((int64_t)arguments->ttl <= most)
                return;
        cli_complain(group->program, "warning: --ttl is cut to its limit of 200 years; without --ttl, a key never expires");
        arguments->ttl = (uint64_t)most;
}

/* The verb's own flags and, behind the verb too, the global ones. */
static int run_verb(StoreGroup *group, const StoreCommand *verb, int argc, char **argv) {
        _cleanup_(store_arguments_deinit) StoreArguments arguments = STORE_ARGUMENTS_INIT;
        Option options[OPTIONS_MAX];
        Error error = ERROR_NONE;
        size_t count = 0;

        if (!store_flags_to_options(verb->flags, &arguments, options, OPTIONS_MAX - 1, &count) ||
            !store_flags_to_options(store_global_flags, group, options, OPTIONS_MAX - 1, &count))
                return CLI_FAILED;
        options[count++] = (Option){"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &group->help, NULL};
        options[count] = (Option){0};
        if (options_parse(options, OPTIONS_GNU, argc, argv, &arguments.words, &error) < 0)
                return cli_refuse(group->program, "%s: %s", verb->name, error.text[0] ? error.text : "out of memory");
        if (group->help)
                return print_verb_help(group, verb, options);
        if (verb_check_script(group->program, verb->name) != 0)
                return CLI_FAILED;
        arguments.verb = verb;
        limit_ttl(group, &arguments);
        return choose_output(group) != 0 ? CLI_USAGE : verb->run(group, &arguments);
}

static int run(StoreGroup *group, int argc, char **argv) {
        _cleanup_string_list_ StringList words = {0};
        const StoreCommandGroup *below;
        Option options[OPTIONS_MAX];
        Error error = ERROR_NONE;
        const StoreCommand *verb;
        size_t count = 0;
        int first;

        if (!store_flags_to_options(store_global_flags, group, options, OPTIONS_MAX - 2, &count))
                return CLI_FAILED;
        options[count++] =
                (Option){"version", 'v', OPTION_SWITCH, NULL, NULL, "print the version", &group->version, NULL};
        options[count++] = (Option){"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &group->help, NULL};
        options[count] = (Option){0};
        if (options_parse(options, OPTIONS_STOP_AT_ARGUMENT, argc, argv, &words, &error) < 0)
                return cli_refuse(group->program, "%s", error.text[0] ? error.text : "out of memory");
        if (group->version || (words.length > 0 && str_equals(words.items[0], "version"))) {
                printf("%s %s\nAPI version: 2\n", group->program, FAERING_VERSION);
                return CLI_OK;
        }
        if (group->help || words.length == 0 || str_equals(words.items[0], "help"))
                return print_group_help(group, NULL, options);
        first = argc - (int)words.length;
        verb = store_verb_find(NULL, words.items[0], true);
        if (verb)
                return run_verb(group, verb, argc - first, argv + first);
        below = store_verb_group_find(words.items[0]);
        if (!below)
                return complain_verb(group, NULL, words.items[0]);
        if (words.length == 1 || str_equals(words.items[1], "--help") || str_equals(words.items[1], "-h"))
                return print_group_help(group, below, options);
        verb = store_verb_find(below->name, words.items[1], true);
        return verb ? run_verb(group, verb, argc - first - 1, argv + first + 1)
                    : complain_verb(group, below->name, words.items[1]);
}

/* ---- the group ---- */

static void group_deinit(StoreGroup *group) {
        group->http = store_http_free(group->http);
        (void)uv_run(&group->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&group->loop);
        for (const StoreFlag *flag = store_global_flags; flag->name; flag++)
                if (flag->type == STORE_FLAG_TEXT)
                        free(*(char **)(void *)((char *)group + flag->offset));
        group->tls.context = tls_context_free(group->tls.context);
}

int store_group_main(const char *program, int argc, char **argv) {
        StoreGroup group = {.program = program, .timeout = 2 * USEC_PER_SEC, .total_timeout = 5 * USEC_PER_SEC};
        int code;

        group.old = str_equals(program, "etcdctl");
        if (uv_loop_init(&group.loop) < 0)
                return CLI_FAILED;
        code = group.old ? store_old_main(&group, argc, argv) : run(&group, argc, argv);
        group_deinit(&group);
        return code;
}
