#pragma once
/* The public SSH keys that a user names: pasted, in a file, or on a server. */
#include "base/buffer.h"
#include "base/error.h"

enum { PUBLIC_KEYS_MAX = 64 };

/* Adds the keys of a file as printable lines. Each is a line or a block of RFC 4716 there. Pure.
 * -EINVAL with `error`: it has none, or something else. */
int public_keys_split(Slice file, StringList *keys, Error *error);

/* Appends what ssh-keygen says of one line of authorized_keys. -EIO: it is no key that sshd accepts. */
int public_key_describe(Slice key, Buffer *to, Error *error);

/* Whether the answer names a server. */
bool public_keys_are_remote(const char *answer);

/* `answer` is a key, a file, a URL or gh:NAME. Adds the keys, and appends a line with the fingerprint of each. */
int public_keys_load(const char *answer, StringList *keys, Buffer *fingerprints, Error *error);
