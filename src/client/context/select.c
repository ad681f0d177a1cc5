/* Which context a command uses: that of --context, of FAERING_CONTEXT, or of "faering context use". */
#include <errno.h>

#include "client/context/context-internal.h"
#include "os/file.h"

#define OPTION "--context"
#define VARIABLE "FAERING_CONTEXT"

/* A process has one command line, and so one selection. */
static const char *option;
static Context *selected;
Ui context_ui;

/* Whether the argument after `word` may begin the command line of another program. `group` is NULL for the first word. */
static bool passes_command_on(const char *group, const char *word) {
        if (!group || str_equals(group, "local"))
                return str_equals(word, "exec");
        if (str_equals(group, "containers"))
                return str_equals(word, "run") || str_equals(word, "create") || str_equals(word, "exec");
        return str_equals(group, "fleet") && str_equals(word, "ssh");
}

int context_take_option(int *argc, char **argv, Error *error) {
        bool is_last_stretch = false, has_ended = false;
        const char *group = NULL;
        int kept = 1;

        option = NULL;
        for (int i = 1; i < *argc; i++) {
                const char *word = argv[i], *name = NULL;

                if (!has_ended && str_equals(word, OPTION))
                        name = i + 1 < *argc ? argv[++i] : "";
                else if (!has_ended && str_starts_with(word, OPTION "="))
                        name = word + strlen(OPTION "=");
                if (name && !*name)
                        return error_set(error, -EINVAL, OPTION " needs a name; \"faering context list\" shows all");
                if (name && option && !str_equals(name, option))
                        return error_set(error, -EINVAL, OPTION " is given twice, as \"%s\" and \"%s\"", option, name);
                if (name) {
                        option = name;
                        continue;
                }
                argv[kept++] = argv[i];
                has_ended = has_ended || str_equals(word, "--") || (is_last_stretch && *word != '-');
                is_last_stretch = is_last_stretch || passes_command_on(group, word);
                group = group ?: word;
        }
        if (*argc > 0) {
                argv[kept] = NULL;
                *argc = kept;
        }
        return 0;
}

const char *context_name(const Context *context) {
        return context->name;
}

bool context_is_read_only(const Context *context) {
        return context->client.read_only;
}

const char *context_from_option(void) {
        return option;
}

/* Units mean their own machine, whatever root has chosen for its shell. The terminals of a desktop inherit
 * INVOCATION_ID as well, but from the user's service manager. */
static bool is_in_system_service(void) {
        _cleanup_buffer_ Buffer groups = BUFFER_INIT;

        if (!getenv("INVOCATION_ID") || (access("/run/faering", F_OK) < 0 && access(MACHINE_FOLDER, F_OK) < 0))
                return false;
        (void)file_read("/proc/self/cgroup", FILE_SMALL_MAX, &groups, NULL);
        return !strstr(text_of(&groups), "/user@");
}

static const char *given_name(void) {
        const char *variable = getenv(VARIABLE);

        return option ?: variable && *variable ? variable : NULL;
}

int context_selected_name(char ret[static CONTEXT_NAME_MAX], Error *error) {
        const char *given = given_name();
        int r = 0;

        text_copy(ret, CONTEXT_NAME_MAX, given ?: "");
        if (given && !str_equals(given, CONTEXT_DEFAULT))
                return context_check_name(given, error);
        if (!given && !is_in_system_service())
                r = context_read_current(ret, error);
        if (!*ret)
                text_copy(ret, CONTEXT_NAME_MAX, CONTEXT_DEFAULT);
        return r;
}

int context_selected(Context **ret, Error *error) {
        char name[CONTEXT_NAME_MAX];
        int r = context_selected_name(name, error);

        if (r >= 0 && !selected && !str_equals(name, CONTEXT_DEFAULT))
                r = context_load(name, &selected, error);
        if (r < 0)
                return r;
        *ret = selected;
        return 0;
}

const char *context_selector(void) {
        if (option)
                return OPTION;
        return given_name() ? VARIABLE : "\"faering context use\"";
}
