/*
 * Reads the command line of a verb. How many arguments it takes follows from the synopsis in its
 * help, so the two cannot disagree.
 *
 * In a synopsis, [ ] is optional, … or ... repeats, and "--" stands before a command. An option, such
 * as "--to TIME", is no argument; the verb itself checks that it is given.
 */
#include <errno.h>

#include "cli/verb.h"

enum { OPTIONS_WITH_HELP_MAX = 128 };

typedef struct ArgumentCount {
        size_t least, most;
} ArgumentCount;

/* Also appends to `missing` the required words that follow the first `given`. */
static ArgumentCount count_synopsis(const char *synopsis, size_t given, Buffer *missing) {
        Slice rest = slice_from(synopsis), word;
        bool is_open = strstr(synopsis, "…") || strstr(synopsis, "...") || strstr(synopsis, "-- ");
        bool is_value = false;
        ArgumentCount count = {0};
        int depth = 0;

        while (*synopsis && slice_split(&rest, ' ', &word)) {
                const bool is_option = word.length > 2 && str_starts_with(word.data, "--");
                const bool is_argument = !is_option && !is_value && !slice_equals(word, slice_from("--"));
                bool is_required = false;

                is_value = is_option;
                for (size_t i = 0; i < word.length; i++) {
                        is_required |= depth == 0 && word.data[i] != '[';
                        depth += (word.data[i] == '[') - (word.data[i] == ']');
                }
                count.most += is_argument;
                if (!is_argument || !is_required)
                        continue;
                if (count.least >= given)
                        (void)buffer_printf(missing, " %.*s", (int)word.length, word.data);
                count.least++;
        }
        if (is_open)
                count.most = SIZE_MAX;
        return count;
}

/* Its messages repeat no argument, since one may be a password or a secret URL. */
bool verb_check_arguments(VerbCall *call) {
        const Verb *verb = call->verb;
        const size_t given = call->arguments.length;
        _cleanup_buffer_ Buffer missing = BUFFER_INIT;
        ArgumentCount count = count_synopsis(verb->arguments, given, &missing);

        if (verb->flags & VERB_TAKES_ONE_MORE)
                count.most++;
        if (given >= count.least && (given <= count.most || (verb->flags & VERB_PASSES_REST)))
                return true;
        if (given > count.most && (verb->flags & VERB_IGNORES_SURPLUS)) {
                if (!call->refuse_as_old)
                        cli_complain(call->program,
                                     "%s: warning: it takes %zu of the %zu arguments, and ignores the rest", verb->name,
                                     count.most, given);
                return true;
        }
        if (call->refuse_as_old) {
                call->exit_code = call->refuse_as_old(call);
                return false;
        }
        if (given < count.least)
                cli_complain(call->program, "%s: missing%s", verb->name, buffer_string(&missing) ?: "");
        else
                cli_complain(call->program, "%s: too many arguments: it takes %zu, and got %zu", verb->name, count.most,
                             given);
        (void)fprintf(stderr, "Usage: %s %s [OPTIONS]%s%s\nExample: %s %s\n", call->program, verb->name,
                      *verb->arguments ? " " : "", verb->arguments, call->program, verb->example);
        if (call->hint)
                (void)fprintf(stderr, "%s\n", call->hint);
        call->exit_code = CLI_USAGE;
        return false;
}

int verb_set_form(void *target, const char *value, Error *error) {
        bool *json = target;

        *json = str_equals(value, "json");
        return *json || str_equals(value, "text") || str_equals(value, "table")
                       ? 0
                       : error_set(error, -EINVAL, "unknown output format \"%s\": use text or json", value);
}

static const Option *find_option(const Option *options, const char *name) {
        for (const Option *option = options; option && option->name; option++)
                if (str_equals(option->name, name))
                        return option;
        return NULL;
}

/* The option that takes the value "json". The --output of "docker save" names a file. */
static const Option *find_form_option(const Option *options) {
        const Option *option = find_option(options, "output") ?: find_option(options, "format");

        return option && option->help && strstr(option->help, "json") ? option : NULL;
}

bool verb_read_options(VerbCall *call, const Option *options) {
        const Verb *verb = call->verb;
        const OptionsFlags flags = verb->flags & VERB_PASSES_REST ? OPTIONS_STOP_AT_ARGUMENT : OPTIONS_GNU;
        const Option *form = find_form_option(options), *json = find_option(options, "json");
        Option table[OPTIONS_WITH_HELP_MAX];
        Error error = ERROR_NONE;
        bool help = false, as_json = false;
        size_t count = 0;

        for (const Option *option = options; option && option->name && count + 4 < ARRAY_SIZE(table); option++)
                table[count++] = *option;
        if ((form || json) && !find_option(options, "output"))
                table[count++] = (Option)VERB_FORM_OPTION(*(json ? (bool *)json->target : &as_json));
        if (form && !json)
                table[count++] =
                        (Option){"json", 0, OPTION_SWITCH, NULL, NULL, "short for --output json", &as_json, NULL};
        table[count++] = (Option){"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &help, NULL};
        table[count] = (Option){0};
        if (options_parse(table, flags, call->argc, call->argv, &call->arguments, &error) < 0 ||
            (as_json && form && options_set(table, form->name, "json", &error) < 0)) {
                (void)verb_fail(call, &error);
                call->exit_code = CLI_USAGE;
                return false;
        }
        if (!help)
                return true;
        verb_print_help(call, table);
        call->printed_help = true;
        call->exit_code = CLI_OK;
        return false;
}

bool verb_read(VerbCall *call, const Option *options) {
        return verb_read_options(call, options) && verb_check_arguments(call);
}
