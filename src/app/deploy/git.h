#pragma once
/* The questions that commands have for git, on this computer or on the caller's. */
#include <stdbool.h>

typedef enum GitQuestion {
        GIT_PREFIX,   /* the folder's path in its repository */
        GIT_COMMIT,   /* for commit_from_listing() */
        GIT_REMOTES,  /* lines of "remote.NAME.url URL" */
        GIT_SHALLOW,  /* "true" or "false" */
        GIT_OBJECT,   /* it answers if the object `first` exists */
        GIT_ANCESTOR, /* it answers if the commit `first` is an ancestor of `second` */
} GitQuestion;

/* Lets the answers about a folder come together. */
void git_ask_ahead(const char *folder);

/*
 * The answer without its last line break, which the caller frees. NULL: git is missing, or has failed. Operands that the question
 * does not have are NULL.
 */
char *git_ask(const char *folder, GitQuestion question, const char *first, const char *second);

/* As for "git describe --dirty", files that git does not know do not count. */
bool git_has_changes(const char *folder);
