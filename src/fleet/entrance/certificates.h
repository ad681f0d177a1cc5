#pragma once
/*
 * Makes and checks the entrance's certificates with OpenSSL. A certificate is the JSON object that
 * docs/formats/entrance.md describes, with its chain, its key and its dates. `now` is in seconds since 1970.
 */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"

/* Reads PEM text, and checks that HAProxy and clients can use it. Each text may also hold the other's part. `warning`, which may
 * be NULL, gets a text if only some clients can. -EINVAL. */
int certificate_import(Slice chain, Slice key, int64_t now, json_t **ret, Error *warning, Error *error);

/* Sets "trusted": whether its chain leads to one of this machine's roots, which stand for those of browsers. -ENOMEM. */
int certificate_judge(json_t *certificate);

/* Fills the record "authority": a new local CA, the certificate for unknown names, and a new ACME account's key. */
int certificate_make_authority(json_t *record, int64_t now, Error *error);

/* Makes the record's two certificates valid at `now`. The CA keeps its name and key, so all that it has signed stays good. */
int certificate_redate_authority(json_t *record, int64_t now, Error *error);

int certificate_sign_locally(const json_t *authority, const char *host, int64_t now, json_t **ret, Error *error);

/* Appends the account's key in the form of PKCS #1, which all versions of lego read. */
int certificate_write_account(const char *account, Buffer *to, Error *error);

/* Appends a new key, and a request to certify it for one or two names. */
int certificate_make_request(const json_t *names, Buffer *key, Buffer *request, Error *error);
