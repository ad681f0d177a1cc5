/* Checks public ssh keys, and reads and writes the record of a deploy key. */
#include "app/model/deploy-key.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "app/model/names.h"
#include "base/deploy-keys.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/text.h"

#define FINGERPRINT_PREFIX "SHA256:"

/* The name of a preview is part of its host name. Without underscores, its volumes and networks are like no other preview's. */
#define PREVIEW_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-"

enum { DIGEST_BYTES = 32, KEY_BYTES_MAX = 4096, PATTERN_MAX = 48 };

/* A key is a row of fields with their lengths, and the first is its type (RFC 4253, 5656 and 8709; OpenSSH's PROTOCOL.u2f). */
static const struct {
        const char *name;
        size_t fields;
} types[] = {
        {"ssh-ed25519", 2},
        {"ssh-rsa", 3},
        {"ecdsa-sha2-nistp256", 3},
        {"ecdsa-sha2-nistp384", 3},
        {"ecdsa-sha2-nistp521", 3},
        {"sk-ssh-ed25519@openssh.com", 3},
        {"sk-ecdsa-sha2-nistp256@openssh.com", 4},
};

void deploy_key_deinit(DeployKey *key) {
        free(key->public_key);
        free(key->application);
        free(key->name);
        free(key->by);
        string_list_deinit(&key->images);
        pairs_deinit(&key->previews.publish);
        *key = (DeployKey){0};
}

int preview_pattern_check(const char *pattern, Error *error) {
        const size_t length = strspn(pattern, PREVIEW_CHARACTERS);

        if (length > 0 && length <= PATTERN_MAX && pattern[0] != '-' && str_equals(pattern + length, "*"))
                return 0;
        return error_set(error, -EINVAL,
                         "\"%.100s\" cannot be a pattern for previews. A pattern begins with a letter or digit, has up "
                         "to %d small letters, digits and dashes, and ends with *, as 'shop-pr-*' does",
                         pattern, PATTERN_MAX);
}

bool deploy_key_opens(const DeployKey *key, const char *application) {
        const size_t prefix = strcspn(key->application, "*"), length = strlen(application);

        if (!deploy_key_is_for_previews(key))
                return str_equals(key->application, application);
        return length > prefix && length <= APP_NAME_MAX && strncmp(application, key->application, prefix) == 0 &&
               strspn(application, PREVIEW_CHARACTERS) == length && application[length - 1] != '-';
}

char *deploy_key_preview_host(const DeployKey *key, const char *application) {
        const char *domain = key->previews.publish.keys.items[0] + strlen("*");

        return str_printf("%s%.*s", application, (int)strcspn(domain, "/"), domain);
}

int deploy_key_preview_names(const DeployKey *key, const char *application, json_t *given) {
        const Pairs *publish = &key->previews.publish;

        for (size_t i = 0; i < publish->keys.length; i++) {
                _cleanup_free_ char *name = str_printf("%s%s", application, publish->keys.items[i] + strlen("*"));

                if (!name || json_object_set_new(given, name, json_string(publish->values.items[i])) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static bool is_whole(Slice bytes, Slice type, size_t fields) {
        for (size_t i = 0; i < fields; i++) {
                size_t length = 0;

                if (bytes.length < sizeof(uint32_t))
                        return false;
                for (size_t k = 0; k < sizeof(uint32_t); k++)
                        length = length << 8 | (uint8_t)bytes.data[k];
                bytes = (Slice){bytes.data + sizeof(uint32_t), bytes.length - sizeof(uint32_t)};
                if (length > bytes.length || (i == 0 && !slice_equals((Slice){bytes.data, length}, type)))
                        return false;
                bytes = (Slice){bytes.data + length, bytes.length - length};
        }
        return bytes.length == 0;
}

bool deploy_key_is_id(const char *text) {
        return strlen(text) == DEPLOY_KEY_ID_TEXT - 1 && !text[strspn(text, "0123456789abcdef")];
}

static int set_id(const void *digest, char ret[static DEPLOY_KEY_ID_TEXT]) {
        _cleanup_buffer_ Buffer digits = BUFFER_INIT;

        if (encode_hex(&digits, digest, DIGEST_BYTES) < 0)
                return -ENOMEM;
        text_copy(ret, DEPLOY_KEY_ID_TEXT, text_of(&digits));
        return 0;
}

/* The text is written again from the bytes, so nothing else of the line can reach sshd. */
int deploy_key_set_public(DeployKey *key, Slice line, Error *error) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT, text = BUFFER_INIT;
        Slice type = {0}, encoded = {0};
        uint8_t digest[DIGEST_BYTES];
        size_t i = 0;

        (void)slice_split(&line, ' ', &type);
        while (encoded.length == 0 && slice_split(&line, ' ', &encoded))
                continue;
        while (i < ARRAY_SIZE(types) && !slice_equals(type, slice_from(types[i].name)))
                i++;
        if (i == ARRAY_SIZE(types))
                return error_set(error, -EINVAL,
                                 "the key must be of the type Ed25519, ECDSA or RSA, and not a certificate. Make one "
                                 "with \"ssh-keygen -t ed25519\"");
        if (decode_base64(&bytes, BASE64_STANDARD, encoded) < 0 || buffer_length(&bytes) > KEY_BYTES_MAX ||
            !is_whole(buffer_text(&bytes), type, types[i].fields))
                return error_set(error, -EINVAL,
                                 "the key is damaged or incomplete. In OpenSSH's format, it must be on one line");
        (void)buffer_printf(&text, "%s ", types[i].name);
        (void)encode_base64(&text, BASE64_STANDARD, buffer_data(&bytes), buffer_length(&bytes));
        free(key->public_key);
        key->public_key = buffer_steal_string(&text, NULL);
        if (!key->public_key ||
            !EVP_Digest(buffer_data(&bytes), buffer_length(&bytes), digest, NULL, EVP_sha256(), NULL))
                return -ENOMEM;
        return set_id(digest, key->id);
}

int deploy_key_check_name(const char *name, Error *error) {
        if (deploy_key_is_name(slice_from(name)))
                return 0;
        return error_set(error, -EINVAL,
                         "\"%.100s\" cannot be the name of a key. A name has up to %d letters, digits and the signs "
                         "\"_.-\"",
                         name, DEPLOY_KEY_NAME_MAX);
}

int deploy_key_fingerprint(const DeployKey *key, char ret[static DEPLOY_KEY_FINGERPRINT_TEXT]) {
        _cleanup_buffer_ Buffer digest = BUFFER_INIT, text = BUFFER_INIT;

        if (decode_hex(&digest, slice_from(key->id)) < 0 ||
            encode_base64(&text, BASE64_STANDARD, buffer_data(&digest), buffer_length(&digest)) < 0)
                return -ENOMEM;
        (void)snprintf(ret, DEPLOY_KEY_FINGERPRINT_TEXT, FINGERPRINT_PREFIX "%.43s", text_of(&text)); /* no padding */
        return 0;
}

int deploy_key_id_of(const char *fingerprint, char ret[static DEPLOY_KEY_ID_TEXT]) {
        _cleanup_buffer_ Buffer digest = BUFFER_INIT;
        char padded[DEPLOY_KEY_FINGERPRINT_TEXT];

        if (!str_starts_with(fingerprint, FINGERPRINT_PREFIX) || strlen(fingerprint) != DEPLOY_KEY_FINGERPRINT_TEXT - 1)
                return -EINVAL;
        (void)snprintf(padded, sizeof(padded), "%s=", fingerprint + strlen(FINGERPRINT_PREFIX));
        if (decode_base64(&digest, BASE64_STANDARD, slice_from(padded)) < 0 || buffer_length(&digest) != DIGEST_BYTES)
                return -EINVAL;
        return set_id(buffer_data(&digest), ret);
}

/* A preview without one of its limits would have none. */
static bool has_valid_application(const json_t *record) {
        static const char *const needed[] = {"maxInstances", "maxMemory", "maxMillicpus", "maxPreviews", "expireAfter"};
        json_t *publish = json_object_get(record, "publish"), *target;
        const char *application = json_text(record, "application"), *name;

        if (!preview_is_pattern(application))
                return app_name_check(application, NULL) == 0;
        for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
                if (json_amount(record, needed[i]) == 0)
                        return false;
        json_object_foreach (publish, name, target)
                if (!str_starts_with(name, "*.") || !json_is_string(target))
                        return false;
        return json_object_size(publish) > 0 && preview_pattern_check(application, NULL) == 0;
}

int deploy_key_read(const json_t *record, DeployKey *key, Error *error) {
        if (json_int(record, "format") > DEPLOY_KEY_FORMAT)
                return error_set(error, -ENOTSUP,
                                 "the record of the key %.100s has format %lld, and this release knows only format %d. "
                                 "Use the release that wrote it, or a later one",
                                 json_text(record, "name"), (long long)json_int(record, "format"), DEPLOY_KEY_FORMAT);
        if (json_int(record, "format") != DEPLOY_KEY_FORMAT || !json_is_boolean(json_object_get(record, "readOnly")) ||
            !has_valid_application(record) || deploy_key_check_name(json_text(record, "name"), NULL) < 0 ||
            deploy_key_set_public(key, slice_from(json_text(record, "key")), NULL) < 0)
                return error_set(error, -EINVAL, "the store's record of a deploy key cannot be read");
        key->application = strdup(json_text(record, "application"));
        key->name = strdup(json_text(record, "name"));
        key->by = strdup(json_text(record, "by"));
        key->time = json_int(record, "time");
        key->is_read_only = json_flag(record, "readOnly");
        key->amounts_to_root = json_flag(record, "amountsToRoot");
        key->bounds = (DeployBounds){.instances = json_amount(record, "maxInstances"),
                                     .memory = json_amount(record, "maxMemory"),
                                     .millicpus = json_amount(record, "maxMillicpus")};
        key->previews.most = json_amount(record, "maxPreviews");
        key->previews.lifetime = json_amount(record, "expireAfter");
        if (!key->application || !key->name || !key->by ||
            pairs_read(json_object_get(record, "publish"), &key->previews.publish) < 0 ||
            list_read(json_object_get(record, "images"), &key->images) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        return 0;
}

json_t *deploy_key_write(const DeployKey *key) {
        const PreviewRules *rules = &key->previews;
        json_auto_t *record = json_pack(
                "{s:i, s:s, s:s, s:s, s:s, s:I, s:b, s:b, s:I, s:I, s:I, s:o}", "format", DEPLOY_KEY_FORMAT,
                "application", key->application, "name", key->name, "key", key->public_key, "by", key->by, "time",
                (json_int_t)key->time, "readOnly", key->is_read_only, "amountsToRoot", key->amounts_to_root,
                "maxInstances", (json_int_t)key->bounds.instances, "maxMemory", (json_int_t)key->bounds.memory,
                "maxMillicpus", (json_int_t)key->bounds.millicpus, "images", json_from_list(&key->images));

        if (deploy_key_is_for_previews(key) &&
            json_object_update_new(record,
                                   json_pack("{s:o, s:I, s:I}", "publish", pairs_write(&rules->publish), "maxPreviews",
                                             (json_int_t)rules->most, "expireAfter", (json_int_t)rules->lifetime)) < 0)
                return NULL;
        return take_ptr(record);
}
