#pragma once
/* .dockerignore: what of a folder is not sent to a build. Pure. */
#include "base/error.h"
#include "base/str.h"

#define IGNORE_FILE ".dockerignore"

/* Adds the file's patterns; "!" before one makes it an exception. -EINVAL: a "!" alone. */
int ignore_parse(Slice text, StringList *ret, Error *error);

/* Whether one pattern matches the path itself, or one of the folders that it lies in. */
bool ignore_covers(const char *pattern, const char *path);

/* `path`: below the folder, "a/b". The last pattern that matches it, or a folder that it lies in, counts. */
bool ignore_matches(const StringList *patterns, const char *path);

/* Of a folder that is left out: whether an exception may mean something in it. */
bool ignore_may_have_exceptions(const StringList *patterns, const char *path);

/*
 * Adds tests for find(1) that spare it some of what is left out, and nothing else. Each is "PATTERN TAB EXCEPTION", and stands for
 * "-path PATTERN ! -path EXCEPTION -prune" with paths such as "./a/b". -ENOMEM.
 */
int ignore_list_skips(const StringList *patterns, StringList *ret);
