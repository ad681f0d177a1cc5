/*
 * Reads the command line of a verb. How many arguments it takes follows from the synopsis that --help prints, so the two
 * cannot disagree. In a synopsis, [ ] is optional, … or ... repeats, and "--" stands before a command. An option, such
 * as "--to TIME", is no argument; the verb itself checks that it is given.
 */
#include "cli/verb.h"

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
                for (size_t i = count.most; i < given && !call->refuse_as_old; i++)
                        cli_complain(call->program, "%s: warning: ignoring the argument \"%s\"", verb->name,
                                     call->arguments.items[i]);
                return true;
        }
        if (call->refuse_as_old) {
                call->exit_code = call->refuse_as_old(call);
                return false;
        }
        if (given < count.least)
                cli_complain(call->program, "%s: missing%s", verb->name, buffer_string(&missing) ?: "");
        else
                cli_complain(call->program, "%s: unexpected argument \"%s\"", verb->name,
                             call->arguments.items[count.most]);
        (void)fprintf(stderr, "Usage: %s %s [OPTIONS]%s%s\nExample: %s %s\n", call->program, verb->name,
                      *verb->arguments ? " " : "", verb->arguments, call->program, verb->example);
        if (call->hint)
                (void)fprintf(stderr, "%s\n", call->hint);
        call->exit_code = CLI_USAGE;
        return false;
}

bool verb_read_options(VerbCall *call, const Option *options) {
        const OptionsFlags flags = call->verb->flags & VERB_PASSES_REST ? OPTIONS_STOP_AT_ARGUMENT : OPTIONS_GNU;

        if (verb_parse(call->verb, call->program, options, flags, call->argc, call->argv, &call->arguments,
                       &call->exit_code) == 0)
                return true;
        call->printed_help = call->exit_code == CLI_OK;
        return false;
}

bool verb_read(VerbCall *call, const Option *options) {
        return verb_read_options(call, options) && verb_check_arguments(call);
}
