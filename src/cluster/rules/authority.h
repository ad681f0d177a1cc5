#pragma once
/*
 * The cluster's certificate authority: makes it, makes keys of machines, signs their certificates. All are PEM text with keys of
 * the curve P-256. Certificates of machines have no date of expiry: who belongs to the cluster does not depend on a clock.
 */
#include "base/buffer.h"
#include "base/clock.h"
#include "base/error.h"
#include "cluster/invitation/address.h"
#include "cluster/invitation/token.h"
#include "net/tls.h"

#define MACHINE_NAME_MAX 57 /* a CN has at most 64 characters, and that of a worker also a mark */

/* Members of the store accept each other by this name in subjectAltName; no machine can be called so. */
#define AUTHORITY_VOTER_HOST "voter.faering"

typedef enum MachineRole {
        MACHINE_VOTER,  /* member of the store, and signs certificates itself */
        MACHINE_WORKER, /* runs units; the store's guard knows it by its CN, NAME.worker */
        MACHINE_CLIENT, /* a person's computer: serves nothing */
} MachineRole;

const char *machine_role_name(MachineRole role);

/* -EINVAL: no machine can have it. */
int machine_role_parse(const char *name, MachineRole *ret);

/* What a certificate says of its holder. */
typedef struct Identity {
        char name[MACHINE_NAME_MAX + 1];
        char address[MACHINE_ADDRESS_MAX]; /* numeric; "" for clients */
        MachineRole role;
} Identity;

/* -EINVAL with `error`: letters, digits and inner hyphens only, and not "localhost". */
int machine_name_check(const char *name, Error *error);

/* `name`: of the cluster. */
int authority_make(const char *name, Buffer *ret_certificate, Buffer *ret_key, Error *error);

/* The one that all make who know the secret of a founding token: its key is the same each time, and so is its name. */
int authority_derive(const uint8_t secret[static TOKEN_PART], Buffer *ret_certificate, Buffer *ret_key, Error *error);

/* Whether it is among these certificates of authorities. */
bool authority_is_derived(Slice trusted, const uint8_t secret[static TOKEN_PART]);

/* Whether any of them is of some founding token, which then still lets machines in. */
bool authority_is_provisional(Slice trusted);

/* -EBUSY with `error`: several authorities are trusted, as during a renewal. What is signed then would not work. */
int authority_check_single(Slice trusted, Error *error);

/* A new key, and the request that proves possession of it. */
int authority_make_request(Buffer *ret_request, Buffer *ret_key, Error *error);

/* An authority with its key. PEM, borrowed. */
typedef struct Authority {
        Slice certificate, key;
} Authority;

/* Of the request only the key counts. `lifetime`: of the certificate; 0: no end. -EINVAL with `error`: the request is none, its key is
 * of another kind, or the identity is not a possible one. */
int authority_sign(const Authority *authority, Slice request, const Identity *identity, Usec lifetime,
                   Buffer *ret_certificate, Error *error);

/* What authority_make() was given; -EINVAL with `error`: it is not the certificate of such an authority. */
int authority_read_name(Slice certificate, char ret[static MACHINE_NAME_MAX + 1], Error *error);

/* The beginning of the certificate's SHA-256. */
int authority_fingerprint(Slice certificate, uint8_t ret[static TOKEN_PART], Error *error);

/* tls_key_digest() of a machine's certificate. */
int authority_key_digest(Slice certificate, char ret[static TLS_KEY_DIGEST_MAX], Error *error);

/* Signs the key of a machine's earlier certificate again, for the same identity, as another authority. -EINVAL: none of `trusted`, certificates of
 * authorities, has signed the earlier one. */
int authority_sign_again(const Authority *authority, Slice trusted, Slice earlier, Buffer *ret_certificate,
                         Error *error);

/* Encrypts a text, an authority's key, so that only the holder of the certificate's key can read it; and reads it (-EINVAL: it cannot). */
int authority_seal(Slice certificate, Slice text, Buffer *ret_sealed, Error *error);
int authority_unseal(Slice certificate, Slice key, Slice sealed, Buffer *ret_text, Error *error);

/* Of a text that anybody may have sent, writes the first certificate and nothing else, if it has that fingerprint: what follows it must not
 * be trusted with it. -EPERM: it has another, or is not a certificate. */
int authority_pick(Slice text, const uint8_t fingerprint[static TOKEN_PART], Buffer *ret_certificate);

/* -EINVAL with `error`: it is not a certificate of such an authority. */
int identity_read(Slice certificate, Identity *ret, Error *error);
