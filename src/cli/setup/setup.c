/* "faering setup" runs the script of data/setup, which is also "./setup" of a clone. It is a script so that it runs on
 * computers for which there is no package. */
#include "cli/setup/setup.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "cli/verb.h"
#include "client/context/context.h"
#include "os/file.h"

/* main() has taken --context away. Here it names the context that is added. */
static int make_command(const char *script, int argc, char **argv, StringList *ret) {
        const char *context = context_from_option();

        if (string_list_add(ret, "sh") < 0 || string_list_add(ret, script) < 0)
                return -ENOMEM;
        if (context && string_list_take(ret, str_printf("--context=%s", context)) < 0)
                return -ENOMEM;
        for (int i = 1; i < argc; i++)
                if (string_list_add(ret, argv[i]) < 0)
                        return -ENOMEM;
        return 0;
}

int setup_main(const char *program, int argc, char **argv) {
        static const char *const places[] = {"../share/faering/setup/main.sh", "../../data/setup/main.sh"};
        _cleanup_free_ char *script = file_beside_program(places, ARRAY_SIZE(places));
        _cleanup_free_ char *own = file_own_program();
        _cleanup_string_list_ StringList command = {0};

        if (!script)
                return cli_fail(program, "its script share/faering/setup/main.sh is not installed: run ./setup in a "
                                         "clone of Faering");
        if (!own || make_command(script, argc, argv, &command) < 0 || setenv("FAERING_SETUP_PROGRAM", own, 1) < 0)
                return cli_fail(program, "out of memory");
        (void)signal(SIGPIPE, SIG_DFL); /* a shell cannot undo that it was ignored */
        execv("/bin/sh", command.items);
        return cli_fail(program, "cannot run /bin/sh: %s", strerror(errno));
}
