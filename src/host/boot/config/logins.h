#pragma once
/* The accounts of a machine, and the ways into each. A plan uses them to warn if nobody can log in afterwards. */
#include "base/str.h"

typedef struct Login {
        char *name, *home;
        bool has_shell;
        bool has_key;      /* in ~/.ssh/authorized_keys */
        bool has_password; /* also a locked one */
        bool locked;
} Login;

typedef struct Logins {
        Login *items;
        size_t length, capacity;
        bool running;    /* they are those of the machine that this program runs on */
        bool other_ways; /* somebody may get in otherwise: sshd has other sources of keys, or a file could not be read */
} Logins;

void logins_deinit(Logins *logins);
#define _cleanup_logins_ _cleanup_(logins_deinit)

/* Adds an account without key or password. NULL: no memory. The pointer is valid until the next call. */
Login *logins_add(Logins *logins, const char *name, const char *home, const char *shell);

/* NULL: there is no such account, or `logins` is NULL. */
Login *logins_find(const Logins *logins, const char *name);

/* Whether the text starts with the type of an SSH key, and not with options. */
bool ssh_key_starts(Slice text);

/* Whether these lines of an authorized_keys file have a key that is not bound to a command. */
bool ssh_keys_open(Slice text);

/* Whether these settings of sshd name other sources of keys than ~/.ssh/authorized_keys. */
bool sshd_has_other_keys(Slice settings);

/* Whether some password matches this field of /etc/shadow. */
bool password_hash_opens(const char *hash);
