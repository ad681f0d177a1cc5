#pragma once
/*
 * The cluster's certificate authority (CA): makes it, makes keys of machines, signs their certificates. All are PEM text with keys
 * of the curve P-256. Certificates of machines have no date of expiry: who belongs to the cluster does not depend on a clock.
 *
 * This is a seam like system.h: cluster/authority.c does it with OpenSSL, and tests/sim-cluster with plain text.
 */
#include "base/buffer.h"
#include "base/clock.h"
#include "base/error.h"
#include "cluster/invitation/token.h"
#include "cluster/rules/identity.h"
#include "net/worker.h"

/* Members of the store accept each other by this name. */
#define AUTHORITY_VOTER_HOST VOTER_HOST

#define KEY_DIGEST_MAX 65

/* ---- making a CA ---- */

/* `name`: of the cluster. `generation`: higher than that of every CA which the cluster had before; 0 for its first. */
int authority_make(const char *name, unsigned generation, Buffer *ret_certificate, Buffer *ret_key, Error *error);

/* The one that all make who know the secret of a founding token: its key is the same each time, and so is its name. */
int authority_derive(const uint8_t secret[static TOKEN_PART], Buffer *ret_certificate, Buffer *ret_key, Error *error);

/* ---- the CAs that a machine trusts: one certificate, or during a renewal several, the newest first ---- */

/* Whether the CA of a founding token is among them. */
bool authority_is_derived(Slice trusted, const uint8_t secret[static TOKEN_PART]);

/* Whether any of them is of some founding token, which then still lets machines in. */
bool authority_is_provisional(Slice trusted);

typedef struct Generations {
        size_t count;
        unsigned lowest, highest;
} Generations;

/* Version 0.2.0 made CAs without a generation. They count as 0. */
Generations authority_generations(Slice trusted);

/* Whether one of them has signed the certificate. */
bool authority_trusts(Slice trusted, Slice certificate);

/* Whether the key belongs to one of them. */
bool authority_has_key(Slice trusted, Slice key);

/* What authority_make() was given for the first one. -EINVAL with `error`: it is not the certificate of such a CA. */
int authority_read_name(Slice certificate, char ret[static MACHINE_NAME_MAX + 1], Error *error);

/* The beginning of the first certificate's SHA-256. */
int authority_fingerprint(Slice certificate, uint8_t ret[static TOKEN_PART], Error *error);

/* Of a text that anybody may have sent, writes the first certificate and nothing else, if it has that fingerprint: what follows it
 * must not be trusted with it. -EPERM: it has another, or is not a certificate. */
int authority_pick(Slice text, const uint8_t fingerprint[static TOKEN_PART], Buffer *ret_certificate);

/* ---- signing certificates ---- */

/* A new key, and the request that proves possession of it. */
int authority_make_request(Buffer *ret_request, Buffer *ret_key, Error *error);

/* A CA with its key, borrowed. If `certificate` has several CAs, the one that the key belongs to signs. */
typedef struct Authority {
        Slice certificate, key;
} Authority;

/* Of the request only the key counts. `lifetime`: of the certificate; 0: no end. -EINVAL with `error`: the request is none, its key
 * is of another kind, or the identity is not a possible one. */
int authority_sign(const Authority *authority, Slice request, const Identity *identity, Usec lifetime,
                   Buffer *ret_certificate, Error *error);

/* Signs the key of an earlier certificate. The caller has made sure whose key that is. */
int authority_sign_again(const Authority *authority, Slice earlier, const Identity *identity, Buffer *ret_certificate,
                         Error *error);

/* The same for a client, whose certificates expire. */
int authority_sign_client_again(const Authority *authority, Slice earlier, const Identity *identity, Usec lifetime,
                                Buffer *ret_certificate, Error *error);

/* ---- a machine's certificate and key ---- */

/* -EINVAL with `error`: it is not a certificate of such a CA. */
int identity_read(Slice certificate, Identity *ret, Error *error);

/* The generation of the CA that has signed it, as the certificate says. */
unsigned authority_generation_of(Slice certificate);

/* The SHA-256 of its public key, in hex. It stays the same when the key gets a new certificate. */
int authority_key_digest(Slice certificate, char ret[static KEY_DIGEST_MAX], Error *error);

/* Encrypts a text, a CA's key, so that only the holder of the certificate's key can read it; and reads it (-EINVAL: it cannot). */
int authority_seal(Slice certificate, Slice text, Buffer *ret_sealed, Error *error);
int authority_unseal(Slice certificate, Slice key, Slice sealed, Buffer *ret_text, Error *error);

/* Signs a text with a machine's key. The signature is one line of hexadecimal digits. */
int authority_sign_text(Slice key, Slice text, Buffer *ret_signature, Error *error);

/* Whether the key of that certificate has made the signature. Who has signed the certificate does not matter. */
bool authority_verify_text(Slice certificate, Slice text, Slice signature);
