#pragma once
/* How a verb gets the name and the password for a registry. */
#include <stdbool.h>

#define LOGIN_OPTIONS(user, from_stdin)                                                                                \
        {"username", 'u', OPTION_STRING, "NAME", NULL, "user name", (user), NULL}, {                                   \
                "password-stdin", 0, OPTION_SWITCH, NULL, NULL, "read the password from standard input", (from_stdin), \
                        NULL                                                                                           \
        }

/* Reads or asks for what is still NULL; the caller frees both. Returns 0 or the exit code, which is `usage` for options that
 * do not fit together. */
int login_complete(const char *program, bool from_stdin, int usage, char **user, char **password);
