/*
 * Reads the command line of a deploy key by a list of what is allowed. The verbs never see the sender's own words, but a
 * line that is written again from the list. So an option that a verb learns later is refused until it is added here.
 */
#include "cli/gate/command.h"

#include <assert.h>
#include <errno.h>

#include "app/model/names.h"
#include "base/deploy-keys.h"
#include "base/encode.h"
#include "base/help.h"
#include "base/options.h"
#include "base/text.h"
#include "base/version.h"

enum { GATE_OPTIONS_MAX = 16, NO_LIMIT = GATE_COMMAND_MAX };

typedef struct GateOption {
        const char *name; /* NULL ends the list */
        char letter;
        const char *argument, *help;
} GateOption;

typedef enum GateAccess { GATE_READS, GATE_READS_SETTINGS, GATE_CHANGES, GATE_REMOVES, GATE_DEPLOYS } GateAccess;

typedef struct GateVerb {
        const char *name, *runs;
        const char *arguments; /* after the application */
        size_t most;           /* of them */
        GateAccess access;
        const char *summary;
        const GateOption *options;
} GateVerb;

#define DRY_RUN {"dry-run", 0, NULL, "only show what would happen"}
#define WAIT {"wait", 0, "TIME", "how long to wait for a service to become healthy"}
#define NO_ROLLBACK {"no-rollback", 0, NULL, "do not roll back if a service fails"}
#define YES {"yes", 'y', NULL, NULL}

static const GateOption of_deploy[] = {
        {"file", 'f', "FILE", "a Compose file in the archive; later ones override earlier ones"},
        {"env", 'e', "NAME=VALUE", "set a variable for this deploy"},
        {"env-file", 0, "FILE", "read variables from this file of the archive instead of .env"},
        {"profile", 0, "NAME", "also deploy the services of this profile"},
        {"only", 0, "SERVICE", "deploy this service, and leave the others as they are"},
        {"pull", 0, NULL, "take the newest image of each tag, and newer editions"},
        {"no-cache", 0, NULL, "build the images without the cache"},
        {"recreate", 0, NULL, "make new containers even if nothing has changed"},
        {"delete-files", 0, NULL, "remove from writable folders the files that the archive has lost"},
        {"subject", 0, "TEXT", "what the list of versions shows beside the commit"},
        WAIT,
        NO_ROLLBACK,
        DRY_RUN,
        YES,
        {0},
};
static const GateOption of_rollback[] = {
        {"keep-variables", 0, NULL, "give that version today's stored variables"}, WAIT, NO_ROLLBACK, DRY_RUN, YES, {0},
};
static const GateOption of_restart[] = {DRY_RUN, {0}};
static const GateOption of_remove[] = {YES, {0}};
static const GateOption of_listing[] = {{"output", 'o', "FORM", "text or json"}, {"json", 0, NULL, NULL}, {0}};
static const GateOption of_versions[] = {
        {"failed", 0, NULL, "list the last failed deploys, with the end of their output"},
        {"output", 'o', "FORM", "text or json"},
        {"json", 0, NULL, NULL},
        {0},
};
static const GateOption of_logs[] = {
        {"follow", 'f', NULL, "follow the logs until interrupted"},
        {"lines", 'n', "N", "show the last N lines of each instance"},
        {"tail", 0, "N", NULL},
        {"since", 0, "TIME", "only lines from this time on, such as 2h"},
        {"until", 0, "TIME", "only lines up to this time"},
        {"instance", 0, "N", "only this instance of the service"},
        {"output", 'o', "FORM", "short, short-iso, cat or json"},
        {0},
};

/* "logs" has no --grep, because a pattern can take any amount of the machine's time and memory. */
static const GateVerb verbs[] = {
        {"deploy", "deploy", "", 0, GATE_DEPLOYS, "deploy the tar archive on standard input", of_deploy},
        {"rollback", "rollback", " [VERSION]", 1, GATE_CHANGES, "go back to an earlier version", of_rollback},
        {"restart", "restart", " [SERVICE…]", NO_LIMIT, GATE_CHANGES, "restart the instances one by one", of_restart},
        {"remove", "remove", "", 0, GATE_REMOVES, "remove the preview with all its data", of_remove},
        {"ps", "ps", "", 0, GATE_READS, "list the instances", of_listing},
        {"status", "ps", "", 0, GATE_READS, "list the instances, as ps does", of_listing},
        {"logs", "logs", " [SERVICE…]", NO_LIMIT, GATE_READS, "show what the services have written", of_logs},
        {"versions", "versions", "", 0, GATE_READS, "list the versions that are kept", of_versions},
        {"diff", "diff", " [FROM [TO]]", 2, GATE_READS_SETTINGS, "name what differs between two versions", of_listing},
};

void gate_command_deinit(GateCommand *command) {
        string_list_deinit(&command->words);
        free(command->application);
        free(command->help);
        free(command->cluster);
        free(command->members);
        *command = (GateCommand){0};
}

/* ssh joins its arguments with blanks, and leaves the quotes to a shell. This takes a shell's quotes, and expands nothing. */
static int split(const char *text, StringList *words, Error *error) {
        while (*(text += strspn(text, " \t"))) {
                _cleanup_buffer_ Buffer word = BUFFER_INIT;
                char quote = '\0';

                for (; *text && (quote || !strchr(" \t", *text)); text++) {
                        if (!quote && *text == '\r')
                                return error_set(error, -EINVAL,
                                                 "the command has a carriage return (CR). If it comes from a script or "
                                                 "a file, save that with LF line ends");
                        if (!quote && strchr(";&|<>`\n", *text))
                                return error_set(error, -EINVAL,
                                                 "there is no shell here. Give one command, and put signs such as ; | "
                                                 "and > in quotes if they belong to a value");
                        if (*text == quote)
                                quote = '\0';
                        else if (!quote && strchr("'\"", *text))
                                quote = *text;
                        else if (*text == '\\' && text[1] && (!quote || (quote == '"' && strchr("\"\\$`", text[1]))))
                                (void)buffer_append_byte(&word, *++text);
                        else
                                (void)buffer_append_byte(&word, *text);
                }
                if (quote)
                        return error_set(error, -EINVAL, "the command has a quote that is not closed");
                if (buffer_failed(&word) || string_list_add(words, text_of(&word)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static bool has_verb(const DeployKey *key, const GateVerb *verb) {
        return verb->access != GATE_REMOVES || deploy_key_is_for_previews(key);
}

static bool may_use(const DeployKey *key, const GateVerb *verb) {
        return !key->is_read_only || verb->access == GATE_READS;
}

typedef struct CallText {
        char text[HELP_COLUMNS * 2];
} CallText;

/* What the user of the script types after "faering". */
static CallText text_of_call(const DeployKey *key, const GateVerb *verb) {
        CallText call;

        if (verb->access == GATE_DEPLOYS)
                (void)snprintf(call.text, sizeof(call.text), "deploy --name %s [FILE]", key->application);
        else
                (void)snprintf(call.text, sizeof(call.text), "%s%s %s%s",
                               str_equals(verb->name, "status") ? "" : "app ", verb->name, key->application,
                               verb->arguments);
        return call;
}

static const char *summary_for_script(const GateVerb *verb) {
        return verb->access == GATE_DEPLOYS ? "deploy the project of this folder" : verb->summary;
}

static int write_overview(const DeployKey *key, GateCommand *command) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *about = str_printf(
                "The key %s opens %s %s, and gives no shell.", key->name,
                deploy_key_is_for_previews(key) ? "its own previews named" : "the application", key->application);
        const size_t column = strlen("  rollback  [FROM [TO]]  ") + (command->is_from_script ? strlen("app ") : 0) +
                              min_of(strlen(key->application), (size_t)HELP_COLUMNS / 4);

        if (!about)
                return -ENOMEM;
        help_wrap(&text, 0, about);
        (void)buffer_append_string(&text, "\nCommands:\n");
        for (const GateVerb *verb = verbs; verb < verbs + ARRAY_SIZE(verbs); verb++) {
                _cleanup_free_ char *term = str_printf("%-8s %s%s", verb->name, key->application, verb->arguments);

                if (!term)
                        return -ENOMEM;
                if (!has_verb(key, verb) || !may_use(key, verb))
                        continue;
                if (command->is_from_script)
                        help_row(&text, column, text_of_call(key, verb).text, summary_for_script(verb));
                else
                        help_row(&text, column, term, verb->summary);
        }
        (void)buffer_append_string(&text, "\n\"COMMAND --help\" lists the options.\n");
        command->help = buffer_steal_string(&text, NULL);
        return command->help ? 0 : -ENOMEM;
}

static int write_help(const DeployKey *key, const GateVerb *verb, const Option *options, GateCommand *command) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (command->is_from_script)
                help_begin(&text, summary_for_script(verb), "faering %s [OPTIONS]", text_of_call(key, verb).text);
        else
                help_begin(&text, verb->summary, "ssh " DEPLOY_KEY_USER "@MACHINE %s %s%s [OPTIONS]", verb->name,
                           key->application, verb->arguments);
        (void)options_format_help(options, "--", &text);
        command->help = buffer_steal_string(&text, NULL);
        return command->help ? 0 : -ENOMEM;
}

/* An option of the list, and where it is written when it is given. */
typedef struct Passing {
        const GateOption *option;
        StringList *words;
} Passing;

static int pass_option(void *target, const char *value, Error *error) {
        const Passing *passing = target;

        if (string_list_take(passing->words,
                             str_printf("--%s%s%s", passing->option->name, value ? "=" : "", value ? value : "")) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        return 0;
}

/* The last option with a value that stands before the word, or NULL. */
static const GateOption *find_option_before(const GateVerb *verb, const StringList *given, const char *word) {
        const GateOption *found = NULL;

        for (size_t i = 1; i < given->length && !(found && str_equals(given->items[i], word)); i++)
                for (const GateOption *option = verb->options; option->name; option++) {
                        const char *text = given->items[i];
                        const bool is_long = str_starts_with(text, "--") && str_starts_with(text + 2, option->name) &&
                                             strchr("=", text[2 + strlen(option->name)]);
                        const bool is_short = option->letter && text[0] == '-' && text[1] == option->letter;

                        if (option->argument && (is_long || is_short))
                                found = option;
                }
        return found;
}

/* A word too many after an option is usually the rest of its value. */
static int refuse_word(const GateVerb *verb, const StringList *given, const char *word, const DeployKey *key,
                       Error *error) {
        const GateOption *option = word ? find_option_before(verb, given, word) : NULL;

        if (!option)
                return error_set(error, -EINVAL, "expected \"%s %s%s\"", verb->name, key->application, verb->arguments);
        return error_set(
                error, -EINVAL,
                "expected \"%s %s%s\", but there is also the word \"%.100s\". ssh removes one pair of quotes, so a "
                "value with blanks needs two, as in --%s \"'%stwo words'\"",
                verb->name, key->application, verb->arguments, word, option->name,
                strchr(option->argument, '=') ? "NAME=" : "");
}

/* The script's user may leave the application out, and a deploy takes it by --name, and a file as its argument. */
static int adapt_arguments(const GateVerb *verb, const DeployKey *key, const char *name, StringList *arguments,
                           GateCommand *command, Error *error) {
        const bool deploys = verb->access == GATE_DEPLOYS;
        _cleanup_string_list_ StringList all = {0};

        if (!deploys && arguments->length > 0 && (verb->most == 0 || deploy_key_opens(key, arguments->items[0])))
                return 0;
        if (!name && deploy_key_is_for_previews(key))
                return error_set(error, -EINVAL, "the key %s opens previews named %s, so name one%s", key->name,
                                 key->application, deploys ? " with --name" : "");
        if (deploys && arguments->length > 1)
                return error_set(error, -EINVAL, "give one FILE, or each of several with -f");
        if (deploys && arguments->length == 1 &&
            string_list_take(&command->words, str_printf("--file=%s", arguments->items[0])) < 0)
                return -ENOMEM;
        if (string_list_add(&all, name ?: key->application) < 0 ||
            string_list_add_all(&all, deploys ? NULL : arguments) < 0)
                return -ENOMEM;
        command->is_named = name;
        string_list_swap(arguments, &all);
        return 0;
}

static int read_verb(const GateVerb *verb, const StringList *given, const DeployKey *key, GateCommand *command,
                     Error *error) {
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_free_ char *name = NULL;
        Option options[GATE_OPTIONS_MAX + 4] = {{0}};
        Passing passing[GATE_OPTIONS_MAX];
        bool wants_help = false;
        size_t count = 0;
        int r;

        for (const GateOption *option = verb->options; option->name; option++, count++) {
                assert(count < GATE_OPTIONS_MAX);
                passing[count] = (Passing){option, &command->words};
                options[count] = (Option){option->name, option->letter, OPTION_CALL,     option->argument,
                                          NULL,         option->help,   &passing[count], pass_option};
        }
        if (command->is_from_script && verb->access == GATE_DEPLOYS) {
                options[count++] =
                        (Option){"name", 0, OPTION_STRING, "NAME", NULL, "name of the application", &name, NULL};
                options[count++] = (Option){"project-name", 'p', OPTION_STRING, "NAME", NULL, NULL, &name, NULL};
        }
        options[count] = (Option){"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &wants_help, NULL};
        if (string_list_add(&command->words, verb->runs) < 0)
                return -ENOMEM;
        r = options_parse(options, OPTIONS_GNU, (int)given->length, given->items, &arguments, error);
        if (r < 0)
                return error_prefix(error, r, "with a deploy key, %s takes only what \"%s --help\" lists", verb->name,
                                    verb->name);
        if (wants_help)
                return write_help(key, verb, options, command);
        r = command->is_from_script ? adapt_arguments(verb, key, name, &arguments, command, error) : 0;
        if (r < 0)
                return r;
        if (arguments.length == 0 || arguments.length - 1 > verb->most)
                return refuse_word(verb, given, arguments.length > 0 ? arguments.items[verb->most + 1] : NULL, key,
                                   error);
        if (deploy_key_is_for_previews(key) && !deploy_key_opens(key, arguments.items[0]))
                return error_set(
                        error, -EPERM,
                        "the key %s opens only previews named %s, and not \"%.100s\". A name has up to %d small "
                        "letters, digits and dashes, and does not end with a dash",
                        key->name, key->application, arguments.items[0], APP_NAME_MAX);
        if (!deploy_key_opens(key, arguments.items[0]))
                return error_set(error, -EPERM, "the key %s opens only the application %s, and not \"%.100s\"",
                                 key->name, key->application, arguments.items[0]);
        command->changes = verb->access >= GATE_CHANGES;
        command->takes_archive = verb->access == GATE_DEPLOYS;
        command->application = strdup(arguments.items[0]);
        if (!command->application || string_list_add(&command->words, "--") < 0)
                return -ENOMEM;
        return string_list_add_all(&command->words, &arguments);
}

enum { SCRIPT_CLUSTER = 2, SCRIPT_MEMBERS, SCRIPT_OWN_WORDS }; /* places in a command of the script */

/* Leaves the verb as the first word. -EINVAL with `error` for a command of another group. */
static int take_script_words(StringList *given, GateCommand *command, Error *error) {
        _cleanup_string_list_ StringList rest = {0};
        size_t first = SCRIPT_OWN_WORDS;
        const char *group = given->length > first ? given->items[first] : "help";

        if (given->length < first)
                return error_set(error, -EINVAL, "only the script uses \"" GATE_SCRIPT_WORDS "\"");
        command->cluster = strdup(given->items[SCRIPT_CLUSTER]);
        command->members = strdup(given->items[SCRIPT_MEMBERS]);
        if (!command->cluster || !command->members)
                return -ENOMEM;
        command->is_from_script = true;
        if (str_equals(group, "app"))
                first++;
        else if (slice_find_word(slice_from("deploy status help --help -h version --version"), ' ', slice_from(group)) <
                 0)
                return error_set(error, -EINVAL,
                                 "a deploy key has no command \"%.100s\"; \"faering help\" lists those that it has",
                                 group);
        for (size_t i = first; i < given->length; i++)
                if (string_list_add(&rest, given->items[i]) < 0)
                        return -ENOMEM;
        string_list_swap(given, &rest);
        return 0;
}

int gate_command_parse(const char *text, const DeployKey *key, GateCommand *command, Error *error) {
        _cleanup_string_list_ StringList given = {0};
        int r;

        if (strlen(text) > GATE_COMMAND_MAX || !utf8_is_valid(slice_from(text)))
                return error_set(error, -EINVAL, "a command must be UTF-8, and may have %d bytes", GATE_COMMAND_MAX);
        r = split(text, &given, error);
        if (r < 0)
                return r;
        r = str_starts_with(text, GATE_SCRIPT_WORDS " ") ? take_script_words(&given, command, error) : 0;
        if (r < 0)
                return r;
        if (command->is_from_script && given.length > 0 &&
            str_equals(given.items[0] + strspn(given.items[0], "-"), "version")) {
                command->help = str_printf("faering " VERSION_FORMAT "\n", version_commit);
                return command->help ? 0 : -ENOMEM;
        }
        if (given.length == 0 || slice_find_word(slice_from("help --help -h"), ' ', slice_from(given.items[0])) >= 0)
                return write_overview(key, command);
        for (const GateVerb *verb = verbs; verb < verbs + ARRAY_SIZE(verbs); verb++) {
                if (!str_equals(verb->name, given.items[0]) || !has_verb(key, verb))
                        continue;
                if (!may_use(key, verb))
                        return error_set(error, -EPERM, "the key %s is read-only, so it cannot use \"%s\"", key->name,
                                         verb->name);
                return read_verb(verb, &given, key, command, error);
        }
        return error_set(error, -EINVAL, "a deploy key has no command \"%.100s\"; \"%shelp\" lists those that it has",
                         given.items[0], command->is_from_script ? "faering " : "");
}
