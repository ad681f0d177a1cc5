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

/* A registry's password travels in JSON. One that is only hashed can have any bytes, and then gets a warning. */
typedef enum LoginBytes { LOGIN_TEXT, LOGIN_ANY_BYTES } LoginBytes;

/* Reads standard input; the caller frees the password. Returns 0 or the exit code. */
int login_read_password(const char *program, LoginBytes bytes, char **ret);
