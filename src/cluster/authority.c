#include "cluster/rules/authority.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#include <openssl/cms.h> /* after pem.h, or it has nothing of PEM */

#include "base/random.h"
#include "net/worker.h"

/* No well-defined expiration date: RFC 5280, section 4.1.2.5. */
#define NEVER "99991231235959Z"
#define EVER "19700101000000Z"

CLEANUP_DEFINE(BIO, BIO_free_all)
CLEANUP_DEFINE(X509, X509_free)
CLEANUP_DEFINE(X509_REQ, X509_REQ_free)
CLEANUP_DEFINE(EVP_PKEY, EVP_PKEY_free)

static const char *const role_names[] = {
        [MACHINE_VOTER] = "voter", [MACHINE_WORKER] = "worker", [MACHINE_CLIENT] = "client"};

const char *machine_role_name(MachineRole role) {
        return role_names[role];
}

int machine_role_parse(const char *name, MachineRole *ret) {
        for (MachineRole role = MACHINE_VOTER; role <= MACHINE_WORKER; role++)
                if (str_equals(name, role_names[role])) {
                        *ret = role;
                        return 0;
                }
        return -EINVAL;
}

int machine_name_check(const char *name, Error *error) {
        size_t length = strlen(name);

        for (size_t i = 0; i < length; i++) {
                char c = (char)(name[i] | 0x20);

                if ((c < 'a' || c > 'z') && (name[i] < '0' || name[i] > '9') && name[i] != '-')
                        length = 0;
        }
        if (length > 0 && length <= MACHINE_NAME_MAX && name[0] != '-' && name[length - 1] != '-' &&
            strcasecmp(name, "localhost") != 0)
                return 0;
        return error_set(error, -EINVAL,
                         "\"%.80s\" cannot be the name of a machine: it has to consist of letters, digits and inner "
                         "hyphens, at most %d, and must not be localhost",
                         name, MACHINE_NAME_MAX);
}

/* ---- PEM ---- */

static int fail(Error *error, int r, const char *what) {
        const char *reason = ERR_reason_error_string(ERR_peek_last_error());

        ERR_clear_error();
        return error_set(error, r, "%s: %s", what, reason ?: strerror(-r));
}

static int take_text(BIO *memory, Buffer *to) {
        char *text;
        long length = BIO_get_mem_data(memory, &text);

        return buffer_append(to, text, (size_t)length);
}

static int write_certificate(X509 *certificate, Buffer *to) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_mem());

        return memory && PEM_write_bio_X509(memory, certificate) == 1 ? take_text(memory, to) : -ENOMEM;
}

static int write_key(EVP_PKEY *key, Buffer *to) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_secmem());

        return memory && PEM_write_bio_PrivateKey(memory, key, NULL, NULL, 0, NULL, NULL) == 1 ? take_text(memory, to)
                                                                                               : -ENOMEM;
}

/* No key here has a passphrase; without this OpenSSL would ask for one at the terminal. */
static int no_passphrase(char *room, int size, int writing, void *userdata) {
        (void)room;
        (void)size;
        (void)writing;
        (void)userdata;
        return -1;
}

static X509 *read_certificate(Slice text, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new_mem_buf(text.data ?: "", (int)text.length);
        X509 *certificate = memory ? PEM_read_bio_X509(memory, NULL, no_passphrase, NULL) : NULL;

        if (!certificate)
                (void)fail(error, -EINVAL, "that is not a certificate");
        return certificate;
}

static EVP_PKEY *read_key(Slice text, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new_mem_buf(text.data ?: "", (int)text.length);
        EVP_PKEY *key = memory ? PEM_read_bio_PrivateKey(memory, NULL, no_passphrase, NULL) : NULL;

        if (!key)
                (void)fail(error, -EINVAL, "the CA's key cannot be read");
        return key;
}

/* ---- certificates ---- */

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
                r = add_name(subject, "O", "Faering");
        if (r >= 0)
                r = add_name(subject, "OU", unit);
        return r < 0 ? r : add_name(subject, "CN", name);
}

/* Ed25519 brings its own. */
static const EVP_MD *digest_of(EVP_PKEY *key) {
        return EVP_PKEY_get_base_id(key) == EVP_PKEY_ED25519 ? NULL : EVP_sha256();
}

static int end_certificate(X509 *certificate, X509 *issuer, EVP_PKEY *key, Buffer *ret) {
        int r = add_extension(certificate, issuer, NID_subject_key_identifier, "hash");

        if (r >= 0)
                r = add_extension(certificate, issuer, NID_authority_key_identifier, "keyid:always");
        if (r >= 0 && (X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) != 1 ||
                       X509_sign(certificate, key, digest_of(key)) == 0))
                r = -EINVAL;
        return r < 0 ? r : write_certificate(certificate, ret);
}

static int make_authority(const char *name, EVP_PKEY *key, Buffer *ret_certificate, Buffer *ret_key, Error *error) {
        _cleanup_(X509_freep) X509 *certificate = X509_new();
        int r = key && certificate ? begin_certificate(certificate, key, 0, name, "authority") : -ENOMEM;

        if (r >= 0)
                r = add_extension(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
        if (r >= 0)
                r = add_extension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign");
        if (r >= 0)
                r = end_certificate(certificate, certificate, key, ret_certificate);
        if (r >= 0)
                r = write_key(key, ret_key);
        return r < 0 ? fail(error, r, "cannot make a CA") : 0;
}

int authority_make(const char *name, Buffer *ret_certificate, Buffer *ret_key, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = EVP_EC_gen("P-256");

        return make_authority(name, key, ret_certificate, ret_key, error);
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
        return make_authority(digits, key, ret_certificate, ret_key, error);
}

/* `key` NULL: any of the kind that only founding tokens have. */
static bool trusts_token(Slice trusted, EVP_PKEY *key) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new_mem_buf(trusted.data ?: "", (int)trusted.length);
        bool found = false;
        X509 *one;

        while (memory && !found && (one = PEM_read_bio_X509(memory, NULL, no_passphrase, NULL))) {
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

int authority_check_single(Slice trusted, Error *error) {
        Slice line;
        size_t count = 0;

        while (slice_split(&trusted, '\n', &line))
                count += slice_equals(line, slice_from("-----BEGIN CERTIFICATE-----"));
        if (count < 2)
                return 0;
        return error_set(error, -EBUSY,
                         "a renewal of the cluster's certificates has not finished: wait for it, or run \"faering "
                         "cluster renew\" if it has failed");
}

int authority_make_request(Buffer *ret_request, Buffer *ret_key, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_mem());
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = EVP_EC_gen("P-256");
        _cleanup_(X509_REQ_freep) X509_REQ *request = X509_REQ_new();
        int r = -ENOMEM;

        if (memory && key && request && X509_REQ_set_version(request, X509_REQ_VERSION_1) == 1 &&
            X509_REQ_set_pubkey(request, key) == 1 && X509_REQ_sign(request, key, EVP_sha256()) > 0 &&
            PEM_write_bio_X509_REQ(memory, request) == 1)
                r = take_text(memory, ret_request);
        if (r >= 0)
                r = write_key(key, ret_key);
        return r < 0 ? fail(error, r, "cannot make a key") : 0;
}

/* The request's key, if it is one of ours and the sender has it. */
static EVP_PKEY *read_request(Slice text, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new_mem_buf(text.data ?: "", (int)text.length);
        _cleanup_(X509_REQ_freep) X509_REQ *request =
                memory ? PEM_read_bio_X509_REQ(memory, NULL, no_passphrase, NULL) : NULL;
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
        _cleanup_free_ char *hosts =
                str_printf("IP:%s,DNS:%s,DNS:localhost,IP:127.0.0.1%s", identity->address, identity->name,
                           identity->role == MACHINE_VOTER ? ",DNS:" AUTHORITY_VOTER_HOST : "");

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
        return r < 0 || !serves ? r : add_hosts(certificate, issuer, identity);
}

static int check_identity(const Identity *identity, Error *error) {
        char usual[MACHINE_ADDRESS_MAX];
        int r = machine_name_check(identity->name, error);

        return r < 0 || identity->role == MACHINE_CLIENT ? r : machine_address_check(identity->address, usual, error);
}

static int sign(const Authority *authority, EVP_PKEY *asked, const Identity *identity, Usec lifetime,
                Buffer *ret_certificate, Error *error) {
        _cleanup_(X509_freep) X509 *issuer = read_certificate(authority->certificate, error);
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *own = issuer ? read_key(authority->key, error) : NULL;
        _cleanup_(X509_freep) X509 *made = own ? X509_new() : NULL;
        char common_name[MACHINE_NAME_MAX + sizeof(WORKER_MARK)];
        int r;

        if (!own)
                return -EINVAL;
        if (X509_check_private_key(issuer, own) != 1)
                return fail(error, -EINVAL, "the CA's key does not belong to its certificate");
        r = check_identity(identity, error);
        if (r < 0)
                return r;
        (void)snprintf(common_name, sizeof(common_name), "%s%s", identity->name,
                       identity->role == MACHINE_WORKER ? WORKER_MARK : "");
        r = made ? begin_certificate(made, asked, lifetime, common_name, machine_role_name(identity->role)) : -ENOMEM;
        if (r >= 0)
                r = add_uses(made, issuer, identity);
        if (r >= 0)
                r = end_certificate(made, issuer, own, ret_certificate);
        return r < 0 ? fail(error, r, "cannot sign the certificate") : 0;
}

int authority_sign(const Authority *authority, Slice request, const Identity *identity, Usec lifetime,
                   Buffer *ret_certificate, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *asked = read_request(request, error);

        return asked ? sign(authority, asked, identity, lifetime, ret_certificate, error) : -EINVAL;
}

static bool is_signed_by_any(Slice trusted, X509 *certificate) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new_mem_buf(trusted.data ?: "", (int)trusted.length);
        bool found = false;
        X509 *one;

        while (memory && !found && (one = PEM_read_bio_X509(memory, NULL, no_passphrase, NULL))) {
                found = X509_verify(certificate, X509_get0_pubkey(one)) == 1;
                X509_free(one);
        }
        ERR_clear_error();
        return found;
}

int authority_sign_again(const Authority *authority, Slice trusted, Slice earlier, Buffer *ret_certificate,
                         Error *error) {
        _cleanup_(X509_freep) X509 *before = read_certificate(earlier, error);
        Identity identity;
        int r = before ? identity_read(earlier, &identity, error) : -EINVAL;

        if (r >= 0 && !is_signed_by_any(trusted, before))
                r = error_set(error, -EINVAL, "the certificate of %s was not issued by this cluster", identity.name);
        return r < 0 ? r : sign(authority, X509_get0_pubkey(before), &identity, 0, ret_certificate, error);
}

/* ---- sealing ---- */

CLEANUP_DEFINE(CMS_ContentInfo, CMS_ContentInfo_free)

int authority_seal(Slice certificate, Slice text, Buffer *ret_sealed, Error *error) {
        _cleanup_(X509_freep) X509 *receiver = read_certificate(certificate, error);
        _cleanup_(BIO_free_allp) BIO *in = BIO_new_mem_buf(text.data ?: "", (int)text.length),
                                     *out = BIO_new(BIO_s_mem());
        STACK_OF(X509) *receivers = sk_X509_new_null();
        _cleanup_(CMS_ContentInfo_freep) CMS_ContentInfo *sealed = NULL;
        int r = -ENOMEM;

        if (receiver && in && out && receivers && sk_X509_push(receivers, receiver) > 0)
                sealed = CMS_encrypt(receivers, in, EVP_aes_256_gcm(), CMS_BINARY);
        if (sealed && PEM_write_bio_CMS(out, sealed) == 1)
                r = take_text(out, ret_sealed);
        sk_X509_free(receivers);
        return !receiver ? -EINVAL : r < 0 ? fail(error, r, "cannot encrypt the CA's key") : 0;
}

int authority_unseal(Slice certificate, Slice key, Slice sealed, Buffer *ret_text, Error *error) {
        _cleanup_(X509_freep) X509 *receiver = read_certificate(certificate, error);
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *own = receiver ? read_key(key, error) : NULL;
        _cleanup_(BIO_free_allp) BIO *in = BIO_new_mem_buf(sealed.data ?: "", (int)sealed.length),
                                     *out = BIO_new(BIO_s_secmem());
        _cleanup_(CMS_ContentInfo_freep) CMS_ContentInfo *read =
                own && in ? PEM_read_bio_CMS(in, NULL, no_passphrase, NULL) : NULL;

        if (!own)
                return -EINVAL;
        if (!read || !out || CMS_decrypt(read, own, receiver, NULL, out, 0) != 1)
                return fail(error, -EINVAL, "cannot decrypt the CA's key");
        return take_text(out, ret_text);
}

/* ---- reading ---- */

/* "" when it has none. */
static void read_name(X509 *certificate, int field, char *to, int size) {
        if (X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), field, to, size) < 0)
                *to = '\0';
}

int authority_read_name(Slice certificate, char ret[static MACHINE_NAME_MAX + 1], Error *error) {
        _cleanup_(X509_freep) X509 *read = read_certificate(certificate, error);
        char name[MACHINE_NAME_MAX + 1];

        if (!read)
                return -EINVAL;
        read_name(read, NID_commonName, name, sizeof(name));
        if (X509_check_ca(read) != 1 || machine_name_check(name, NULL) < 0)
                return error_set(error, -EINVAL, "the certificate is not that of a Faering cluster's CA");
        memcpy(ret, name, sizeof(name));
        return 0;
}

static int compute_fingerprint(X509 *certificate, uint8_t ret[static TOKEN_PART]) {
        unsigned char digest[EVP_MAX_MD_SIZE];
        unsigned length;

        if (X509_digest(certificate, EVP_sha256(), digest, &length) != 1)
                return -ENOMEM;
        memcpy(ret, digest, TOKEN_PART);
        return 0;
}

int authority_fingerprint(Slice certificate, uint8_t ret[static TOKEN_PART], Error *error) {
        _cleanup_(X509_freep) X509 *read = read_certificate(certificate, error);
        int r = read ? compute_fingerprint(read, ret) : -EINVAL;

        return read && r < 0 ? fail(error, r, "cannot compute the certificate's fingerprint") : r;
}

int authority_key_digest(Slice certificate, char ret[static TLS_KEY_DIGEST_MAX], Error *error) {
        _cleanup_(X509_freep) X509 *read = read_certificate(certificate, error);

        if (!read)
                return -EINVAL;
        return tls_key_digest(read, ret) ? 0 : fail(error, -ENOMEM, "cannot compute the digest of the machine's key");
}

int authority_pick(Slice text, const uint8_t fingerprint[static TOKEN_PART], Buffer *ret_certificate) {
        _cleanup_(X509_freep) X509 *read = read_certificate(text, NULL);
        uint8_t found[TOKEN_PART];
        int r = read ? compute_fingerprint(read, found) : -EPERM;

        if (r >= 0 && memcmp(found, fingerprint, TOKEN_PART) != 0)
                r = -EPERM;
        return r < 0 ? r : write_certificate(read, ret_certificate);
}

/* The first address of subjectAltName is the machine's own. */
static void read_address(X509 *certificate, char address[static MACHINE_ADDRESS_MAX]) {
        GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);

        for (int i = 0; !*address && i < sk_GENERAL_NAME_num(names); i++) {
                int type;
                const ASN1_OCTET_STRING *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);
                int length = type == GEN_IPADD ? ASN1_STRING_length(value) : 0;

                if (length == 4 || length == 16)
                        (void)inet_ntop(length == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(value), address,
                                        MACHINE_ADDRESS_MAX);
        }
        GENERAL_NAMES_free(names);
}

int identity_read(Slice certificate, Identity *ret, Error *error) {
        _cleanup_(X509_freep) X509 *read = read_certificate(certificate, error);
        char role[16] = "", name[MACHINE_NAME_MAX + sizeof(WORKER_MARK)];
        Identity identity = {0};

        if (!read)
                return -EINVAL;
        read_name(read, NID_commonName, name, sizeof(name));
        if (str_ends_with(name, WORKER_MARK))
                name[strlen(name) - strlen(WORKER_MARK)] = '\0';
        (void)snprintf(identity.name, sizeof(identity.name), "%.*s", MACHINE_NAME_MAX, name);
        read_name(read, NID_organizationalUnitName, role, sizeof(role));
        read_address(read, identity.address);
        for (size_t i = 0; i < ARRAY_SIZE(role_names); i++) {
                identity.role = (MachineRole)i;
                if (!str_equals(role, role_names[i]) || check_identity(&identity, NULL) < 0)
                        continue;
                *ret = identity;
                return 0;
        }
        return error_set(error, -EINVAL, "the certificate does not name a machine of a Faering cluster");
}
