#pragma once
/*
 * Encrypts values for the store, with AES-256-GCM (docs/formats/sealed-files.md). A sealed value names its key, and opens
 * only under the label that it was sealed with, so that nobody can move it to another place.
 */
#include "base/error.h"
#include "base/secret.h"

enum { SEAL_KEY_BYTES = 32, SEAL_ID_SIZE = 17, KEYRING_MAX = 64 };

typedef struct SealKey {
        uint8_t bytes[SEAL_KEY_BYTES];
        char id[SEAL_ID_SIZE]; /* derived from the bytes, and not secret */
} SealKey;

/* New values are sealed with the first key. There are more only while it is being replaced. */
typedef struct Keyring {
        SealKey keys[KEYRING_MAX];
        size_t count;
} Keyring;

SealKey seal_key_make(void);

/* The key that all get who know the text of a PEM file. Blanks and line ends do not count. -ENOMEM. */
int seal_key_derive(Slice secret, SealKey *ret);

/* Writes 16 hexadecimal digits that depend on the text, and tell nothing of it without the key. */
void seal_key_digest(const SealKey *key, Slice text, char ret[static SEAL_ID_SIZE]);

/* NULL: it has no key with that ID. */
const SealKey *keyring_find(const Keyring *ring, Slice id);

/* Adds the key unless it is there. -E2BIG. */
int keyring_add(Keyring *ring, const SealKey *key, Error *error);

/* Adds the keys of a text of keyring_write(). -EBADMSG, -E2BIG, or -ENOTSUP for a later format. */
int keyring_read(Slice text, Keyring *ring, Error *error);
int keyring_write(const Keyring *ring, Buffer *to);
#define KEYRING_EMPTY "1\n"

/* Appends one line of text. Its length shows that of `clear` only in steps of 256 bytes. */
int seal(const SealKey *key, const char *label, Slice clear, Buffer *to);

bool seal_is_by(const SealKey *key, Slice sealed);

/* Appends the clear bytes. -ENOKEY: the ring lacks its key; -EBADMSG: it was changed or moved; -ENOTSUP. */
int unseal(const Keyring *ring, const char *label, Slice sealed, Buffer *to, Error *error);
