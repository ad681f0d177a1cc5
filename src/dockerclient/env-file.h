#pragma once
/* The files of --env-file, in UTF-8 or UTF-16. Pure. */
#include "base/error.h"
#include "base/str.h"

/*
 * Adds "NAME=VALUE" or "NAME" for each line that is neither empty nor a comment. As in Docker, a value is taken as it
 * stands. `export A=1` and `A = 1`, which Docker refuses, are read if a shell would not change the value.
 * -EINVAL with `error`, which names the line but not its value.
 */
int env_file_parse(Slice bytes, StringList *variables, Error *error);
