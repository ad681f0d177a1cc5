/* The script has the same questions under their names, and runs no others. */
#include "app/deploy/git.h"

#include <errno.h>

#include "base/text.h"
#include "os/caller-link.h"
#include "os/caller.h"
#include "os/run-program.h"

#define REQUEST "git %s\t%s\t%s"

enum { OUTPUT_MAX = 1 << 16 };

static const struct {
        const char *name;
        const char *words[4]; /* the operands follow them */
} questions[] = {
        [GIT_PREFIX] = {"prefix", {"rev-parse", "--show-prefix"}},
        [GIT_COMMIT] = {"commit", {"rev-list", "-1", "--format=%ct%n%s", "HEAD^{commit}"}},
        [GIT_REMOTES] = {"remotes", {"config", "--get-regexp", "^remote\\..*\\.url$"}},
        [GIT_SHALLOW] = {"shallow", {"rev-parse", "--is-shallow-repository"}},
        [GIT_OBJECT] = {"object", {"cat-file", "-e"}},
        [GIT_ANCESTOR] = {"ancestor", {"merge-base", "--is-ancestor"}},
};

void git_ask_ahead(const char *folder) {
        if (!caller_get())
                return;
        for (GitQuestion question = GIT_PREFIX; question <= GIT_REMOTES; question++)
                caller_link_ask_ahead(REQUEST, questions[question].name, "", folder);
        caller_link_ask_ahead(REQUEST, "changes", "", folder);
}

static int ask_caller(const char *folder, GitQuestion question, const char *first, const char *second, Buffer *output) {
        _cleanup_free_ char *operands = str_printf("%s%s%s", first ?: "", second ? " " : "", second ?: "");
        const CallerAnswer *answer;

        if (!operands || strchr(operands, '\t'))
                return -EINVAL;
        answer = caller_link_ask(OUTPUT_MAX, REQUEST, questions[question].name, operands, folder);
        return answer->result ?: buffer_append(output, buffer_data(&answer->body), buffer_length(&answer->body));
}

/* The repository may be another user's, as under sudo. That is safe, since none of these questions runs a hook or a filter. */
static int ask_here(const char *folder, GitQuestion question, const char *first, const char *second, Buffer *output) {
        const char *const *words = questions[question].words;
        const char *const argv[] = {"git",
                                    "-c",
                                    "safe.directory=*",
                                    "-C",
                                    folder,
                                    words[0],
                                    words[1],
                                    words[2] ?: first,
                                    words[3] ?: second,
                                    NULL};

        return run_program_output(argv, slice_from(""), OUTPUT_MAX, output, &ERROR_NONE);
}

char *git_ask(const char *folder, GitQuestion question, const char *first, const char *second) {
        _cleanup_buffer_ Buffer output = BUFFER_INIT;

        if ((caller_get() ? ask_caller : ask_here)(folder, question, first, second, &output) < 0)
                return NULL;
        if (str_ends_with(text_of(&output), "\n"))
                buffer_truncate(&output, buffer_length(&output) - 1);
        return strdup(text_of(&output));
}

/*
 * This question can run the repository's filters, so it keeps git's own rule: the repository must belong to the user, or to
 * the one who has called sudo.
 */
static bool has_changes_here(const char *folder) {
        _cleanup_free_ char *caller = getenv("SUDO_UID") ? str_printf("SUDO_UID=%s", getenv("SUDO_UID")) : NULL;
        const char *const environment[] = {SCRIPT_PATH_VARIABLE, caller, NULL};
        const char *const argv[] = {"git",
                                    "--no-optional-locks",
                                    "-c",
                                    "core.fsmonitor=false",
                                    "status",
                                    "--porcelain",
                                    "--untracked-files=no",
                                    "--",
                                    ".",
                                    NULL};
        const RunProgram status = {.argv = argv,
                                   .environment = environment,
                                   .directory = folder,
                                   .out = -1,
                                   .seconds = RUN_PROGRAM_SECONDS};
        _cleanup_buffer_ Buffer changes = BUFFER_INIT_LIMIT(OUTPUT_MAX);
        const int r = run_program_with(&status, &changes, &(Error){0});

        return r == -EMSGSIZE || (r >= 0 && buffer_length(&changes) > 0);
}

bool git_has_changes(const char *folder) {
        if (caller_get())
                return buffer_length(&caller_link_ask(OUTPUT_MAX, REQUEST, "changes", "", folder)->body) > 0;
        return has_changes_here(folder);
}
