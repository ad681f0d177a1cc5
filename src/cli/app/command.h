#pragma once
/* The command line that "app exec" and "app run" share: APP SERVICE, options, and a command for the container. */
#include "cli/app/change.h"

typedef struct AppCommand {
        const StringList *arguments; /* the application, the service, and then the command */
        StringList environment;
        char *user, *directory;
        bool tty; /* as in Compose, there is a terminal if this program has one */
        App app;
} AppCommand;

void app_command_deinit(AppCommand *command);
#define _cleanup_app_command_ _cleanup_(app_command_deinit)

/* `own` are up to four further options, and end with a zeroed row. It opens the application. False after
 * the help or a failure was printed; the verb then returns call->exit_code. */
bool app_command_read(AppCommand *command, FleetGroup *group, VerbCall *call, const Option *own);
