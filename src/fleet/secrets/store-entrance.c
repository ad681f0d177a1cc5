/* The entrance's settings and certificates: sealed JSON objects, which this file knows only by their format. */
#include <errno.h>

#include "base/json.h"
#include "base/secret.h"
#include "fleet/secrets/store.h"
#include "store/client/node-walk.h"

enum { FORMAT = 1, RECORD_BYTES_MAX = 512 << 10 };

static int open_record(SecretStore *secrets, const StoreNode *node, json_t **ret, Error *error) {
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        json_auto_t *record = NULL;
        json_int_t format;
        const int r = secret_store_open(secrets, node, &text, error);

        if (r < 0)
                return error_prefix(error, r, "%s", node->key);
        record = json_loadb(buffer_text(&text).data, buffer_length(&text), 0, NULL);
        format = json_int(record, "format");
        if (format > FORMAT)
                return error_set(error, -ENOTSUP, "%s has format %lld, and this release knows only format %d",
                                 node->key, (long long)format, FORMAT);
        if (format != FORMAT)
                return error_set(error, -EBADMSG, "%s is damaged", node->key);
        *ret = take_ptr(record);
        return 0;
}

int secret_store_read_entrance(SecretStore *secrets, json_t **ret, Error *error) {
        const StoreRequest request = {
                .verb = STORE_GET, .key = SECRET_STORE_ENTRANCE, .recursive = true, .quorum = true};
        _cleanup_store_reply_ StoreReply reply = {0};
        json_auto_t *state = json_pack("{s{},s{},s{}}", "names", "own", "domains");
        int r = state ? secret_store_ask(secrets, &request, &reply, error) : -ENOMEM;
        const StoreNode *node;
        StoreNodeWalk walk;

        if (r < 0 && r != -ENOENT)
                return r;
        store_node_walk_begin(&walk, r < 0 ? &(StoreNode){0} : reply.node);
        while (reply.node && (node = store_node_walk_next(&walk))) {
                const char *path = node->key + strlen(SECRET_STORE_ENTRANCE "/"), *slash = strchr(path, '/');
                json_t *parent = slash ? json_object_getn(state, path, (size_t)(slash - path)) : state, *record = NULL;

                if (!node->value || !parent)
                        continue;
                r = open_record(secrets, node, &record, error);
                if (r < 0)
                        return r;
                if (json_object_set_new(parent, store_node_name(node), record) < 0)
                        return -ENOMEM;
        }
        *ret = take_ptr(state);
        return 0;
}

int secret_store_share_entrance(SecretStore *secrets, Buffer *to, Error *error) {
        _cleanup_free_ char *text = NULL;
        json_auto_t *state = NULL;
        const int r = secret_store_read_entrance(secrets, &state, error);
        json_t *authority = json_object_get(state, "authority"), *domain;
        const char *name;

        if (r < 0)
                return r;
        (void)json_object_del(json_object_get(authority, "ca"), "key");
        (void)json_object_del(authority, "account");
        json_object_foreach (json_object_get(state, "domains"), name, domain)
                (void)json_object_del(domain, "variables");
        text = json_dumps(state, JSON_COMPACT);
        return text ? buffer_append_string(to, text) : -ENOMEM;
}

static int write_record(SecretStore *secrets, const char *key, uint64_t index, json_t *record, Error *error) {
        _cleanup_free_ char *text = NULL;

        if (json_object_size(record) == 0)
                return secret_store_ask(secrets, &(StoreRequest){.verb = STORE_DELETE, .key = key, .prev_index = index},
                                        NULL, error);
        if (json_object_set_new(record, "format", json_integer(FORMAT)) < 0)
                return -ENOMEM;
        text = json_dumps(record, JSON_COMPACT);
        if (text && strlen(text) > RECORD_BYTES_MAX)
                return error_set(error, -EFBIG, "the entrance's settings have at most 512 KiB");
        return text ? secret_store_put(secrets, key, index, slice_from(text), error) : -ENOMEM;
}

/* Without `change` it only seals the record anew. */
static int try_change(SecretStore *secrets, const char *key, SecretStoreChange *change, void *userdata, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        json_auto_t *before = NULL, *record = NULL;
        int r = secret_store_get(secrets, key, true, &reply, error) ?: open_record(secrets, reply.node, &before, error);

        if (r < 0 && r != -ENOENT)
                return r;
        (void)json_object_del(before, "format");
        record = before ? json_deep_copy(before) : json_object();
        if (!record)
                return -ENOMEM;
        r = change ? change(record, userdata, error) : 0;
        if (r < 0 || (before ? change && json_equal(before, record) : json_object_size(record) == 0))
                return r;
        return write_record(secrets, key, before ? reply.node->modified : 0, record, error);
}

int secret_store_change_entrance(SecretStore *secrets, const char *kind, const char *name, SecretStoreChange *change,
                                 void *userdata, Error *error) {
        _cleanup_free_ char *key = str_printf(SECRET_STORE_ENTRANCE "/%s%s%s", kind, name ? "/" : "", name ?: "");
        int r = secrets->ring_index > 0 ? 0 : secret_store_settle_keys(secrets, KEYS_CREATED, error);

        if (r < 0)
                return r;
        for (unsigned round = 0; round < SECRET_STORE_ROUNDS; round++) {
                const uint64_t before = secrets->ring_index;
                const int changed = try_change(secrets, key, change, userdata, error);

                if (changed < 0 && changed != -EEXIST && changed != -ENOKEY)
                        return changed;
                r = secret_store_settle_keys(secrets, KEYS_EXISTING, error);
                if (r < 0)
                        return r;
                if (changed >= 0 && secrets->ring_index == before)
                        return 0;
                if (changed == -ENOKEY && secrets->ring_index == before)
                        return changed;
                if (changed >= 0) /* a replacement of the key that began meanwhile may have missed the record */
                        change = NULL;
        }
        return secret_store_fail_busy(error);
}
