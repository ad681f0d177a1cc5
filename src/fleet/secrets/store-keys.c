/*
 * The keys of the sealed files. The store has them sealed with a key that is derived from the CA's, which exactly the
 * voters have; each voter also keeps them on its disk.
 *
 * A key that is first on the ring is only ever sealed for one CA. So a machine that has that key on its disk, and cannot
 * open the record, knows that its CA is the newer one. It then puts a new key in front. A machine that has missed a
 * renewal lacks the new key, and so cannot take the cluster back to the old CA.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "base/json.h"
#include "base/secret.h"
#include "fleet/secrets/store.h"
#include "os/file.h"

enum { FORMAT = 1 };

/* What this machine's disk has. While this lives, no other thread or process changes the file of keys. */
typedef struct Local {
        int lock;
        char *path;
        Keyring ring;
        Keyring authority; /* one key, or none */
        bool is_renewing;  /* it trusts two CAs: other voters may not have the new key yet */
} Local;

static void local_deinit(Local *local) {
        if (local->lock >= 0) /* a child that another thread has just made shares the descriptor */
                (void)flock(local->lock, LOCK_UN);
        cleanup_close(&local->lock);
        free(local->path);
        explicit_bzero(local, sizeof(*local));
}

static int read_authority(const char *ca_file, Local *local, Error *error) {
        static const char mark[] = "-----BEGIN CERTIFICATE-----";
        const char *slash = strrchr(ca_file, '/'), *first;
        _cleanup_free_ char *path =
                str_printf("%.*s" SECRET_STORE_AUTHORITY_KEY, slash ? (int)(slash + 1 - ca_file) : 0, ca_file);
        _cleanup_secret_ Buffer key = BUFFER_INIT, trusted = BUFFER_INIT;
        int r = path ? file_read(path, FILE_SMALL_MAX, &key, error) : -ENOMEM;

        if (r < 0 || buffer_length(&key) == 0)
                return r == -ENOENT ? 0 : r;
        r = file_read(ca_file, FILE_SMALL_MAX, &trusted, error);
        if (r < 0)
                return -EIO;
        first = strstr(buffer_string(&trusted) ?: "", mark);
        local->is_renewing = first && strstr(first + 1, mark);
        local->authority.count = 1;
        return seal_key_derive(buffer_slice(&key), &local->authority.keys[0]);
}

static int read_disk(const SecretStore *secrets, Keyring *ring, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" SECRET_STORE_KEY_FILE, secrets->state_dir);
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        int r = path ? file_read(path, FILE_SMALL_MAX, &text, error) : -ENOMEM;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = keyring_read(buffer_text(&text), ring, error);
        return r < 0 ? error_prefix(error, r, "%s", path) : 0;
}

static int local_open(const SecretStore *secrets, Local *local, Error *error) {
        int r = file_make_folder(secrets->state_dir, 0755, error);

        if (r < 0)
                return r;
        local->path = str_printf("%s/" SECRET_STORE_KEY_FILE, secrets->state_dir);
        local->lock = open(secrets->state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (!local->path || local->lock < 0 || TEMP_FAILURE_RETRY(flock(local->lock, LOCK_EX)) < 0)
                return error_set_errno(error, -errno, "cannot lock %s", secrets->state_dir);
        r = read_disk(secrets, &local->ring, error);
        return r < 0 || !secrets->ca_file ? r : read_authority(secrets->ca_file, local, error);
}

static int local_save(Local *local, const Keyring *ring, Error *error) {
        _cleanup_secret_ Buffer text = BUFFER_INIT;

        if (ring->count == local->ring.count &&
            memcmp(ring->keys, local->ring.keys, ring->count * sizeof(SealKey)) == 0)
                return 0;
        local->ring = *ring;
        return keyring_write(ring, &text) ?: file_replace(local->path, 0600, buffer_slice(&text), true, error);
}

/* ---- the record in the store ---- */

enum { FROM_RECORD, FROM_DISK };

/* Fills the empty `ring`. Returns where the keys are from. */
static int open_record(const Local *local, Slice value, Keyring *ring, Error *error) {
        json_auto_t *record = json_loadb(value.data, value.length, 0, NULL);
        const json_t *ids = json_object_get(record, "keys"), *id;
        const json_int_t format = json_int(record, "format");
        const char *sealed = json_string_value(json_object_get(record, "sealed"));
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        size_t i;

        if (format > FORMAT)
                return error_set(error, -ENOTSUP,
                                 SECRET_STORE_KEYS " has format %lld, and this release knows only format %d",
                                 (long long)format, FORMAT);
        if (format != FORMAT || json_array_size(ids) == 0)
                return error_set(error, -EBADMSG, SECRET_STORE_KEYS " is damaged");
        if (sealed && unseal(&local->authority, SECRET_STORE_KEYS, slice_from(sealed), &text, NULL) >= 0)
                return keyring_read(buffer_text(&text), ring, error)
                               ?: ring->count > 0 ? FROM_RECORD
                                                  : error_set(error, -EBADMSG, SECRET_STORE_KEYS " is damaged");
        json_array_foreach (ids, i, id) {
                const SealKey *key = keyring_find(&local->ring, slice_from(json_as_text(id)));

                if (key)
                        (void)keyring_add(ring, key, NULL); /* it has as much room as the disk's */
                else if (i == 0)
                        return error_set(
                                error, -ENOKEY, "this machine cannot open the key of the sealed files: %s",
                                local->authority.count > 0
                                        ? "it is sealed for another CA. Wait until the renewal of the "
                                          "certificates has reached all voters (\"faering cluster status\")"
                                        : "that takes the key of the cluster's CA (\"faering cluster secure\")");
        }
        return FROM_DISK;
}

bool secret_store_record_opens(Slice record, const char *keys, const char *authority_key) {
        _cleanup_(local_deinit) Local local = {.lock = -1};
        Keyring ring = {0};

        (void)keyring_read(slice_from(keys), &local.ring, NULL);
        local.authority.count = seal_key_derive(slice_from(authority_key), &local.authority.keys[0]) >= 0;
        return open_record(&local, record, &ring, NULL) != -ENOKEY;
}

static int write_record(SecretStore *secrets, const Local *local, Error *error) {
        json_auto_t *record = json_pack("{si,s[]}", "format", FORMAT, "keys");
        _cleanup_secret_ Buffer text = BUFFER_INIT, sealed = BUFFER_INIT;
        _cleanup_free_ char *value = NULL;

        for (size_t i = 0; i < secrets->ring.count; i++)
                if (json_array_append_new(json_object_get(record, "keys"), json_string(secrets->ring.keys[i].id)) < 0)
                        return -ENOMEM;
        if (local->authority.count > 0 &&
            (keyring_write(&secrets->ring, &text) < 0 ||
             seal(&local->authority.keys[0], SECRET_STORE_KEYS, buffer_slice(&text), &sealed) < 0 ||
             json_object_set_new(record, "sealed", json_string(buffer_string(&sealed))) < 0))
                return -ENOMEM;
        value = json_dumps(record, JSON_COMPACT);
        return secret_store_swap(secrets, SECRET_STORE_KEYS, secrets->ring_index, value, error);
}

/* ---- reading ---- */

int secret_store_learn_keys(SecretStore *secrets, Error *error) {
        _cleanup_(local_deinit) Local local = {.lock = -1};
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = secret_store_get(secrets, SECRET_STORE_KEYS, false, &reply, error)
                        ?: local_open(secrets, &local, error);

        if (r < 0)
                return r;
        secrets->ring.count = secrets->ring_index = 0;
        r = open_record(&local, slice_from(reply.node->value), &secrets->ring, error);
        for (size_t i = 0; r >= 0 && i < local.ring.count; i++) /* the store may be behind the disk */
                r = keyring_add(&secrets->ring, &local.ring.keys[i], error);
        return r < 0 ? r : local_save(&local, &secrets->ring, error);
}

int secret_store_open(SecretStore *secrets, const StoreNode *node, Buffer *to, Error *error) {
        const Slice sealed = slice_from(node->value ?: "");
        int r = secrets->ring.count == 0 ? read_disk(secrets, &secrets->ring, error) : 0;

        if (r < 0)
                return r;
        r = unseal(&secrets->ring, node->key, sealed, to, error);
        if (r != -ENOKEY || secrets->ring_index > 0) /* a settled ring must keep its order */
                return r;
        r = secret_store_learn_keys(secrets, error);
        if (r == -ENOENT)
                return error_set(error, -ENOKEY,
                                 "the key of the sealed files is gone: " SECRET_STORE_KEYS " was deleted");
        return r < 0 ? r : unseal(&secrets->ring, node->key, sealed, to, error);
}

/* ---- making and replacing ---- */

/* The disk comes first: without a CA it has the only copy. */
static int add_key(SecretStore *secrets, Local *local, Error *error) {
        Keyring *ring = &secrets->ring;

        if (ring->count == KEYRING_MAX)
                return error_set(error, -E2BIG, "%d replacements of the key are unfinished", KEYRING_MAX);
        memmove(ring->keys + 1, ring->keys, ring->count++ * sizeof(SealKey));
        ring->keys[0] = seal_key_make();
        return local_save(local, ring, error) ?: write_record(secrets, local, error);
}

/* Returns whether a key has to be added. */
static int read_ring(SecretStore *secrets, const Local *local, KeysWanted wanted, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = secret_store_get(secrets, SECRET_STORE_KEYS, true, &reply, error);

        secrets->ring.count = secrets->ring_index = 0;
        if (r == -ENOENT && wanted != KEYS_CREATED)
                return error_set(error, r, "the cluster has no sealed files, and so no key for them");
        if (r == -ENOENT) { /* if the record was deleted, the keys on the disk still open the bundles */
                secrets->ring = local->ring;
                return true;
        }
        if (r < 0)
                return r;
        secrets->ring_index = reply.node->modified;
        r = open_record(local, slice_from(reply.node->value), &secrets->ring, error);
        if (r < 0)
                return r;
        if (wanted == KEYS_REPLACED && local->is_renewing)
                return error_set(error, -EBUSY,
                                 "the cluster's CA is being replaced; the key follows when that is done");
        return wanted == KEYS_REPLACED || (r == FROM_DISK && local->authority.count > 0 && !local->is_renewing);
}

int secret_store_settle_keys(SecretStore *secrets, KeysWanted wanted, Error *error) {
        _cleanup_(local_deinit) Local local = {.lock = -1};
        bool has_added = false;
        int r = local_open(secrets, &local, error);

        if (r < 0)
                return r;
        for (unsigned round = 0; round < SECRET_STORE_ROUNDS; round++) {
                r = read_ring(secrets, &local, has_added ? KEYS_EXISTING : wanted, error);
                if (r <= 0)
                        return r ?: local_save(&local, &secrets->ring, error) ?: has_added;
                r = add_key(secrets, &local, error);
                if (r < 0 && r != -EEXIST)
                        return r;
                has_added = r >= 0;
        }
        return secret_store_fail_busy(error);
}

/* -EEXIST: the record has changed meanwhile. */
static int drop_old_keys(SecretStore *secrets, Error *error) {
        _cleanup_(local_deinit) Local local = {.lock = -1};
        const uint64_t index = secrets->ring_index;
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = local_open(secrets, &local, error) ?: secret_store_get(secrets, SECRET_STORE_KEYS, true, &reply, error);

        if (r != 0)
                return r;
        if (reply.node->modified != index)
                return -EEXIST;
        secrets->ring.count = 0;
        r = open_record(&local, slice_from(reply.node->value), &secrets->ring, error);
        if (r < 0)
                return r;
        if (r == FROM_DISK && local.authority.count > 0) /* the first key must not be sealed for a second CA */
                return error_set(error, -EBUSY,
                                 "the cluster's CA is being replaced; the key follows when that is done");
        secrets->ring.count = 1;
        return write_record(secrets, &local, error);
}

int secret_store_finish_replacing(SecretStore *secrets, Error *error) {
        for (unsigned round = 0; round < SECRET_STORE_ROUNDS; round++) {
                int r;

                if (secrets->ring.count == 1)
                        return 0;
                r = secret_store_reseal_all(secrets, error) ?: drop_old_keys(secrets, error);
                if (r < 0 && r != -EEXIST)
                        return r;
                r = secret_store_settle_keys(secrets, KEYS_EXISTING, error);
                if (r < 0)
                        return r;
        }
        return secret_store_fail_busy(error);
}
