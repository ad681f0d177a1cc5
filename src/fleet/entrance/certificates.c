/* The local CA, the ACME account's key, and the checks of certificates that come from elsewhere. */
#include "fleet/entrance/certificates.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/random.h"
#include "base/secret.h"
#include "cluster/pem.h"
#include "fleet/entrance/certificate-use.h"
#include "fleet/entrance/rules/host.h"

CLEANUP_DEFINE(BIGNUM, BN_free)
CLEANUP_DEFINE(GENERAL_NAMES, GENERAL_NAMES_free)
CLEANUP_DEFINE(X509_EXTENSION, X509_EXTENSION_free)
CLEANUP_DEFINE(X509_REQ, X509_REQ_free)
CLEANUP_DEFINE(X509_STORE, X509_STORE_free)
CLEANUP_DEFINE(X509_STORE_CTX, X509_STORE_CTX_free)

#define UNKNOWN_HOST "entrance.invalid"

enum {
        DAY = 24 * 3600,
        CA_DAYS = 20 * 365,
        LOCAL_DAYS = 365,
        SKEW_SECONDS = 600,
        ACCOUNT_BITS = 2048,     /* dehydrated 0.7.0 knows only RSA for accounts */
        SECURITY_BITS_MIN = 112, /* what OpenSSL's level 2 demands, and so HAProxy on Debian */
        COMMON_NAME_MAX = 64,
};

/* ---- reading ---- */

static json_int_t seconds_of(const ASN1_TIME *time) {
        struct tm parts;

        return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

static json_t *list_names(X509 *certificate) {
        _cleanup_(GENERAL_NAMES_freep) GENERAL_NAMES *all =
                X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
        json_t *names = json_array();

        for (int i = 0; i < sk_GENERAL_NAME_num(all); i++) {
                const GENERAL_NAME *one = sk_GENERAL_NAME_value(all, i);
                char name[ENTRANCE_HOST_MAX + 1] = "";
                const int length = one->type == GEN_DNS ? ASN1_STRING_length(one->d.dNSName) : 0;

                for (int k = 0; k < min_of(length, (int)ENTRANCE_HOST_MAX); k++)
                        name[k] = (char)tolower(ASN1_STRING_get0_data(one->d.dNSName)[k]);
                if (strlen(name) == (size_t)length &&
                    entrance_host_is_valid(name + (str_starts_with(name, "*.") ? 2 : 0)))
                        (void)json_array_append_new(names, json_string(name));
        }
        return names;
}

static int describe(X509 *certificate, Buffer *chain, EVP_PKEY *key, json_t **ret) {
        _cleanup_secret_ Buffer key_text = BUFFER_INIT;
        X509_NAME *name = X509_get_issuer_name(certificate);
        char issuer[COMMON_NAME_MAX + 1] = "";

        if (X509_NAME_get_text_by_NID(name, NID_organizationName, issuer, sizeof(issuer)) <= 0)
                (void)X509_NAME_get_text_by_NID(name, NID_commonName, issuer, sizeof(issuer));
        for (char *at = issuer; *at; at++)
                if (*at < ' ' || *at > '~')
                        *at = '?';
        if (pem_write_key(key, &key_text) < 0)
                return -ENOMEM;
        *ret = json_pack("{ss,ss,so,ss,sI,sI}", "chain", buffer_string(chain), "key", buffer_string(&key_text), "names",
                         list_names(certificate), "issuer", issuer, "from",
                         seconds_of(X509_get0_notBefore(certificate)), "until",
                         seconds_of(X509_get0_notAfter(certificate)));
        return *ret ? 0 : -ENOMEM;
}

/* `before` is the one that it must have signed, or NULL. */
static int check_link(X509 *certificate, X509 *before, int number, int64_t now, Error *error) {
        EVP_PKEY *key = X509_get0_pubkey(certificate);
        int signature_bits = 0;

        if (before && X509_verify(before, key) != 1)
                return error_set(error, -EINVAL,
                                 "certificate %d of the chain has not signed the one before it: put the site's "
                                 "certificate first, and each issuer after what it has signed",
                                 number);
        if (seconds_of(X509_get0_notAfter(certificate)) <= now)
                return error_set(error, -EINVAL, "certificate %d of the chain has expired", number);
        if (seconds_of(X509_get0_notBefore(certificate)) > now + SKEW_SECONDS)
                return error_set(error, -EINVAL, "certificate %d of the chain is not valid yet", number);
        (void)X509_get_signature_info(certificate, NULL, NULL, &signature_bits, NULL);
        if (!key || EVP_PKEY_get_security_bits(key) < SECURITY_BITS_MIN ||
            (signature_bits < SECURITY_BITS_MIN && !(X509_get_extension_flags(certificate) & EXFLAG_SS)))
                return error_set(error, -EINVAL,
                                 "certificate %d of the chain is too weak: RSA needs 2,048 bits, and SHA-1 is refused",
                                 number);
        return 0;
}

/* Appends the certificates alone, as OpenSSL writes them. *ret_first is the caller's, also after an error. */
static int read_chain(Slice text, int64_t now, Buffer *to, X509 **ret_first, Error *error) {
        _cleanup_(BIO_free_allp) BIO *input = pem_open(text);
        _cleanup_(X509_freep) X509 *before = NULL;

        for (int number = 1;; number++) {
                _cleanup_(X509_freep) X509 *next =
                        input ? PEM_read_bio_X509(input, NULL, pem_no_passphrase, NULL) : NULL;
                int r;

                if (!next && number > 1 && ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE)
                        return 0;
                if (!next)
                        return error_set(error, -EINVAL, "certificate %d of the chain is missing, or not in PEM form",
                                         number);
                r = check_link(next, before, number, now, error) ?: pem_write_certificate(next, to);
                if (r < 0)
                        return r;
                if (number == 1 && X509_up_ref(next) == 1)
                        *ret_first = next;
                X509_free(before);
                before = take_ptr(next);
        }
}

/* The caller releases it with sk_X509_pop_free(). NULL without memory. */
static STACK_OF(X509) * list_certificates(Slice text) {
        _cleanup_(BIO_free_allp) BIO *input = pem_open(text);
        STACK_OF(X509) *chain = input ? sk_X509_new_null() : NULL;

        for (X509 *next; chain && (next = pem_next_certificate(input));)
                if (sk_X509_push(chain, next) <= 0) {
                        X509_free(next);
                        sk_X509_pop_free(chain, X509_free);
                        return NULL;
                }
        return chain;
}

static int check_use(Slice text, const json_t *names, Error *warning, Error *error) {
        STACK_OF(X509) *chain = list_certificates(text);
        const int r = chain ? certificate_check_use(chain, names, warning, error) : -ENOMEM;

        sk_X509_pop_free(chain, X509_free);
        return r;
}

static int import(Slice chain, Slice key, int64_t now, json_t **ret, Error *warning, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *secret = pem_read_key(key, NULL);
        _cleanup_buffer_ Buffer clean = BUFFER_INIT;
        _cleanup_(X509_freep) X509 *first = NULL;
        json_auto_t *names = NULL;
        int r = read_chain(chain, now, &clean, &first, error);

        if (r < 0)
                return r;
        if (!secret)
                return error_set(error, -EINVAL, "there is no private key in PEM form without a passphrase");
        if (!EVP_PKEY_is_a(secret, "RSA") && !EVP_PKEY_is_a(secret, "EC"))
                return error_set(error, -EINVAL, "browsers accept only keys of RSA and ECDSA");
        if (X509_check_private_key(first, secret) != 1)
                return error_set(error, -EINVAL, "the key does not belong to the first certificate of the chain");
        names = list_names(first);
        if (json_array_size(names) == 0)
                return error_set(error, -EINVAL,
                                 "the certificate has no host in its subjectAltName, so browsers would refuse it");
        r = check_use(buffer_text(&clean), names, warning, error);
        if (r < 0)
                return r;
        return describe(first, &clean, secret, ret);
}

int certificate_judge(json_t *certificate) {
        _cleanup_(X509_STORE_freep) X509_STORE *roots = X509_STORE_new();
        _cleanup_(X509_STORE_CTX_freep) X509_STORE_CTX *context = X509_STORE_CTX_new();
        STACK_OF(X509) *chain = list_certificates(slice_from(json_text(certificate, "chain")));
        const bool is_ready = roots && context && chain && X509_STORE_set_default_paths(roots) == 1;
        bool is_trusted = false;

        if (is_ready && X509_STORE_CTX_init(context, roots, sk_X509_value(chain, 0), chain) == 1) {
                X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME); /* the plan looks after the dates */
                is_trusted = X509_verify_cert(context) == 1;
        }
        sk_X509_pop_free(chain, X509_free);
        ERR_clear_error();
        return is_ready && json_object_set_new(certificate, "trusted", json_boolean(is_trusted)) == 0 ? 0 : -ENOMEM;
}

int certificate_import(Slice chain, Slice key, int64_t now, json_t **ret, Error *warning, Error *error) {
        json_auto_t *certificate = NULL;
        const int r = import(chain, key, now, &certificate, warning, error);

        ERR_clear_error();
        if (r < 0)
                return r;
        if (certificate_judge(certificate) < 0)
                return -ENOMEM;
        *ret = take_ptr(certificate);
        return 0;
}

/* ---- signing ---- */

static bool add_name(X509_NAME *name, const char *field, const char *value) {
        return X509_NAME_add_entry_by_txt(name, field, MBSTRING_ASC, (const unsigned char *)value, -1, -1, 0) == 1;
}

static bool extend(X509 *certificate, X509 *issuer, int nid, const char *value) {
        _cleanup_(X509_EXTENSION_freep) X509_EXTENSION *extension = NULL;
        X509V3_CTX context = {0};

        X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
        extension = value ? X509V3_EXT_conf_nid(NULL, &context, nid, value) : NULL;
        return extension && X509_add_ext(certificate, extension, -1) == 1;
}

static bool fill_for_ca(X509 *made, uint64_t serial) {
        char name[COMMON_NAME_MAX];

        /* Browsers mix up CAs of the same name. */
        (void)snprintf(name, sizeof(name), "Faering local CA %08x", (unsigned)serial);
        return add_name(X509_get_subject_name(made), "CN", name) &&
               extend(made, made, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
               extend(made, made, NID_key_usage, "critical,keyCertSign,cRLSign");
}

static bool fill_for_host(X509 *made, X509 *ca, const char *host) {
        _cleanup_free_ char *name = str_printf("DNS:%s", host);

        return add_name(X509_get_subject_name(made), "O", "Faering entrance") &&
               extend(made, ca, NID_subject_alt_name, name) && extend(made, ca, NID_basic_constraints, "CA:FALSE") &&
               extend(made, ca, NID_key_usage, "critical,digitalSignature") &&
               extend(made, ca, NID_authority_key_identifier, "keyid");
}

/* People import the CA once, so its beginning depends on no clock. */
#define CA_BEGINS ((time_t)0)

/* Without `signer` and `host` it makes a CA. */
static int sign(const json_t *signer, const char *host, int64_t now, int days, json_t **ret, Error *error) {
        _cleanup_(X509_freep) X509 *made = X509_new(), *ca = NULL;
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = EVP_EC_gen("P-256"), *ca_key = NULL;
        _cleanup_buffer_ Buffer chain = BUFFER_INIT;
        uint64_t serial;

        if (signer) {
                ca = pem_read_certificate(slice_from(json_text(signer, "chain")), error);
                ca_key = pem_read_key(slice_from(json_text(signer, "key")), error);
                if (!ca || !ca_key)
                        return error_prefix(error, -EBADMSG, "the local CA is damaged");
        }
        random_secret(&serial, sizeof(serial));
        if (!made || !key || X509_set_version(made, X509_VERSION_3) != 1 || X509_set_pubkey(made, key) != 1 ||
            ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), serial) != 1 ||
            !ASN1_TIME_set(X509_getm_notBefore(made), ca ? (time_t)(now - DAY) : CA_BEGINS) ||
            !ASN1_TIME_set(X509_getm_notAfter(made), (time_t)(now + (int64_t)days * DAY)) ||
            !(ca ? fill_for_host(made, ca, host) : fill_for_ca(made, serial)) ||
            !extend(made, ca ?: made, NID_subject_key_identifier, "hash") ||
            !extend(made, ca ?: made, NID_ext_key_usage, "serverAuth") ||
            X509_set_issuer_name(made, X509_get_subject_name(ca ?: made)) != 1 ||
            X509_sign(made, ca_key ?: key, EVP_sha256()) <= 0)
                return pem_fail(error, -EIO, "the local CA cannot sign");
        return pem_write_certificate(made, &chain) ?: describe(made, &chain, key, ret);
}

int certificate_redate_authority(json_t *record, int64_t now, Error *error) {
        const json_t *before = json_object_get(record, "ca");
        const int64_t until = max_of((int64_t)json_int(before, "until"), now + (int64_t)CA_DAYS * DAY);
        _cleanup_(X509_freep) X509 *made = pem_read_certificate(slice_from(json_text(before, "chain")), error);
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = pem_read_key(slice_from(json_text(before, "key")), error);
        _cleanup_buffer_ Buffer chain = BUFFER_INIT;
        json_auto_t *ca = NULL, *fallback = NULL;
        uint64_t serial;
        int r;

        if (!made || !key)
                return error_prefix(error, -EBADMSG, "the local CA is damaged");
        random_secret(&serial, sizeof(serial));
        if (ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), serial) != 1 ||
            !ASN1_TIME_set(X509_getm_notBefore(made), CA_BEGINS) ||
            !ASN1_TIME_set(X509_getm_notAfter(made), (time_t)until) || X509_sign(made, key, EVP_sha256()) <= 0)
                return pem_fail(error, -EIO, "the local CA cannot sign");
        r = pem_write_certificate(made, &chain) ?: describe(made, &chain, key, &ca);
        if (r < 0)
                return r;
        r = sign(ca, UNKNOWN_HOST, now, CA_DAYS, &fallback, error);
        if (r < 0)
                return r;
        return json_object_update_new(record, json_pack("{sO,sO}", "ca", ca, "fallback", fallback)) < 0 ? -ENOMEM : 0;
}

int certificate_sign_locally(const json_t *authority, const char *host, int64_t now, json_t **ret, Error *error) {
        return sign(json_object_get(authority, "ca") ?: json_null(), host, now, LOCAL_DAYS, ret, error);
}

/* ---- ACME ---- */

/* RFC 7638. OpenSSL's exponent is 65537. */
static int write_thumbprint(EVP_PKEY *key, Buffer *to) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_(BN_freep) BIGNUM *number = NULL;
        uint8_t modulus[ACCOUNT_BITS / 8], digest[SHA256_DIGEST_LENGTH];

        if (EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_N, &number) != 1 ||
            BN_bn2binpad(number, modulus, sizeof(modulus)) < 0)
                return -ENOMEM;
        (void)buffer_append_string(&text, "{\"e\":\"AQAB\",\"kty\":\"RSA\",\"n\":\"");
        (void)encode_base64(&text, BASE64_URL, modulus, sizeof(modulus));
        (void)buffer_append_string(&text, "\"}");
        if (buffer_failed(&text) < 0 || !SHA256((const uint8_t *)buffer_data(&text), buffer_length(&text), digest))
                return -ENOMEM;
        return encode_base64(to, BASE64_URL, digest, sizeof(digest));
}

int certificate_make_authority(json_t *record, int64_t now, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *account = EVP_RSA_gen(ACCOUNT_BITS);
        _cleanup_secret_ Buffer key = BUFFER_INIT, thumbprint = BUFFER_INIT;
        json_auto_t *ca = NULL, *fallback = NULL;
        int r;

        if (!account)
                return pem_fail(error, -EIO, "cannot make the key of an ACME account");
        r = sign(NULL, NULL, now, CA_DAYS, &ca, error) ?: sign(ca, UNKNOWN_HOST, now, CA_DAYS, &fallback, error)
                    ?: pem_write_key(account, &key) ?: write_thumbprint(account, &thumbprint);
        if (r < 0)
                return r;
        return json_object_update_new(record,
                                      json_pack("{sO,sO,ss,ss}", "ca", ca, "fallback", fallback, "account",
                                                buffer_string(&key), "thumbprint", buffer_string(&thumbprint))) < 0
                       ? -ENOMEM
                       : 0;
}

int certificate_write_account(const char *account, Buffer *to, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = pem_read_key(slice_from(account), NULL);
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_mem());

        if (!key || !memory || PEM_write_bio_PrivateKey_traditional(memory, key, NULL, NULL, 0, NULL, NULL) != 1)
                return pem_fail(error, -EIO, "cannot write the key of the ACME account");
        return pem_take_text(memory, to);
}

static bool request_names(X509_REQ *request, const char *host, const char *second) {
        _cleanup_free_ char *name = str_printf("DNS:%s%s%s", host, *second ? ",DNS:" : "", second);
        _cleanup_(X509_EXTENSION_freep) X509_EXTENSION *extension =
                name ? X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, name) : NULL;
        STACK_OF(X509_EXTENSION) *list = sk_X509_EXTENSION_new_null();
        const bool is_done = extension && list && sk_X509_EXTENSION_push(list, extension) > 0 &&
                             X509_REQ_add_extensions(request, list) == 1;

        sk_X509_EXTENSION_free(list);
        return is_done && (strlen(host) > COMMON_NAME_MAX || add_name(X509_REQ_get_subject_name(request), "CN", host));
}

int certificate_make_request(const json_t *names, Buffer *key, Buffer *request, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *pair = EVP_EC_gen("P-256");
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_mem());
        _cleanup_(X509_REQ_freep) X509_REQ *made = X509_REQ_new();

        if (!pair || !memory || !made || !request_names(made, json_item(names, 0), json_item(names, 1)) ||
            X509_REQ_set_pubkey(made, pair) != 1 || X509_REQ_sign(made, pair, EVP_sha256()) <= 0 ||
            PEM_write_bio_X509_REQ(memory, made) != 1)
                return pem_fail(error, -EIO, "cannot make a certificate request");
        return pem_write_key(pair, key) ?: pem_take_text(memory, request);
}
