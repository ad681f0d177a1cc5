/* Reads what certificates say: names, generations, fingerprints, and who has signed them. */
#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <stdio.h>

#include "cluster/pem.h"
#include "cluster/rules/authority.h"
#include "net/tls.h"
#include "net/worker.h"

enum { ROLE_TEXT_MAX = 16 };

static unsigned read_generation(const X509_NAME *name) {
        char digits[U64_DIGITS];
        uint64_t generation;

        if (X509_NAME_get_text_by_NID(name, NID_serialNumber, digits, sizeof(digits)) < 0 ||
            str_parse_u64(slice_from(digits), UINT_MAX, &generation) < 0)
                return 0;
        return (unsigned)generation;
}

Generations authority_generations(Slice trusted) {
        _cleanup_(BIO_free_allp) BIO *memory = pem_open(trusted);
        Generations all = {0};
        X509 *one;

        while ((one = pem_next_certificate(memory))) {
                unsigned generation = read_generation(X509_get_subject_name(one));

                all.lowest = all.count == 0 ? generation : min_of(all.lowest, generation);
                all.highest = max_of(all.highest, generation);
                all.count++;
                X509_free(one);
        }
        return all;
}

unsigned authority_generation_of(Slice certificate) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, NULL);

        return read ? read_generation(X509_get_issuer_name(read)) : 0;
}

/* The names must match as well, as they must for TLS. Otherwise a certificate could claim any generation. */
bool authority_trusts(Slice trusted, Slice certificate) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, NULL);
        _cleanup_(BIO_free_allp) BIO *memory = pem_open(trusted);
        bool found = false;
        X509 *one;

        while (read && !found && (one = pem_next_certificate(memory))) {
                found = X509_NAME_cmp(X509_get_issuer_name(read), X509_get_subject_name(one)) == 0 &&
                        X509_verify(read, X509_get0_pubkey(one)) == 1;
                X509_free(one);
        }
        ERR_clear_error();
        return found;
}

/* "" when it has none. */
static void read_name(X509 *certificate, int field, char *to, int size) {
        if (X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), field, to, size) < 0)
                *to = '\0';
}

int authority_read_name(Slice certificate, char ret[static MACHINE_NAME_MAX + 1], Error *error) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, error);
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
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, error);
        int r = read ? compute_fingerprint(read, ret) : -EINVAL;

        return read && r < 0 ? pem_fail(error, r, "cannot compute the certificate's fingerprint") : r;
}

int authority_key_digest(Slice certificate, char ret[static KEY_DIGEST_MAX], Error *error) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, error);

        if (!read)
                return -EINVAL;
        return tls_key_digest(read, ret) ? 0
                                         : pem_fail(error, -ENOMEM, "cannot compute the digest of the machine's key");
}

int authority_pick(Slice text, const uint8_t fingerprint[static TOKEN_PART], Buffer *ret_certificate) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(text, NULL);
        uint8_t found[TOKEN_PART];
        int r = read ? compute_fingerprint(read, found) : -EPERM;

        if (r >= 0 && memcmp(found, fingerprint, TOKEN_PART) != 0)
                r = -EPERM;
        return r < 0 ? r : pem_write_certificate(read, ret_certificate);
}

static void read_address(const ASN1_STRING *value, char ret[static MACHINE_ADDRESS_MAX]) {
        size_t length = (size_t)ASN1_STRING_length(value);

        if (length == sizeof(struct in_addr) || length == sizeof(struct in6_addr))
                (void)inet_ntop(length == sizeof(struct in_addr) ? AF_INET : AF_INET6, ASN1_STRING_get0_data(value),
                                ret, MACHINE_ADDRESS_MAX);
}

static void read_host(const ASN1_STRING *value, char ret[static HOST_TEXT_MAX]) {
        int length = ASN1_STRING_length(value);

        (void)snprintf(ret, HOST_TEXT_MAX, "%.*s", length, (const char *)ASN1_STRING_get0_data(value));
        if (strlen(ret) != (size_t)length || !machine_host_is_valid(ret))
                *ret = '\0';
}

/* The first address of subjectAltName is the machine's own, and so is the first full DNS name. */
static void read_hosts(X509 *certificate, Identity *identity) {
        GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);

        for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
                int type;
                const void *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);

                if (type == GEN_IPADD && !*identity->address)
                        read_address(value, identity->address);
                if (type == GEN_DNS && !*identity->host)
                        read_host(value, identity->host);
        }
        GENERAL_NAMES_free(names);
}

int identity_read(Slice certificate, Identity *ret, Error *error) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, error);
        char role[ROLE_TEXT_MAX] = "", usual[MACHINE_ADDRESS_MAX], name[MACHINE_NAME_MAX + sizeof(WORKER_MARK)];
        Identity identity = {0};

        if (!read)
                return -EINVAL;
        read_name(read, NID_commonName, name, sizeof(name));
        if (str_ends_with(name, WORKER_MARK))
                name[strlen(name) - strlen(WORKER_MARK)] = '\0';
        (void)snprintf(identity.name, sizeof(identity.name), "%.*s", MACHINE_NAME_MAX, name);
        read_name(read, NID_organizationalUnitName, role, sizeof(role));
        read_hosts(read, &identity);
        identity.role = MACHINE_CLIENT;
        identity.read_only = tls_client_kind(read) == CLIENT_READ_ONLY;
        if (machine_name_check(identity.name, NULL) >= 0 &&
            (str_equals(role, machine_role_name(MACHINE_CLIENT)) ||
             (machine_role_parse(role, &identity.role) >= 0 &&
              machine_address_check(identity.address, usual, NULL) >= 0))) {
                *ret = identity;
                return 0;
        }
        return error_set(error, -EINVAL, "the certificate does not name a machine of a Faering cluster");
}
