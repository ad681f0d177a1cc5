/* What a machine's key does beside TLS: it opens texts that were sealed for it, and signs texts. */
#include <errno.h>
#include <openssl/err.h>

#include "base/encode.h"
#include "cluster/pem.h"
#include "cluster/rules/authority.h"

#include <openssl/cms.h> /* after pem.h, or it has nothing of PEM */

/* Stands before each signed text, so that no signature is also one of a TLS handshake or of a certificate. */
#define SIGNED_LABEL "Faering: a text that a machine has signed\n"

enum { SIGNATURE_MAX = 128 };

CLEANUP_DEFINE(EVP_MD_CTX, EVP_MD_CTX_free)
CLEANUP_DEFINE(CMS_ContentInfo, CMS_ContentInfo_free)

int authority_seal(Slice certificate, Slice text, Buffer *ret_sealed, Error *error) {
        _cleanup_(X509_freep) X509 *receiver = pem_read_certificate(certificate, error);
        _cleanup_(BIO_free_allp) BIO *in = pem_open(text), *out = BIO_new(BIO_s_mem());
        STACK_OF(X509) *receivers = sk_X509_new_null();
        _cleanup_(CMS_ContentInfo_freep) CMS_ContentInfo *sealed = NULL;
        int r = -ENOMEM;

        if (receiver && in && out && receivers && sk_X509_push(receivers, receiver) > 0)
                sealed = CMS_encrypt(receivers, in, EVP_aes_256_gcm(), CMS_BINARY);
        if (sealed && PEM_write_bio_CMS(out, sealed) == 1)
                r = pem_take_text(out, ret_sealed);
        sk_X509_free(receivers);
        return !receiver ? -EINVAL : r < 0 ? pem_fail(error, r, "cannot encrypt the CA's key") : 0;
}

int authority_unseal(Slice certificate, Slice key, Slice sealed, Buffer *ret_text, Error *error) {
        _cleanup_(X509_freep) X509 *receiver = pem_read_certificate(certificate, error);
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *own = receiver ? pem_read_key(key, error) : NULL;
        _cleanup_(BIO_free_allp) BIO *in = pem_open(sealed), *out = BIO_new(BIO_s_secmem());
        _cleanup_(CMS_ContentInfo_freep) CMS_ContentInfo *read =
                own && in ? PEM_read_bio_CMS(in, NULL, pem_no_passphrase, NULL) : NULL;

        if (!own)
                return -EINVAL;
        if (!read || !out || CMS_decrypt(read, own, receiver, NULL, out, 0) != 1)
                return pem_fail(error, -EINVAL, "cannot decrypt the CA's key");
        return pem_take_text(out, ret_text);
}

static int label_text(Slice text, Buffer *to) {
        (void)buffer_append_string(to, SIGNED_LABEL);
        (void)buffer_append(to, text.data, text.length);
        return buffer_failed(to);
}

int authority_sign_text(Slice key, Slice text, Buffer *ret_signature, Error *error) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *own = pem_read_key(key, error);
        _cleanup_(EVP_MD_CTX_freep) EVP_MD_CTX *context = EVP_MD_CTX_new();
        _cleanup_buffer_ Buffer labelled = BUFFER_INIT;
        unsigned char signature[SIGNATURE_MAX];
        size_t length = sizeof(signature);

        if (!own)
                return -EINVAL;
        if (!context || label_text(text, &labelled) < 0 ||
            EVP_DigestSignInit(context, NULL, pem_digest_of(own), NULL, own) != 1 ||
            EVP_DigestSign(context, signature, &length, (const unsigned char *)buffer_data(&labelled),
                           buffer_length(&labelled)) != 1 ||
            encode_hex(ret_signature, signature, length) < 0)
                return pem_fail(error, -ENOMEM, "cannot sign with the machine's key");
        return 0;
}

bool authority_verify_text(Slice certificate, Slice text, Slice signature) {
        _cleanup_(X509_freep) X509 *signer = pem_read_certificate(certificate, NULL);
        _cleanup_(EVP_MD_CTX_freep) EVP_MD_CTX *context = EVP_MD_CTX_new();
        _cleanup_buffer_ Buffer labelled = BUFFER_INIT, bytes = BUFFER_INIT;
        EVP_PKEY *key = signer ? X509_get0_pubkey(signer) : NULL;
        bool good = key && context && signature.length > 0 && decode_hex(&bytes, signature) >= 0 &&
                    label_text(text, &labelled) >= 0 &&
                    EVP_DigestVerifyInit(context, NULL, pem_digest_of(key), NULL, key) == 1 &&
                    EVP_DigestVerify(context, (const unsigned char *)buffer_data(&bytes), buffer_length(&bytes),
                                     (const unsigned char *)buffer_data(&labelled), buffer_length(&labelled)) == 1;

        ERR_clear_error();
        return good;
}
