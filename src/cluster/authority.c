/* Makes CAs, and signs certificates with them. authority-read.c reads certificates, and authority-keys.c uses machines' keys. */
#include "cluster/rules/authority.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>

#include "base/random.h"
#include "cluster/pem.h"
#include "net/client.h"
#include "net/worker.h"

/* No well-defined expiration date: RFC 5280, section 4.1.2.5. */
#define NEVER "99991231235959Z"
#define EVER "19700101000000Z"

CLEANUP_DEFINE(X509_REQ, X509_REQ_free)

/* ---- making a CA ---- */

static int add_name(X509_NAME *to, const char *field, const char *text) {
        return X509_NAME_add_entry_by_txt(to, field, MBSTRING_UTF8, (const unsigned char *)text, -1, -1, 0) == 1
                       ? 0
                       : -ENOMEM;
}

static int add_extension(X509 *certificate, X509 *issuer, int nid, const char *value) {
        X509_EXTENSION *extension;
        X509V3_CTX context;
        int r;

        X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
        extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
        r = extension && X509_add_ext(certificate, extension, -1) == 1 ? 0 : -EINVAL;
        X509_EXTENSION_free(extension);
        return r;
}

static int set_dates(X509 *certificate, Usec lifetime) {
        ASN1_TIME *begin = X509_getm_notBefore(certificate), *end = X509_getm_notAfter(certificate);

        if (ASN1_TIME_set_string_X509(begin, EVER) != 1)
                return -ENOMEM;
        if (lifetime == 0)
                return ASN1_TIME_set_string_X509(end, NEVER) == 1 ? 0 : -ENOMEM;
        return X509_gmtime_adj(end, (long)(lifetime / USEC_PER_SEC)) ? 0 : -ENOMEM;
}

/* What all certificates have: number, dates, key, names. */
static int begin_certificate(X509 *certificate, EVP_PKEY *key, Usec lifetime, const char *name, const char *unit) {
        X509_NAME *subject = X509_get_subject_name(certificate);
        uint64_t number;
        int r;

        random_secret(&number, sizeof(number));
        if (X509_set_version(certificate, X509_VERSION_3) != 1 ||
            ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), number >> 1 | 1) != 1 ||
            X509_set_pubkey(certificate, key) != 1)
                return -ENOMEM;
        r = set_dates(certificate, lifetime);
        if (r >= 0)
                r = add_name(subject, "O", CLIENT_ORGANIZATION);
        if (r >= 0)
                r = add_name(subject, "OU", unit);
        return r < 0 ? r : add_name(subject, "CN", name);
}

static int end_certificate(X509 *certificate, X509 *issuer, EVP_PKEY *key, Buffer *ret) {
        int r = add_extension(certificate, issuer, NID_subject_key_identifier, "hash");

        if (r >= 0)
                r = add_extension(certificate, issuer, NID_authority_key_identifier, "keyid:always");
        if (r >= 0 && (X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) != 1 ||
                       X509_sign(certificate, key, pem_digest_of(key)) == 0))
                r = -EINVAL;
        return r < 0 ? r : pem_write_certificate(certificate, ret);
}

/* The generation is part of the subject, so that every certificate which the CA signs has it in its issuer. */
static int fill_authority(X509 *certificate, const char *name, unsigned generation, EVP_PKEY *key) {
        char digits[U64_DIGITS];
        int r = begin_certificate(certificate, key, 0, name, "authority");

        if (r < 0)
                return r;
        (void)snprintf(digits, sizeof(digits), "%u", generation);
        r = generation > 0 ? add_name(X509_get_subject_name(certificate), "serialNumber", digits) : 0;
        if (r < 0)
                return r;
        r = add_extension(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
        return r < 0 ? r : add_extension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign");
}

static int make_authority(const char *name, unsigned generation, EVP_PKEY *key, Buffer *ret_certificate,
                          Buffer *ret_key, Error *error) {
        _cleanup_(X509_freep) X509 *certificate = X509_new();

        if (!key || !certificate || fill_authority(certificate, name, generation, key) < 0 ||
            end_certificate(certificate, certificate, key, ret_certificate) < 0 || pem_write_key(key, ret_key) < 0)
                return pem_fail(error, -ENOMEM, "cannot make a CA");
        return 0;
}

int authority_make(const char *name, unsigned generation, Buffer *ret_certificate, Buffer *ret_key, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = EVP_EC_gen("P-256");

        return make_authority(name, generation, key, ret_certificate, ret_key, error);
}

/* ---- of a founding token ---- */

static EVP_PKEY *derive_key(const uint8_t secret[static TOKEN_PART]) {
        uint8_t seed[TOKEN_DERIVED];
        EVP_PKEY *key;

        token_derive(secret, "authority", seed);
        key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof(seed));
        explicit_bzero(seed, sizeof(seed));
        return key;
}

int authority_derive(const uint8_t secret[static TOKEN_PART], Buffer *ret_certificate, Buffer *ret_key, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = derive_key(secret);
        uint8_t name[TOKEN_DERIVED];
        char digits[9];

        token_derive(secret, "name", name);
        (void)snprintf(digits, sizeof(digits), "%02x%02x%02x%02x", name[0], name[1], name[2], name[3]);
        return make_authority(digits, 0, key, ret_certificate, ret_key, error);
}

/* `key` NULL: any of the kind that only founding tokens have. */
static bool trusts_token(Slice trusted, EVP_PKEY *key) {
        _cleanup_(BIO_free_allp) BIO *memory = pem_open(trusted);
        bool found = false;
        X509 *one;

        while (!found && (one = pem_next_certificate(memory))) {
                EVP_PKEY *its = X509_get0_pubkey(one);

                found = its && (key ? EVP_PKEY_eq(its, key) == 1 : EVP_PKEY_get_base_id(its) == EVP_PKEY_ED25519);
                X509_free(one);
        }
        ERR_clear_error();
        return found;
}

bool authority_is_derived(Slice trusted, const uint8_t secret[static TOKEN_PART]) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = derive_key(secret);

        return key && trusts_token(trusted, key);
}

bool authority_is_provisional(Slice trusted) {
        return trusts_token(trusted, NULL);
}

/* ---- signing certificates ---- */

int authority_make_request(Buffer *ret_request, Buffer *ret_key, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_mem());
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = EVP_EC_gen("P-256");
        _cleanup_(X509_REQ_freep) X509_REQ *request = X509_REQ_new();
        int r = -ENOMEM;

        if (memory && key && request && X509_REQ_set_version(request, X509_REQ_VERSION_1) == 1 &&
            X509_REQ_set_pubkey(request, key) == 1 && X509_REQ_sign(request, key, EVP_sha256()) > 0 &&
            PEM_write_bio_X509_REQ(memory, request) == 1)
                r = pem_take_text(memory, ret_request);
        if (r >= 0)
                r = pem_write_key(key, ret_key);
        return r < 0 ? pem_fail(error, r, "cannot make a key") : 0;
}

/* The request's key, if it is one of ours and the sender has it. */
static EVP_PKEY *read_request(Slice text, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = pem_open(text);
        _cleanup_(X509_REQ_freep) X509_REQ *request =
                memory ? PEM_read_bio_X509_REQ(memory, NULL, pem_no_passphrase, NULL) : NULL;
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = request ? X509_REQ_get_pubkey(request) : NULL;
        char curve[32] = "";

        if (key && X509_REQ_verify(request, key) == 1 && EVP_PKEY_get_base_id(key) == EVP_PKEY_EC &&
            EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) == 1 && str_equals(curve, "prime256v1"))
                return take_ptr(key);
        ERR_clear_error();
        (void)error_set(error, -EINVAL, "that is not a request for a certificate with a key of the curve P-256");
        return NULL;
}

static int add_hosts(X509 *certificate, X509 *issuer, const Identity *identity) {
        bool has_host = machine_host_is_valid(identity->host);
        _cleanup_free_ char *hosts =
                str_printf("IP:%s,DNS:%s,DNS:localhost,IP:127.0.0.1%s%s%s", identity->address, identity->name,
                           identity->role == MACHINE_VOTER ? ",DNS:" AUTHORITY_VOTER_HOST : "", has_host ? ",DNS:" : "",
                           has_host ? identity->host : "");

        return hosts ? add_extension(certificate, issuer, NID_subject_alt_name, hosts) : -ENOMEM;
}

static int add_uses(X509 *certificate, X509 *issuer, const Identity *identity) {
        bool serves = identity->role != MACHINE_CLIENT;
        int r = add_extension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE");

        if (r >= 0)
                r = add_extension(certificate, issuer, NID_key_usage, "critical,digitalSignature");
        if (r >= 0)
                r = add_extension(certificate, issuer, NID_ext_key_usage,
                                  serves ? "serverAuth,clientAuth" : "clientAuth");
        if (r >= 0 && identity->read_only)
                r = add_extension(certificate, issuer, NID_netscape_comment, "critical," CLIENT_READ_ONLY_MARK);
        return r < 0 || !serves ? r : add_hosts(certificate, issuer, identity);
}

/* The CA among `trusted` that the key belongs to, to be freed. NULL: none. */
static X509 *find_issuer(Slice trusted, EVP_PKEY *key) {
        _cleanup_(BIO_free_allp) BIO *memory = pem_open(trusted);
        X509 *one;

        while ((one = pem_next_certificate(memory)) && X509_check_private_key(one, key) != 1)
                X509_free(one);
        return one;
}

bool authority_has_key(Slice trusted, Slice key) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *read = pem_read_key(key, NULL);
        _cleanup_(X509_freep) X509 *issuer = read ? find_issuer(trusted, read) : NULL;

        return issuer != NULL;
}

static int check_identity(const Identity *identity, Error *error) {
        char usual[MACHINE_ADDRESS_MAX];
        int r = machine_name_check(identity->name, error);

        return r < 0 || identity->role == MACHINE_CLIENT ? r : machine_address_check(identity->address, usual, error);
}

static int sign(const Authority *authority, EVP_PKEY *asked, const Identity *identity, Usec lifetime,
                Buffer *ret_certificate, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *own = pem_read_key(authority->key, NULL);
        _cleanup_(X509_freep) X509 *issuer = own ? find_issuer(authority->certificate, own) : NULL;
        _cleanup_(X509_freep) X509 *made = X509_new();
        char common_name[MACHINE_NAME_MAX + sizeof(WORKER_MARK)];
        int r;

        if (!own)
                return error_set(error, -EINVAL, "the CA's key cannot be read");
        if (!issuer)
                return error_set(error, -EINVAL, "the CA's key does not belong to its certificate");
        r = check_identity(identity, error);
        if (r < 0)
                return r;
        (void)snprintf(common_name, sizeof(common_name), "%s%s", identity->name,
                       identity->role == MACHINE_WORKER ? WORKER_MARK : "");
        if (!made || begin_certificate(made, asked, lifetime, common_name, machine_role_name(identity->role)) < 0 ||
            add_uses(made, issuer, identity) < 0 || end_certificate(made, issuer, own, ret_certificate) < 0)
                return pem_fail(error, -ENOMEM, "cannot sign the certificate");
        return 0;
}

int authority_sign(const Authority *authority, Slice request, const Identity *identity, Usec lifetime,
                   Buffer *ret_certificate, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *asked = read_request(request, error);

        return asked ? sign(authority, asked, identity, lifetime, ret_certificate, error) : -EINVAL;
}

int authority_sign_again(const Authority *authority, Slice earlier, const Identity *identity, Buffer *ret_certificate,
                         Error *error) {
        return authority_sign_client_again(authority, earlier, identity, 0, ret_certificate, error);
}

int authority_sign_client_again(const Authority *authority, Slice earlier, const Identity *identity, Usec lifetime,
                                Buffer *ret_certificate, Error *error) {
        _cleanup_(X509_freep) X509 *before = pem_read_certificate(earlier, error);
        EVP_PKEY *key = before ? X509_get0_pubkey(before) : NULL;

        if (!before)
                return -EINVAL;
        if (!key)
                return pem_fail(error, -EINVAL, "the certificate's key cannot be read");
        return sign(authority, key, identity, lifetime, ret_certificate, error);
}
