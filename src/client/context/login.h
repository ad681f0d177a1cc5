#pragma once
/* How a context logs in to a machine, and the words that ssh gets for it. Nothing here runs a program. */
#include "base/buffer.h"
#include "base/error.h"

enum { LOGIN_USER_MAX = 128, LOGIN_HOST_MAX = 256 };

typedef struct Login {
        char user[LOGIN_USER_MAX]; /* "": ssh chooses */
        char host[LOGIN_HOST_MAX]; /* a name, an address, or a Host of ssh's configuration */
        uint16_t port;             /* 0: ssh chooses */
        char address
                [LOGIN_HOST_MAX]; /* "": ssh finds the address of `host`. Otherwise `host` only names its key and settings */
} Login;

/* Reads "[ssh://][USER@]HOST[:PORT]". -EINVAL with `error`, also for anything that ssh or a shell would give a meaning. */
int login_parse(const char *text, Login *ret, Error *error);

/* Whether login_parse() would accept it as a user's name. */
bool login_user_is_valid(const char *user);

typedef struct LoginText {
        char text[LOGIN_USER_MAX + LOGIN_HOST_MAX + sizeof("@[]:65535")];
} LoginText;

/* The form that login_parse() reads, for use within one expression. */
LoginText login_format(const Login *login);

typedef enum LoginInput {
        LOGIN_INPUT_NONE,
        LOGIN_INPUT_PIPE,
        LOGIN_INPUT_TERMINAL,
} LoginInput;

/* Adds the whole command line of an ssh that runs "faering WORDS…" there as root, with sudo unless the login is root's.
 * `words` ends with NULL, and each arrives as it is. -ENOMEM. */
int login_command(const Login *login, LoginInput input, const char *const *words, StringList *ret);
