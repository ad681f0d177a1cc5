/*
 * Bundles in the store. Each has two sealed values: its content, and a small entry in the index with the content's digest,
 * so that finding and listing read no content. A bundle exists while its entry does: that is written last and deleted first.
 */
#include <errno.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "base/secret.h"
#include "base/wire.h"
#include "fleet/secrets/bundle.h"
#include "fleet/secrets/store.h"
#include "store/client/node-walk.h"

/* The @ keeps names such as "_a" and ".." from meaning something to the store. */
#define INDEX_FOLDER SECRET_STORE_FOLDER "/index"
#define INDEX_START INDEX_FOLDER "/@"
#define DATA_START SECRET_STORE_FOLDER "/data/@"

/* "NAME@VERSION" gives ".../index/@NAME/VERSION". */
static char *index_key(const char *reference) {
        const size_t length = strcspn(reference, "@");

        return str_printf(INDEX_START "%.*s/%s", (int)length, reference, reference + length + 1);
}

/* The reverse. NULL: the node is not an entry. */
static char *reference_of(const StoreNode *node) {
        char *reference =
                !node->dir && str_starts_with(node->key, INDEX_START) ? strdup(node->key + strlen(INDEX_START)) : NULL;
        char *slash = reference ? strchr(reference, '/') : NULL;

        if (!slash) {
                free(reference);
                return NULL;
        }
        *slash = '@';
        return reference;
}

/* A directory that is not there gives no node. */
static int read_index(SecretStore *secrets, const char *key, StoreReply *ret, Error *error) {
        const StoreRequest request = {.verb = STORE_GET, .key = key, .recursive = true, .sorted = true, .quorum = true};
        const int r = secret_store_ask(secrets, &request, ret, error);

        return r == -ENOENT ? 0 : r;
}

static int fail_missing(const char *reference, Error *error) {
        return error_set(error, -ENOENT, "there is no bundle %s; see \"faering files list\"", reference);
}

/* ---- adding ---- */

static int make_entry(const char *name, Slice packed, Buffer *to, Error *error) {
        _cleanup_bundle_ Bundle bundle = {0};
        uint8_t digest[SHA256_DIGEST_LENGTH];
        const int r = bundle_read(packed, &bundle, error);

        if (r < 0)
                return r;
        (void)SHA256((const uint8_t *)packed.data, packed.length, digest);
        wire_put_u32(to, (uint32_t)bundle.bytes);
        (void)buffer_append(to, digest, sizeof(digest));
        (void)buffer_append_string(to, name);
        return buffer_failed(to);
}

static int find_version(SecretStore *secrets, const char *name, Slice entry, char version[static SEAL_ID_SIZE],
                        Error *error) {
        _cleanup_free_ char *key = str_printf(INDEX_START "%s", name);
        _cleanup_store_reply_ StoreReply reply = {0};
        const int r = read_index(secrets, key, &reply, error);

        if (r < 0)
                return r;
        for (size_t i = 0; reply.node && i < reply.node->node_count; i++) {
                const StoreNode *node = &reply.node->nodes[i];
                _cleanup_buffer_ Buffer other = BUFFER_INIT;

                if (secret_store_open(secrets, node, &other, NULL) >= 0 && slice_equals(buffer_text(&other), entry)) {
                        (void)snprintf(version, SEAL_ID_SIZE, "%s", store_node_name(node));
                        return 0;
                }
        }
        return error_set(error, -ENOENT, "no version of %s has this content", name);
}

/* A replacement of the key that began meanwhile may have missed the bundle, which is then written again. */
static int write_bundle(SecretStore *secrets, const char *reference, Slice packed, Slice entry, Error *error) {
        _cleanup_free_ char *data = str_printf(DATA_START "%s", reference), *index = index_key(reference);

        for (unsigned round = 0; round < SECRET_STORE_ROUNDS; round++) {
                const uint64_t before = secrets->ring_index;
                const int r = secret_store_put(secrets, data, SECRET_STORE_ANY_INDEX, packed, error)
                                      ?: secret_store_put(secrets, index, SECRET_STORE_ANY_INDEX, entry, error)
                                      ?: secret_store_settle_keys(secrets, KEYS_EXISTING, error);

                if (r < 0 || secrets->ring_index == before)
                        return min_of(r, 0);
        }
        return secret_store_fail_busy(error);
}

int secret_store_add_bundle(SecretStore *secrets, const char *name, Slice packed, bool looks,
                            char version[static SEAL_ID_SIZE], Error *error) {
        _cleanup_secret_ Buffer entry = BUFFER_INIT;
        _cleanup_free_ char *reference = NULL;
        int r = make_entry(name, packed, &entry, error)
                        ?: find_version(secrets, name, buffer_text(&entry), version, error);

        if (r != -ENOENT || looks)
                return r;
        r = secret_store_settle_keys(secrets, KEYS_CREATED, error);
        if (r < 0)
                return r;
        seal_key_digest(&secrets->ring.keys[0], buffer_text(&entry), version); /* two who add it at once agree */
        reference = str_printf("%s@%s", name, version);
        return reference ? write_bundle(secrets, reference, packed, buffer_text(&entry), error) : -ENOMEM;
}

/* ---- reading ---- */

/* A store that is behind lacks the bundle, or has it under a key that was dropped: then a majority is asked. */
int secret_store_read_bundle(SecretStore *secrets, const char *reference, Buffer *to, Error *error) {
        _cleanup_free_ char *key = str_printf(DATA_START "%s", reference);
        int r = -ENOENT;

        for (int quorum = 0; quorum <= 1 && (r == -ENOENT || r == -ENOKEY); quorum++) {
                _cleanup_store_reply_ StoreReply reply = {0};

                r = secret_store_get(secrets, key, quorum, &reply, error)
                            ?: secret_store_open(secrets, reply.node, to, error);
        }
        return r == -ENOENT ? fail_missing(reference, error) : r;
}

static json_t *describe(SecretStore *secrets, const StoreNode *node, const char *reference) {
        const size_t length = strcspn(reference, "@");
        _cleanup_buffer_ Buffer entry = BUFFER_INIT;
        Error error = ERROR_NONE;
        const int r = secret_store_open(secrets, node, &entry, &error);
        WireReader wire = wire_reader(buffer_text(&entry));

        return json_pack("{ss%,ss,sI,ss*}", "name", reference, length, "version", reference + length + 1, "bytes",
                         (json_int_t)wire_get_u32(&wire), "problem", r < 0 ? error.text : NULL);
}

int secret_store_list_bundles(SecretStore *secrets, json_t *array, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        const int r = read_index(secrets, INDEX_FOLDER, &reply, error);
        const StoreNode *node;
        StoreNodeWalk walk;

        if (r < 0 || !reply.node)
                return r;
        store_node_walk_begin(&walk, reply.node);
        while ((node = store_node_walk_next(&walk))) {
                _cleanup_free_ char *reference = reference_of(node);

                if (reference && json_array_append_new(array, describe(secrets, node, reference)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- removing ---- */

int secret_store_remove_bundle(SecretStore *secrets, const char *reference, Error *error) {
        _cleanup_free_ char *data = str_printf(DATA_START "%s", reference), *index = index_key(reference);
        _cleanup_store_reply_ StoreReply content = {0};
        int r = secret_store_get(secrets, data, true, &content, error), found;

        if (r < 0 && r != -ENOENT)
                return r;
        found = secret_store_ask(secrets, &(StoreRequest){.verb = STORE_DELETE, .key = index}, NULL, error);
        if (found < 0 && found != -ENOENT)
                return found;
        if (r == -ENOENT && found < 0)
                return fail_missing(reference, error);
        if (r >= 0) /* content that was written meanwhile belongs to somebody who adds the bundle again */
                r = secret_store_ask(
                        secrets,
                        &(StoreRequest){.verb = STORE_DELETE, .key = data, .prev_index = content.node->modified}, NULL,
                        error);
        if (r < 0 && r != -ENOENT && r != -EEXIST)
                return r;
        *strrchr(index, '/') = '\0'; /* the store refuses this while the name has other versions */
        (void)secret_store_ask(secrets, &(StoreRequest){.verb = STORE_DELETE, .key = index, .dir = true}, NULL, NULL);
        return 0;
}

/* ---- replacing the key ---- */

static int reseal(SecretStore *secrets, const char *key, Error *error) {
        for (unsigned round = 0; round < SECRET_STORE_ROUNDS; round++) {
                _cleanup_store_reply_ StoreReply reply = {0};
                _cleanup_secret_ Buffer clear = BUFFER_INIT;
                int r = secret_store_get(secrets, key, true, &reply, error);

                if (r >= 0 && !seal_is_by(&secrets->ring.keys[0], slice_from(reply.node->value)))
                        r = secret_store_open(secrets, reply.node, &clear, error)
                                    ?: secret_store_put(secrets, key, reply.node->modified, buffer_text(&clear), error);
                /* A value that cannot be opened is lost anyway, or has a newer key: then the old ones are not dropped. */
                if (r != -EEXIST)
                        return r == -ENOENT || r == -EBADMSG || r == -ENOKEY ? 0 : r;
        }
        return secret_store_fail_busy(error);
}

static int reseal_entrance(SecretStore *secrets, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = read_index(secrets, SECRET_STORE_ENTRANCE, &reply, error);
        const StoreNode *node;
        StoreNodeWalk walk;

        if (r < 0 || !reply.node)
                return r;
        store_node_walk_begin(&walk, reply.node);
        while (r >= 0 && (node = store_node_walk_next(&walk)))
                if (node->value && !seal_is_by(&secrets->ring.keys[0], slice_from(node->value)))
                        r = reseal(secrets, node->key, error);
        return r;
}

int secret_store_reseal_all(SecretStore *secrets, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = reseal(secrets, SECRET_STORE_LOGINS, error) ?: reseal_entrance(secrets, error) ?: read_index(secrets, INDEX_FOLDER, &reply, error);
        const StoreNode *node;
        StoreNodeWalk walk;

        if (r < 0 || !reply.node)
                return r;
        store_node_walk_begin(&walk, reply.node);
        while ((node = store_node_walk_next(&walk))) {
                _cleanup_free_ char *reference = reference_of(node), *data = NULL;

                if (!reference || seal_is_by(&secrets->ring.keys[0], slice_from(node->value ?: "")))
                        continue;
                data = str_printf(DATA_START "%s", reference);
                r = reseal(secrets, data, error) ?: reseal(secrets, node->key, error);
                if (r < 0)
                        return r;
        }
        return 0;
}
