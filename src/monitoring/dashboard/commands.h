#pragma once
/* The commands that the dashboard's page may ask for. The page names a row of a table, and never an option. Pure. */
#include "base/error.h"
#include "base/str.h"

enum {
        PAGE_ARGUMENTS_MAX = 1024,
        PAGE_ARGUMENT_LENGTH_MAX = 256, /* of a unit's name */
};

typedef struct PageCommand {
        StringList words; /* what follows "faering" */
        StringList shown; /* the same as a person would type it; for a plan, the command that carries it out */
        bool changes;     /* it changes the cluster, so it must run to its end */
} PageCommand;

void page_command_deinit(PageCommand *command);

/*
 * Reads {"command": NAME, "arguments": [TEXT…], "plan": BOOLEAN} into a zeroed `command`.
 * -EINVAL with `error`; -EPERM with `error` for an action or its plan if `is_read_only`; -ENOMEM.
 */
int page_command_parse(Slice body, bool is_read_only, PageCommand *command, Error *error);
