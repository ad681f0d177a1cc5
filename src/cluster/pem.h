#pragma once
/* Certificates and keys between PEM text and OpenSSL's objects, for the authority*.c files. */
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/buffer.h"
#include "base/error.h"

CLEANUP_DEFINE(BIO, BIO_free_all)
CLEANUP_DEFINE(X509, X509_free)
CLEANUP_DEFINE(EVP_PKEY, EVP_PKEY_free)

/* Sets `error` to `what` and OpenSSL's last reason, and clears OpenSSL's errors. Returns `r`. */
int pem_fail(Error *error, int r, const char *what);

/* Reads from `text`, which it borrows. NULL without memory. */
BIO *pem_open(Slice text);

/* The next certificate of a text, to be freed. NULL: there is none, or `text` is NULL. */
X509 *pem_next_certificate(BIO *text);

/* The first one of a text, to be freed. NULL with `error`. */
X509 *pem_read_certificate(Slice text, Error *error);
EVP_PKEY *pem_read_key(Slice text, Error *error);

/* These append. */
int pem_take_text(BIO *memory, Buffer *to);
int pem_write_certificate(X509 *certificate, Buffer *to);
int pem_write_key(EVP_PKEY *key, Buffer *to);

/* For OpenSSL's readers. No key here has a passphrase; without this OpenSSL would ask for one at the terminal. */
int pem_no_passphrase(char *room, int size, int writing, void *userdata);

/* The digest that signatures of this key use. NULL for Ed25519, which has its own. */
const EVP_MD *pem_digest_of(EVP_PKEY *key);
