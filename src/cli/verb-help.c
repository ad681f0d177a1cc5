/* Prints the help of a group and of a verb from their tables. */
#include "base/help.h"
#include "base/text.h"
#include "cli/verb.h"

typedef struct Synopsis {
        char text[128];
} Synopsis;

static Synopsis synopsis_of(const Verb *verb) {
        Synopsis result;

        (void)snprintf(result.text, sizeof(result.text), "%s%s%s", verb->name, *verb->arguments ? " " : "",
                       verb->arguments);
        return result;
}

void verb_print_group_help(const Verb *verbs, const char *program, const char *what, const Option *options) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        size_t column = 0;

        help_begin(&text, what, "%s [OPTIONS] COMMAND [ARGUMENTS]", program);
        (void)buffer_append_string(&text, "\nCommands:\n");
        for (const Verb *verb = verbs; verb->name; verb++)
                column = help_widen(column, synopsis_of(verb).text);
        for (const Verb *verb = verbs; verb->name; verb++)
                if (!verb_has_moved(program, verb->name))
                        help_row(&text, column, synopsis_of(verb).text, verb->summary);
        if (options)
                (void)options_format_help(options, "--", &text);
        printf("%s\n\"%s COMMAND --help\" describes a command.\n", text_of(&text), program);
}

void verb_print_help(const VerbCall *call, const Option *options) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const Verb *verb = call->verb;

        help_begin(&text, verb->summary, "%s %s [OPTIONS]%s%s", call->program, verb->name, *verb->arguments ? " " : "",
                   verb->arguments);
        (void)options_format_help(options, "--", &text);
        if (call->more_options)
                (void)buffer_printf(&text, "\n%s\n", call->more_options);
        printf("%s\nExample:\n  %s %s\n", text_of(&text), call->program, verb->example);
}
