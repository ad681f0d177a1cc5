/* Reads and writes PEM text in memory. */
#include "cluster/pem.h"

#include <errno.h>
#include <limits.h>
#include <openssl/err.h>

BIO *pem_open(Slice text) {
        return BIO_new_mem_buf(text.data ?: "", (int)min_of(text.length, (size_t)INT_MAX));
}

X509 *pem_next_certificate(BIO *text) {
        X509 *next = text ? PEM_read_bio_X509(text, NULL, pem_no_passphrase, NULL) : NULL;

        ERR_clear_error();
        return next;
}

int pem_fail(Error *error, int r, const char *what) {
        const char *reason = ERR_reason_error_string(ERR_peek_last_error());

        ERR_clear_error();
        return error_set(error, r, "%s: %s", what, reason ?: strerror(-r));
}

int pem_take_text(BIO *memory, Buffer *to) {
        char *text;
        long length = BIO_get_mem_data(memory, &text);

        return buffer_append(to, text, (size_t)length);
}

int pem_write_certificate(X509 *certificate, Buffer *to) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_mem());

        return memory && PEM_write_bio_X509(memory, certificate) == 1 ? pem_take_text(memory, to) : -ENOMEM;
}

int pem_write_key(EVP_PKEY *key, Buffer *to) {
        _cleanup_(BIO_free_allp) BIO *memory = BIO_new(BIO_s_secmem());

        return memory && PEM_write_bio_PrivateKey(memory, key, NULL, NULL, 0, NULL, NULL) == 1
                       ? pem_take_text(memory, to)
                       : -ENOMEM;
}

int pem_no_passphrase(char *room, int size, int writing, void *userdata) {
        (void)room;
        (void)size;
        (void)writing;
        (void)userdata;
        return -1;
}

X509 *pem_read_certificate(Slice text, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = pem_open(text);
        X509 *certificate = memory ? PEM_read_bio_X509(memory, NULL, pem_no_passphrase, NULL) : NULL;

        if (!certificate)
                (void)pem_fail(error, -EINVAL, "that is not a certificate");
        return certificate;
}

EVP_PKEY *pem_read_key(Slice text, Error *error) {
        _cleanup_(BIO_free_allp) BIO *memory = pem_open(text);
        EVP_PKEY *key = memory ? PEM_read_bio_PrivateKey(memory, NULL, pem_no_passphrase, NULL) : NULL;

        if (!key)
                (void)pem_fail(error, -EINVAL, "the key cannot be read");
        return key;
}

const EVP_MD *pem_digest_of(EVP_PKEY *key) {
        return EVP_PKEY_get_base_id(key) == EVP_PKEY_ED25519 ? NULL : EVP_sha256();
}
