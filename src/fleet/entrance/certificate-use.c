/*
 * OpenSSL judges the structure of a chain, and for itself the purposes. The rules for browsers are those of Chromium. The two
 * differ in both directions, and a certificate that either takes has a use; see certificate-use.h.
 */
#include "fleet/entrance/certificate-use.h"

#include <errno.h>
#include <openssl/core_names.h>
#include <openssl/x509v3.h>

#include "base/json.h"

CLEANUP_DEFINE(X509_STORE, X509_STORE_free)
CLEANUP_DEFINE(X509_STORE_CTX, X509_STORE_CTX_free)

#define NOT_FOR_SERVERS "its extendedKeyUsage, or that of an issuer, lacks serverAuth"

typedef struct Curve {
        char name[64]; /* "": the key is not one of ECDSA */
        bool is_spelled_out;
} Curve;

static Curve curve_of(X509 *certificate) {
        EVP_PKEY *key = X509_get0_pubkey(certificate);
        char encoding[sizeof(OSSL_PKEY_EC_ENCODING_GROUP)] = "";
        Curve curve = {0};

        if (!EVP_PKEY_is_a(key, "EC"))
                return curve;
        if (EVP_PKEY_get_group_name(key, curve.name, sizeof(curve.name), NULL) != 1)
                (void)snprintf(curve.name, sizeof(curve.name), "without a name");
        (void)EVP_PKEY_get_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING, encoding, sizeof(encoding), NULL);
        curve.is_spelled_out = str_equals(encoding, OSSL_PKEY_EC_ENCODING_EXPLICIT);
        return curve;
}

static bool is_among(const char *words, const char *word) {
        return slice_find_word(slice_from(words), ' ', slice_from(word)) >= 0;
}

static bool is_self_signed(X509 *certificate) {
        return X509_get_extension_flags(certificate) & EXFLAG_SS;
}

/* ---- what all clients refuse ---- */

/* OpenSSL has had Brainpool's curves in TLS 1.3 since version 3.2. */
static int check_curve(X509 *first, Error *error) {
        const Curve curve = curve_of(first);
        const bool is_brainpool = is_among("brainpoolP256r1 brainpoolP384r1 brainpoolP512r1", curve.name);

        if (curve.is_spelled_out && !is_self_signed(first))
                return error_set(error, -EINVAL,
                                 "the key has explicit parameters in place of a curve's name, which clients refuse. "
                                 "Get a certificate for a key with the named curve P-256");
        if (!*curve.name || is_among("prime256v1 secp384r1 secp521r1", curve.name) ||
            (is_brainpool && OPENSSL_VERSION_PREREQ(3, 2)))
                return 0;
        return error_set(
                error, -EINVAL,
                "the key has the curve %s, which clients do not offer. Get a certificate for P-256, P-384 or RSA",
                curve.name);
}

/* Clients ignore a wildcard before a single label. */
static int check_names(const json_t *names, Error *error) {
        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_item(names, i);

                if (name[0] != '*' || strchr(name + strlen("*."), '.'))
                        return 0;
        }
        return error_set(error, -EINVAL,
                         "clients refuse the wildcard %s. Get a certificate for one with two more labels, such as "
                         "*.example.org",
                         json_item(names, 0));
}

static int check_structure(STACK_OF(X509) * chain, Error *error) {
        _cleanup_(X509_STORE_freep) X509_STORE *trusted = X509_STORE_new();
        _cleanup_(X509_STORE_CTX_freep) X509_STORE_CTX *context = X509_STORE_CTX_new();

        if (!trusted || !context || X509_STORE_add_cert(trusted, sk_X509_value(chain, sk_X509_num(chain) - 1)) != 1 ||
            X509_STORE_CTX_init(context, trusted, sk_X509_value(chain, 0), chain) != 1)
                return -ENOMEM;
        X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN);
        if (X509_verify_cert(context) == 1)
                return 0;
        return error_set(error, -EINVAL, "clients would refuse certificate %d of the chain: %s. Ask its CA for another",
                         X509_STORE_CTX_get_error_depth(context) + 1,
                         X509_verify_cert_error_string(X509_STORE_CTX_get_error(context)));
}

/* ---- what some refuse. Both functions return the reason, or NULL ---- */

static const char *find_openssl_fault(STACK_OF(X509) * chain) {
        for (int i = 0; i < sk_X509_num(chain); i++) {
                X509 *one = sk_X509_value(chain, i);

                if (!(X509_get_extended_key_usage(one) & (XKU_SSL_SERVER | XKU_SGC)))
                        return NOT_FOR_SERVERS;
                if (X509_check_purpose(one, X509_PURPOSE_SSL_SERVER, i > 0) <= 0)
                        return "its keyUsage or nsCertType, or that of an issuer, does not allow a TLS server";
        }
        return NULL;
}

static const char *find_browser_fault(STACK_OF(X509) * chain) {
        const Curve curve = curve_of(sk_X509_value(chain, 0));

        for (int i = 0; i < sk_X509_num(chain); i++) {
                X509 *one = sk_X509_value(chain, i);
                int digest = NID_undef;

                if (!(X509_get_extended_key_usage(one) & (XKU_SSL_SERVER | XKU_ANYEKU)))
                        return NOT_FOR_SERVERS;
                (void)X509_get_signature_info(one, &digest, NULL, NULL, NULL);
                if (!is_self_signed(one) && digest != NID_sha256 && digest != NID_sha384 && digest != NID_sha512)
                        return "a signature in the chain does not use SHA-256, SHA-384 or SHA-512";
        }
        if (*curve.name && (curve.is_spelled_out || !is_among("prime256v1 secp384r1", curve.name)))
                return "its curve is neither P-256 nor P-384";
        if (!(X509_get_key_usage(sk_X509_value(chain, 0)) & KU_DIGITAL_SIGNATURE))
                return "its keyUsage lacks digitalSignature";
        return NULL;
}

int certificate_check_use(STACK_OF(X509) * chain, const json_t *names, Error *warning, Error *error) {
        const char *of_openssl, *of_browsers;
        int r;

        if (check_curve(sk_X509_value(chain, 0), error) < 0 || check_names(names, error) < 0)
                return -EINVAL;
        r = check_structure(chain, error);
        if (r < 0)
                return r;
        of_openssl = find_openssl_fault(chain);
        of_browsers = find_browser_fault(chain);
        if (of_openssl && of_browsers)
                return error_set(error, -EINVAL, "clients would refuse the certificate: %s. Ask its CA for another",
                                 of_browsers);
        if (of_browsers)
                return error_set(warning, 0, "Chrome refuses this certificate, since %s", of_browsers);
        if (of_openssl)
                return error_set(warning, 0, "curl and other programs refuse this certificate, since %s", of_openssl);
        return 0;
}
