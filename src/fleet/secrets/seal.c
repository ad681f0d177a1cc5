/* Keys, rings of keys and sealed values; see seal.h. */
#include "fleet/secrets/seal.h"

#include <assert.h>
#include <errno.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/random.h"
#include "base/secret.h"
#include "base/wire.h"

#define FORMAT "1"

enum { NONCE_BYTES = 12, TAG_BYTES = 16, PADDING = 256, SEALED_MAX = 16 << 20 };

CLEANUP_DEFINE(EVP_CIPHER_CTX, EVP_CIPHER_CTX_free)

/* ---- keys ---- */

static void authenticate(Slice key, Slice text, uint8_t ret[static SEAL_KEY_BYTES]) {
        const uint8_t *done =
                HMAC(EVP_sha256(), key.data, (int)key.length, (const uint8_t *)text.data, text.length, ret, NULL);

        assert(done);
}

void seal_key_digest(const SealKey *key, Slice text, char ret[static SEAL_ID_SIZE]) {
        uint8_t own[SEAL_KEY_BYTES], digest[SEAL_KEY_BYTES];

        authenticate((Slice){(const char *)key->bytes, sizeof(key->bytes)}, slice_from("digests"), own);
        authenticate((Slice){(const char *)own, sizeof(own)}, text, digest);
        for (size_t i = 0; i < SEAL_ID_SIZE / 2; i++)
                (void)snprintf(ret + 2 * i, sizeof("00"), "%02x", digest[i]);
}

static SealKey name_key(SealKey key) {
        seal_key_digest(&key, slice_from("id"), key.id);
        return key;
}

SealKey seal_key_make(void) {
        SealKey key = {0};

        random_secret(key.bytes, sizeof(key.bytes));
        return name_key(key);
}

int seal_key_derive(Slice secret, SealKey *ret) {
        _cleanup_secret_ Buffer bare = BUFFER_INIT;
        SealKey key = {0};

        for (size_t i = 0; i < secret.length; i++) {
                const uint8_t byte = (uint8_t)secret.data[i];

                if (byte > ' ' && byte <= 0x7f && buffer_append_byte(&bare, secret.data[i]) < 0)
                        return -ENOMEM;
        }
        authenticate(slice_from("Faering: the key that seals the keys of files"), buffer_text(&bare), key.bytes);
        *ret = name_key(key);
        return 0;
}

/* ---- rings ---- */

const SealKey *keyring_find(const Keyring *ring, Slice id) {
        for (size_t i = 0; i < ring->count; i++)
                if (slice_equals(id, slice_from(ring->keys[i].id)))
                        return &ring->keys[i];
        return NULL;
}

int keyring_add(Keyring *ring, const SealKey *key, Error *error) {
        if (keyring_find(ring, slice_from(key->id)))
                return 0;
        if (ring->count == KEYRING_MAX)
                return error_set(error, -E2BIG, "more than %d keys of sealed files are in use", KEYRING_MAX);
        ring->keys[ring->count++] = *key;
        return 0;
}

/* Cuts the first word off `rest`. */
static int check_format(Slice *rest, char separator, const char *what, Error *error) {
        uint64_t number;
        Slice word;

        if (!slice_split(rest, separator, &word) || str_parse_u64(word, UINT32_MAX, &number) < 0)
                return error_set(error, -EBADMSG, "%s is damaged", what);
        if (!slice_equals(word, slice_from(FORMAT)))
                return error_set(error, -ENOTSUP, "%s has format %u, and this release knows only format " FORMAT, what,
                                 (unsigned)number);
        return 0;
}

int keyring_read(Slice text, Keyring *ring, Error *error) {
        Slice rest = slice_trim(text), line;
        int r = check_format(&rest, '\n', "the list of keys", error);

        while (r >= 0 && slice_split(&rest, '\n', &line)) {
                _cleanup_secret_ Buffer bytes = BUFFER_INIT;
                SealKey key = {0};

                if (decode_hex(&bytes, line) < 0 || buffer_length(&bytes) != sizeof(key.bytes))
                        return error_set(error, -EBADMSG, "the list of keys is damaged");
                memcpy(key.bytes, buffer_data(&bytes), sizeof(key.bytes));
                key = name_key(key);
                r = keyring_add(ring, &key, error);
        }
        return r;
}

int keyring_write(const Keyring *ring, Buffer *to) {
        (void)buffer_append_string(to, KEYRING_EMPTY);
        for (size_t i = 0; i < ring->count; i++) {
                (void)encode_hex(to, ring->keys[i].bytes, SEAL_KEY_BYTES);
                (void)buffer_append_byte(to, '\n');
        }
        return buffer_failed(to);
}

/* ---- values ---- */

/* Works in place on a nonce, a text and a tag that follow each other. */
static bool run_cipher(const SealKey *key, const char *label, bool encrypts, Buffer *bytes) {
        _cleanup_(EVP_CIPHER_CTX_freep) EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
        const int length = (int)buffer_length(bytes) - NONCE_BYTES - TAG_BYTES;
        uint8_t *nonce = (uint8_t *)buffer_data(bytes), *text = nonce + NONCE_BYTES, *tag = text + length;
        int done;

        return context && EVP_CipherInit_ex(context, EVP_aes_256_gcm(), NULL, key->bytes, nonce, encrypts) == 1 &&
               EVP_CipherUpdate(context, NULL, &done, (const uint8_t *)label, (int)strlen(label)) == 1 &&
               EVP_CipherUpdate(context, text, &done, text, length) == 1 &&
               (encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, tag) == 1) &&
               EVP_CipherFinal_ex(context, tag, &done) == 1 &&
               (!encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, tag) == 1);
}

int seal(const SealKey *key, const char *label, Slice clear, Buffer *to) {
        static const uint8_t zeros[PADDING + TAG_BYTES];
        _cleanup_secret_ Buffer bytes = BUFFER_INIT;
        uint8_t nonce[NONCE_BYTES];

        assert(clear.length < SEALED_MAX);
        random_secret(nonce, sizeof(nonce));
        (void)buffer_append(&bytes, nonce, sizeof(nonce));
        wire_put_u32(&bytes, (uint32_t)clear.length);
        (void)buffer_append(&bytes, clear.data, clear.length);
        (void)buffer_append(&bytes, zeros, PADDING - clear.length % PADDING + TAG_BYTES);
        if (buffer_failed(&bytes) < 0 || !run_cipher(key, label, true, &bytes))
                return -ENOMEM;
        return buffer_printf(to, FORMAT ".%s.", key->id)
                       ?: encode_base64(to, BASE64_URL, buffer_data(&bytes), buffer_length(&bytes));
}

bool seal_is_by(const SealKey *key, Slice sealed) {
        Slice id;

        return check_format(&sealed, '.', "", NULL) >= 0 && slice_split(&sealed, '.', &id) &&
               slice_equals(id, slice_from(key->id));
}

int unseal(const Keyring *ring, const char *label, Slice sealed, Buffer *to, Error *error) {
        _cleanup_secret_ Buffer bytes = BUFFER_INIT;
        const SealKey *key;
        WireReader wire;
        Slice id, clear;
        const int r = check_format(&sealed, '.', label, error);

        if (r < 0)
                return r;
        if (!slice_split(&sealed, '.', &id) || !sealed.data || sealed.length > SEALED_MAX ||
            decode_base64(&bytes, BASE64_URL, sealed) < 0 || buffer_length(&bytes) < NONCE_BYTES + TAG_BYTES)
                return error_set(error, -EBADMSG, "%s is damaged", label);
        key = keyring_find(ring, id);
        if (!key)
                return error_set(error, -ENOKEY, "%s is sealed with a key that this machine does not have", label);
        if (!run_cipher(key, label, false, &bytes))
                return error_set(error, -EBADMSG, "%s is damaged", label);
        wire = wire_reader((Slice){buffer_data(&bytes) + NONCE_BYTES, buffer_length(&bytes) - NONCE_BYTES - TAG_BYTES});
        clear = wire_get_raw(&wire, wire_get_u32(&wire));
        if (wire_failed(&wire))
                return error_set(error, -EBADMSG, "%s is damaged", label);
        return buffer_append(to, clear.data, clear.length);
}
