#include "cli/verb.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <unistd.h>

#include "base/suggest.h"
#include "cli/confirm.h"

enum { VERBS_MAX = 64, OPTIONS_WITH_HELP_MAX = 128 };

static VerbFinder *find_elsewhere;

const char *verb_spell_out(const char *name) {
        return str_equals(name, "ls") ? "list" : str_equals(name, "rm") ? "remove" : name;
}

bool verb_has_moved(const char *program, const char *name) {
        if (str_equals(program, "faering fleet"))
                return slice_find_word(slice_from("cordon drain list-machines uncordon"), ' ', slice_from(name)) >= 0;
        return str_equals(program, "faering cluster") && str_equals(name, "remove");
}

const Verb *verb_find(const Verb *verbs, const char *name, bool allow_prefix) {
        const Verb *found = NULL;

        for (const Verb *verb = verbs; verb->name; verb++)
                if (str_equals(verb->name, name))
                        return verb;
        for (const Verb *verb = verbs; verb->name; verb++) {
                if (str_equals(verb->name, verb_spell_out(name)))
                        return verb;
                if (allow_prefix && str_starts_with(verb->name, name)) {
                        if (found)
                                return NULL;
                        found = verb;
                }
        }
        return found;
}

VerbCall verb_call(const Verb *verb, const char *program, int argc, char **argv) {
        return (VerbCall){.verb = verb, .program = program, .argc = argc, .argv = argv};
}

int verb_run(VerbCall call, void *group) {
        const int code = call.verb->run(group, &call);

        string_list_deinit(&call.arguments);
        return code;
}

int verb_fail(const VerbCall *call, const Error *error) {
        cli_complain(call->program, "%s: %s", call->verb->name, *error->text ? error->text : "out of memory");
        return CLI_FAILED;
}

void cli_complain(const char *program, const char *format, ...) {
        va_list args;

        (void)fflush(stdout);
        (void)fprintf(stderr, "%s: ", program);
        va_start(args, format);
        (void)vfprintf(stderr, format, args);
        va_end(args);
        (void)fputc('\n', stderr);
}

void cli_ui_write(const Ui *ui, UiKind kind, const char *text) {
        if (kind == UI_PROBLEM)
                cli_complain(ui->program, "%s", text);
        else
                (void)fputs(text, kind == UI_RESULT ? stdout : stderr);
}

Ui cli_ui(const char *program) {
        return (Ui){.program = program, .write = cli_ui_write, .flush = cli_flush, .ask = cli_ask};
}

void verb_set_finder(VerbFinder *finder) {
        find_elsewhere = finder;
}

bool verb_complain_elsewhere(const char *program, const char *name) {
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;

        if (find_elsewhere)
                find_elsewhere(name, &commands);
        if (buffer_length(&commands) == 0 || !buffer_string(&commands))
                return false;
        cli_complain(program, "unknown command \"%s\"; did you mean %s?", name, buffer_string(&commands));
        return true;
}

void verb_complain(const Verb *verbs, const char *program, const char *name) {
        const char *names[VERBS_MAX], *nearest;
        size_t count = 0;

        if (verb_complain_elsewhere(program, name))
                return;
        for (const Verb *verb = verbs; verb->name && count < VERBS_MAX; verb++)
                names[count++] = verb->name;
        nearest = suggest_nearest(name, names, count);
        if (nearest)
                cli_complain(program, "unknown command \"%s\"; did you mean \"%s\"?", name, nearest);
        else
                cli_complain(program, "unknown command \"%s\"; see \"%s --help\"", name, program);
}

/* The other end of the pipe is closed. */
static bool output_is_gone(void) {
        struct pollfd fd = {.fd = STDOUT_FILENO};

        return poll(&fd, 1, 0) > 0 && (fd.revents & POLLERR);
}

static int write_output(void) {
        int r = fflush(stdout) == 0 ? 0 : -errno;

        if (r == -EPIPE || output_is_gone())
                return -EPIPE;
        return r < 0 ? r : ferror(stdout) ? -EIO : 0;
}

static void complain_output(int r) {
        (void)fprintf(stderr, "cannot write the output: %s\n", strerror(-r));
}

void cli_flush(void) {
        int r = write_output();

        if (r == -EPIPE) {
                (void)signal(SIGPIPE, SIG_DFL);
                (void)raise(SIGPIPE);
        }
        if (r == 0)
                return;
        complain_output(r);
        _exit(CLI_FAILED);
}

int cli_end(int code) {
        int r = write_output();

        if (r == 0 || r == -EPIPE)
                return code;
        complain_output(r);
        return code ?: CLI_FAILED;
}

static void print_options(const Option *options) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (options_format_help(options, "--", &text) >= 0)
                (void)fwrite(buffer_data(&text), 1, buffer_length(&text), stdout);
}

void verb_print_group_help(const Verb *verbs, const char *program, const char *what, const Option *options) {
        size_t width = 0;

        printf("Usage: %s [OPTIONS] COMMAND [ARGUMENTS]\n\n%s\n\nCommands:\n", program, what);
        for (const Verb *verb = verbs; verb->name; verb++)
                width = max_of(width, str_width(verb->name) + str_width(verb->arguments));
        for (const Verb *verb = verbs; verb->name; verb++)
                if (!verb_has_moved(program, verb->name))
                        printf("  %s %s%*s  %s\n", verb->name, verb->arguments,
                               (int)(width - str_width(verb->name) - str_width(verb->arguments)), "", verb->summary);
        if (options) {
                printf("\nOptions:\n");
                print_options(options);
        }
        printf("\n\"%s COMMAND --help\" describes a command.\n", program);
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

int verb_parse(const Verb *verb, const char *program, const Option *options, OptionsFlags flags, int argc, char **argv,
               StringList *ret_arguments, int *ret_exit) {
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
                table[count++] = (Option){"json", 0, OPTION_SWITCH, NULL, NULL, "short for --output json", &as_json, NULL};
        table[count++] = (Option){"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &help, NULL};
        table[count] = (Option){0};
        if (options_parse(table, flags, argc, argv, ret_arguments, &error) < 0 ||
            (as_json && form && options_set(table, form->name, "json", &error) < 0)) {
                cli_complain(program, "%s: %s", verb->name, error.text[0] ? error.text : "out of memory");
                *ret_exit = CLI_USAGE;
                return -1;
        }
        if (!help)
                return 0;
        printf("Usage: %s %s [OPTIONS] %s\n\n%s\n\nOptions:\n", program, verb->name, verb->arguments, verb->summary);
        print_options(table);
        printf("\nExample:\n  %s %s\n", program, verb->example);
        *ret_exit = CLI_OK;
        return -1;
}
