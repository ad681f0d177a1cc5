/* Questions go to standard error, so that they are seen when standard output is redirected. A script is never asked:
 * its standard input may be the rest of the script. */
#include "cli/confirm.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "cli/verb.h"
#include "os/caller.h"

enum { ANSWER_MAX = 64 };

int cli_confirm(const char *facts, bool yes, Error *error) {
        cli_flush();
        (void)fprintf(stderr, "%s\n", facts);
        return cli_ask("Go on?", yes, error);
}

int cli_ask(const char *question, bool yes, Error *error) {
        char answer[ANSWER_MAX] = "";

        cli_flush();
        if (yes)
                return 0;
        if (!isatty(STDIN_FILENO))
                return error_set(error, -ECANCELED,
                                 "nothing was changed, as there is no terminal to ask on. To go on, add --yes");
        (void)fprintf(stderr, "%s [y/N] ", question);
        if (caller_get() && poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1, CALLER_SILENCE_MSEC) == 0) {
                (void)fputc('\n', stderr);
                return error_set(error, -ECANCELED, "nothing was changed, as no answer has come for five minutes");
        }
        if (fgets(answer, sizeof(answer), stdin))
                answer[strcspn(answer, " \t\r\n")] = '\0';
        if (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0)
                return 0;
        return error_set(error, -ECANCELED, "nothing was changed");
}
