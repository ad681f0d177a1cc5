#include "store/backup/sealed.h"

#include <errno.h>
#include <inttypes.h>

#include <openssl/evp.h>

#include "base/crc32c.h"
#include "base/random.h"
#include "base/wire.h"

#define MAGIC "FAERBKUP"

enum {
        VERSION = 1,
        SALT_BYTES = 16,
        KEY_BYTES = 32,
        CHECK_BYTES = 16,
        TAG_BYTES = 16,
        NONCE_BYTES = 12,
        CHUNK_BYTES = 64 << 10,
        PREFIX_BYTES = 4,            /* of a chunk: its length */
        BEGIN_BYTES = sizeof(MAGIC), /* magic and version: what all versions begin with */
        HEAD_BYTES = BEGIN_BYTES + 1 + SALT_BYTES + CHECK_BYTES + 4,
        SCRYPT_BLOCK = 8,
        SCRYPT_PARALLEL = 1,
};

/* A chunk's length has this bit if it is the last one. */
#define LAST ((uint32_t)1 << 31)

typedef struct Keys {
        uint8_t key[KEY_BYTES];
        uint8_t check[CHECK_BYTES]; /* stands in the head, so that a wrong passphrase is told from damage */
} Keys;

typedef struct Cipher {
        EVP_CIPHER_CTX *context;
        char head[HEAD_BYTES]; /* every chunk is bound to it */
        uint64_t number;       /* of the next chunk */
} Cipher;

/* ---- cryptography ---- */

static int derive(Slice passphrase, unsigned cost, const uint8_t *salt, Keys *keys, Error *error) {
        uint64_t n = (uint64_t)1 << cost;
        uint64_t memory = 128 * SCRYPT_BLOCK * (n + SCRYPT_PARALLEL + 2) + (1 << 20);
        uint8_t both[KEY_BYTES + CHECK_BYTES];

        if (!EVP_PBE_scrypt(passphrase.data, passphrase.length, salt, SALT_BYTES, n, SCRYPT_BLOCK, SCRYPT_PARALLEL,
                            memory, both, sizeof(both)))
                return error_set(error, -ENOMEM, "not enough memory to use the passphrase: it takes %" PRIu64 " MiB",
                                 memory >> 20);
        memcpy(keys->key, both, KEY_BYTES);
        memcpy(keys->check, both + KEY_BYTES, CHECK_BYTES);
        explicit_bzero(both, sizeof(both));
        return 0;
}

static int cipher_begin(Cipher *cipher, const Keys *keys, bool seal) {
        cipher->context = EVP_CIPHER_CTX_new();
        return cipher->context &&
                               EVP_CipherInit_ex(cipher->context, EVP_aes_256_gcm(), NULL, keys->key, NULL, seal) == 1
                       ? 0
                       : -ENOMEM;
}

/* The number and the mark are in the nonce, so a chunk can stand at no other place. No nonce comes twice, as each stream has a key of its own. */
static int cipher_run(Cipher *cipher, bool last, Slice from, uint8_t *to, uint8_t tag[static TAG_BYTES], bool seal) {
        uint8_t nonce[NONCE_BYTES] = {0};
        int length = 0, rest = 0;

        for (size_t i = 0; i < sizeof(cipher->number); i++)
                nonce[i] = (uint8_t)(cipher->number >> (8 * i));
        nonce[NONCE_BYTES - 1] = last;
        cipher->number++;
        if (EVP_CipherInit_ex(cipher->context, NULL, NULL, NULL, nonce, seal) != 1 ||
            EVP_CipherUpdate(cipher->context, NULL, &length, (const uint8_t *)cipher->head, HEAD_BYTES) != 1)
                return -ENOMEM;
        if (!seal && EVP_CIPHER_CTX_ctrl(cipher->context, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, tag) != 1)
                return -ENOMEM;
        length = 0;
        if (from.length > 0 &&
            EVP_CipherUpdate(cipher->context, to, &length, (const uint8_t *)from.data, (int)from.length) != 1)
                return -ENOMEM;
        if (EVP_CipherFinal_ex(cipher->context, to + length, &rest) != 1)
                return -EBADMSG;
        return !seal || EVP_CIPHER_CTX_ctrl(cipher->context, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, tag) == 1 ? 0 : -ENOMEM;
}

/* ---- writing ---- */

struct SealedWriter {
        Cipher cipher;
        SealedTake take;
        void *userdata;
        Buffer pending; /* less than two chunks */
        Buffer output;
};

int sealed_writer_new(Slice passphrase, unsigned cost, SealedTake take, void *userdata, SealedWriter **ret,
                      Error *error) {
        _cleanup_(sealed_writer_freep) SealedWriter *writer = calloc(1, sizeof(*writer));
        uint8_t salt[SALT_BYTES];
        Keys keys;
        int r;

        if (!writer)
                return -ENOMEM;
        writer->take = take;
        writer->userdata = userdata;
        random_secret(salt, sizeof(salt));
        r = derive(passphrase, cost, salt, &keys, error);
        if (r < 0)
                return r;
        r = cipher_begin(&writer->cipher, &keys, true);
        (void)buffer_append_string(&writer->output, MAGIC);
        wire_put_u8(&writer->output, VERSION);
        wire_put_u8(&writer->output, (uint8_t)cost);
        (void)buffer_append(&writer->output, salt, sizeof(salt));
        (void)buffer_append(&writer->output, keys.check, sizeof(keys.check));
        wire_put_u32(&writer->output, crc32c(0, buffer_data(&writer->output), buffer_length(&writer->output)));
        explicit_bzero(&keys, sizeof(keys));
        if (r < 0 || buffer_failed(&writer->output))
                return -ENOMEM;
        memcpy(writer->cipher.head, buffer_data(&writer->output), HEAD_BYTES);
        r = take(userdata, buffer_slice(&writer->output), error);
        if (r >= 0)
                *ret = take_ptr(writer);
        return r;
}

SealedWriter *sealed_writer_free(SealedWriter *writer) {
        if (!writer)
                return NULL;
        EVP_CIPHER_CTX_free(writer->cipher.context);
        if (buffer_length(&writer->pending) > 0)
                explicit_bzero(buffer_data(&writer->pending), buffer_length(&writer->pending));
        buffer_deinit(&writer->pending);
        buffer_deinit(&writer->output);
        free(writer);
        return NULL;
}

static int write_chunk(SealedWriter *writer, Slice bytes, bool last, Error *error) {
        uint8_t tag[TAG_BYTES];
        void *to;
        int r;

        buffer_clear(&writer->output);
        wire_put_u32(&writer->output, (uint32_t)bytes.length | (last ? LAST : 0));
        to = buffer_reserve(&writer->output, CHUNK_BYTES);
        if (!to)
                return -ENOMEM;
        r = cipher_run(&writer->cipher, last, bytes, to, tag, true);
        buffer_commit(&writer->output, bytes.length);
        if (r < 0 || buffer_append(&writer->output, tag, sizeof(tag)) < 0)
                return -ENOMEM;
        return writer->take(writer->userdata, buffer_slice(&writer->output), error);
}

int sealed_writer_add(SealedWriter *writer, Slice bytes, Error *error) {
        while (bytes.length > 0) {
                size_t room = CHUNK_BYTES - buffer_length(&writer->pending), length = min_of(room, bytes.length);
                int r = 0;

                if (room == 0) { /* there is more, so it is not the last */
                        r = write_chunk(writer, buffer_slice(&writer->pending), false, error);
                        buffer_clear(&writer->pending);
                } else {
                        r = buffer_append(&writer->pending, bytes.data, length);
                        bytes = (Slice){bytes.data + length, bytes.length - length};
                }
                if (r < 0)
                        return r;
        }
        return 0;
}

int sealed_writer_finish(SealedWriter *writer, Error *error) {
        return write_chunk(writer, buffer_slice(&writer->pending), true, error);
}

/* ---- reading ---- */

struct SealedReader {
        Slice passphrase;
        Slice other;   /* empty: there is none */
        Cipher cipher; /* without a context until the head is read */
        SealedTake take;
        void *userdata;
        Buffer input;
        uint64_t offset; /* of the input's first byte */
        bool complete;
        uint8_t opened[CHUNK_BYTES];
};

int sealed_reader_new(Slice passphrase, SealedTake take, void *userdata, SealedReader **ret) {
        SealedReader *reader = calloc(1, sizeof(*reader));

        if (!reader)
                return -ENOMEM;
        reader->passphrase = passphrase;
        reader->take = take;
        reader->userdata = userdata;
        *ret = reader;
        return 0;
}

void sealed_reader_also_try(SealedReader *reader, Slice passphrase) {
        reader->other = slice_equals(passphrase, reader->passphrase) ? (Slice){0} : passphrase;
}

SealedReader *sealed_reader_free(SealedReader *reader) {
        if (!reader)
                return NULL;
        EVP_CIPHER_CTX_free(reader->cipher.context);
        explicit_bzero(reader->opened, sizeof(reader->opened));
        buffer_deinit(&reader->input);
        free(reader);
        return NULL;
}

static int damaged(const SealedReader *reader, Error *error) {
        return error_set(error, -EBADMSG, "the backup is damaged at byte %" PRIu64, reader->offset);
}

static void consume(SealedReader *reader, size_t length) {
        buffer_consume(&reader->input, length);
        reader->offset += length;
}

/* 1: it is read; 0: more bytes are needed. */
static int read_head(SealedReader *reader, Error *error) {
        Slice input = buffer_slice(&reader->input);
        size_t known = min_of(input.length, sizeof(MAGIC) - 1);
        WireReader wire = wire_reader(input);
        Slice salt, check;
        unsigned version, cost;
        Keys keys;
        int r;

        if (!input.data || memcmp(input.data, MAGIC, known) != 0)
                return error_set(error, -EINVAL, "this is not a backup made by \"faering backup\"");
        if (input.length < BEGIN_BYTES)
                return 0;
        (void)wire_get_raw(&wire, sizeof(MAGIC) - 1);
        version = wire_get_u8(&wire);
        if (version > VERSION)
                return error_set(
                        error, -ENOTSUP,
                        "a later version of Faering made this backup: it has format %u, and this version reads "
                        "up to %u. Install that version here",
                        version, VERSION);
        if (input.length < HEAD_BYTES)
                return 0;
        cost = wire_get_u8(&wire);
        salt = wire_get_raw(&wire, SALT_BYTES);
        check = wire_get_raw(&wire, CHECK_BYTES);
        if (version == 0 || wire_get_u32(&wire) != crc32c(0, input.data, HEAD_BYTES - 4) || cost == 0 ||
            cost > SEALED_COST_MAX)
                return damaged(reader, error);
        r = derive(reader->passphrase, cost, (const uint8_t *)salt.data, &keys, error);
        if (r >= 0 && reader->other.length > 0 && memcmp(keys.check, check.data, CHECK_BYTES) != 0)
                r = derive(reader->other, cost, (const uint8_t *)salt.data, &keys, error);
        if (r < 0)
                return r;
        r = memcmp(keys.check, check.data, CHECK_BYTES) == 0 ? cipher_begin(&reader->cipher, &keys, false) : -EACCES;
        explicit_bzero(&keys, sizeof(keys));
        if (r < 0)
                return r == -EACCES ? error_set(error, r, "wrong passphrase for this backup") : r;
        memcpy(reader->cipher.head, input.data, HEAD_BYTES);
        consume(reader, HEAD_BYTES);
        return 1;
}

/* The same. */
static int read_chunk(SealedReader *reader, Error *error) {
        Slice input = buffer_slice(&reader->input), sealed;
        WireReader wire = wire_reader(input);
        uint8_t tag[TAG_BYTES];
        uint32_t mark;
        size_t length;
        int r;

        if (input.length < PREFIX_BYTES)
                return 0;
        mark = wire_get_u32(&wire);
        length = mark & ~LAST;
        if (length > CHUNK_BYTES)
                return damaged(reader, error);
        if (wire.rest.length < length + TAG_BYTES)
                return 0;
        sealed = wire_get_raw(&wire, length);
        memcpy(tag, wire.rest.data, TAG_BYTES);
        r = cipher_run(&reader->cipher, mark & LAST, sealed, reader->opened, tag, false);
        if (r < 0)
                return r == -EBADMSG ? damaged(reader, error) : r;
        consume(reader, PREFIX_BYTES + length + TAG_BYTES);
        reader->complete = mark & LAST;
        r = reader->take(reader->userdata, (Slice){(const char *)reader->opened, length}, error);
        return r < 0 ? r : 1;
}

int sealed_reader_feed(SealedReader *reader, Slice bytes, Error *error) {
        int r = buffer_append(&reader->input, bytes.data, bytes.length);

        while (r >= 0 && buffer_length(&reader->input) > 0) {
                if (reader->complete)
                        return error_set(error, -EBADMSG,
                                         "the backup is damaged: there is more after its end, at byte %" PRIu64,
                                         reader->offset);
                r = reader->cipher.context ? read_chunk(reader, error) : read_head(reader, error);
                if (r == 0)
                        break;
        }
        return r < 0 ? r : 0;
}

int sealed_reader_finish(SealedReader *reader, Error *error) {
        uint64_t end = reader->offset + buffer_length(&reader->input);

        if (reader->complete)
                return 0;
        return end == 0 ? error_set(error, -EBADMSG, "the backup is empty")
                        : error_set(error, -EBADMSG, "the backup is incomplete: it ends after %" PRIu64 " bytes", end);
}
