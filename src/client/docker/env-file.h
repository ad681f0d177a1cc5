#pragma once
/* The files of --env-file, in UTF-8 or UTF-16. Pure. */
#include "base/error.h"
#include "base/str.h"

/* What happens to a line that is not NAME=VALUE. */
typedef enum EnvFileRules {
        ENV_FILE_STRICT,   /* it is refused */
        ENV_FILE_TOLERANT, /* it gets a warning, and counts as in release 0.2.0, whose units must go on working */
} EnvFileRules;

/*
 * Adds "NAME=VALUE" or "NAME" for each line that is neither empty nor a comment. As in Docker, a value is taken as it
 * stands. `export A=1` and `A = 1`, which Docker refuses, are read if a shell would not change the value.
 * -EINVAL with `error`. That and the `warnings` name the line, but not its value.
 */
int env_file_parse(Slice bytes, EnvFileRules rules, StringList *variables, StringList *warnings, Error *error);
