/* Keeps the commands about this machine from running while a context is selected. */
#include "cli/refuse-context.h"

#include "client/context/context-internal.h"
#include "os/caller.h"

bool context_asks_for_help(int argc, char *const *argv) {
        for (int i = 1; i < argc && !str_equals(argv[i], "--"); i++)
                if (str_equals(argv[i], "--help") || str_equals(argv[i], "-h"))
                        return true;
        return false;
}

/* In "containers run -h NAME" and "exec m1 ls --help" the word asks for no help. */
static bool only_asks_for_help(int argc, char *const *argv) {
        return (argc <= 3 && context_asks_for_help(argc, argv)) || (argc >= 2 && str_equals(argv[1], "help"));
}

int context_refuse(const char *command, int argc, char *const *argv) {
        char name[CONTEXT_NAME_MAX];
        Error error = ERROR_NONE;

        if (only_asks_for_help(argc, argv))
                return CLI_OK;
        if (caller_get())
                return verb_refuse_script(command, NULL);
        if (context_selected_name(name, &error) < 0)
                return cli_fail(command, "%s", error.text);
        if (str_equals(name, CONTEXT_DEFAULT))
                return CLI_OK;
        return cli_fail(
                command,
                "this command is about the machine that it runs on, but %s selects the context \"%s\". Log in to "
                "the machine that you mean (\"faering fleet ssh MACHINE\"), or use --context " CONTEXT_DEFAULT
                " for this one",
                context_selector(), name);
}
