#include "host/update/rules/manifest.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "base/encode.h"
#include "host/update/rules/entries.h"

#define SIGNATURE_START "\nsignature "

static bool is_signed(Slice body, Slice signature, const uint8_t *raw_key) {
        EVP_PKEY *key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, raw_key, MANIFEST_KEY_BYTES);
        EVP_MD_CTX *context = EVP_MD_CTX_new();
        bool good = key && context && EVP_DigestVerifyInit(context, NULL, NULL, NULL, key) == 1 &&
                    EVP_DigestVerify(context, (const uint8_t *)signature.data, signature.length,
                                     (const uint8_t *)body.data, body.length) == 1;

        EVP_MD_CTX_free(context);
        EVP_PKEY_free(key);
        return good;
}

/* Advances *rest to behind the next line that starts with `name`, and gives the remainder of that line. */
static bool next_field(Slice *rest, const char *name, Slice *ret) {
        Slice line, word;

        while (slice_split(rest, '\n', &line))
                if (slice_split(&line, ' ', &word) && line.data && slice_equals(word, slice_from(name))) {
                        *ret = line;
                        return true;
                }
        return false;
}

int update_manifest_verify(Slice text, const ManifestKeys *keys, Slice *ret_body, Error *error) {
        const char *end = text.length ? memmem(text.data, text.length, SIGNATURE_START, strlen(SIGNATURE_START)) : NULL;
        Slice body, rest, value;

        if (!end)
                return error_set(error, -EKEYREJECTED, "it is not a signed manifest; check the server's address");
        body = (Slice){text.data, (size_t)(end + 1 - text.data)};
        rest = (Slice){end + 1, text.length - body.length};
        while (next_field(&rest, "signature", &value)) {
                _cleanup_buffer_ Buffer signature = BUFFER_INIT;

                if (decode_base64(&signature, BASE64_STANDARD, value) < 0 || buffer_length(&signature) == 0)
                        continue;
                for (size_t i = 0; i < keys->length; i++)
                        if (is_signed(body, buffer_slice(&signature), keys->items[i])) {
                                *ret_body = body;
                                return 0;
                        }
        }
        return error_set(error, -EKEYREJECTED,
                         "its signature matches none of this image's keys: it was changed, or signed with another key. "
                         "Publish it again with a key that the image has");
}

/* Empty unless there is exactly one such line. */
static Slice field(Slice body, const char *name) {
        Slice value, second;

        return next_field(&body, name, &value) && !next_field(&body, name, &second) ? value : slice_from("");
}

static bool copy_word(Slice word, char *to, size_t size) {
        if (word.length == 0 || word.length >= size)
                return false;
        for (size_t i = 0; i < word.length; i++)
                if (word.data[i] <= ' ' || word.data[i] > '~')
                        return false;
        memcpy(to, word.data, word.length);
        to[word.length] = '\0';
        return true;
}

static bool parse_file(Slice value, ManifestFile *file) {
        _cleanup_buffer_ Buffer sum = BUFFER_INIT;
        Slice size;

        if (!slice_split(&value, ' ', &size) || !value.data ||
            str_parse_u64(size, MANIFEST_FILE_MAX, &file->size) < 0 || file->size == 0 || decode_hex(&sum, value) < 0 ||
            buffer_length(&sum) != sizeof(file->sum))
                return false;
        memcpy(file->sum, sum.memory, sizeof(file->sum));
        return true;
}

static int refuse(const char *name, Error *error) {
        return error_set(error, -EBADMSG, "its line \"%s\" is missing, repeated or invalid; publish it again", name);
}

int update_manifest_parse(Slice body, Manifest *ret, Error *error) {
        static const char *const kinds[MANIFEST_FILES] = {"usr", "efi"};
        Manifest manifest = {0};
        uint64_t format;

        if (update_version_parse(field(body, "faering-manifest"), &format) < 0)
                return refuse("faering-manifest", error);
        if (format != 1)
                return error_set(error, -EPROTONOSUPPORT,
                                 "it has format faering-manifest %" PRIu64
                                 ", and this version reads format 1; publish it in that format",
                                 format);
        if (update_version_parse(field(body, "version"), &manifest.version) < 0)
                return refuse("version", error);
        if (str_parse_u64(field(body, "needs"), UPDATE_VERSION_MAX, &manifest.needs) < 0 ||
            manifest.needs >= manifest.version)
                return refuse("needs", error);
        if (!copy_word(field(body, "architecture"), manifest.architecture, sizeof(manifest.architecture)))
                return refuse("architecture", error);
        if (!copy_word(field(body, "date"), manifest.date, sizeof(manifest.date)))
                return refuse("date", error);
        for (size_t i = 0; i < MANIFEST_FILES; i++) {
                ManifestFile *file = &manifest.files[i];

                if (!parse_file(field(body, kinds[i]), file))
                        return refuse(kinds[i], error);
                (void)snprintf(file->name, sizeof(file->name), "faering_%" PRIu64 ".%s", manifest.version, kinds[i]);
        }
        *ret = manifest;
        return 0;
}
