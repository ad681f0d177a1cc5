#include "cli/verb.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <unistd.h>

#include "base/suggest.h"
#include "cli/confirm.h"
#include "cli/hints.h"
#include "os/caller.h"

enum { VERBS_MAX = 64 };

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

int verb_refuse_script(const char *program, const char *verb) {
        return cli_fail(program,
                        "%s%sthis command is about the machine that it runs on, so it does not work through the script. "
                        "Log in to the machine that you mean with ssh, and run it there",
                        verb ?: "", verb ? ": " : "");
}

int verb_check_script(const char *program, const char *verb) {
        static const char *const refused[][2] = {{"faering fleet", "ssh fd-forward"},
                                                 {"faering store", "exec-watch backup import"},
                                                 {"faering cluster", "keep"},
                                                 {"faering notify", "serve"}};

        for (size_t i = 0; caller_get() && i < ARRAY_SIZE(refused); i++)
                if (str_equals(program, refused[i][0]) &&
                    slice_find_word(slice_from(refused[i][1]), ' ', slice_from(verb)) >= 0)
                        return verb_refuse_script(program, verb);
        return CLI_OK;
}

int verb_run(VerbCall call, void *group) {
        const int code = verb_check_script(call.program, call.verb->name) ?: call.verb->run(group, &call);

        string_list_deinit(&call.arguments);
        return code;
}

int verb_fail(const VerbCall *call, const Error *error) {
        return cli_fail(call->program, "%s: %s", call->verb->name, *error->text ? error->text : "out of memory");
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

        if (find_elsewhere && !hints_find(program, name, &commands))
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
