/* The log-ins for registries: one sealed JSON object for the whole cluster. */
#include <errno.h>

#include "fleet/secrets/store.h"

enum { LOGINS_BYTES_MAX = 512 << 10 };

int secret_store_read_logins(SecretStore *secrets, bool quorum, Buffer *to, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        const int r = secret_store_get(secrets, SECRET_STORE_LOGINS, quorum, &reply, error);

        return r == -ENOENT ? 0 : r ?: secret_store_open(secrets, reply.node, to, error);
}

static int change(const char *host, json_t *login, Buffer *text, Error *error) {
        json_auto_t *all =
                buffer_length(text) > 0 ? json_loadb(buffer_data(text), buffer_length(text), 0, NULL) : json_object();
        _cleanup_free_ char *changed = NULL;

        if (!json_is_object(all))
                return error_set(error, -EBADMSG, SECRET_STORE_LOGINS " is damaged");
        if (login ? json_object_set(all, host, login) < 0 : json_object_del(all, host) < 0)
                return login ? -ENOMEM : error_set(error, -ENOENT, "the cluster is not logged in to %s", host);
        changed = json_dumps(all, JSON_COMPACT | JSON_SORT_KEYS);
        if (!changed)
                return -ENOMEM;
        if (strlen(changed) > LOGINS_BYTES_MAX)
                return error_set(error, -EFBIG, "the log-ins for all registries have at most 512 KiB together");
        buffer_clear(text);
        return buffer_append_string(text, changed);
}

static int try_change(SecretStore *secrets, const char *host, json_t *login, Buffer *text, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = secret_store_get(secrets, SECRET_STORE_LOGINS, true, &reply, error);

        buffer_clear(text);
        if (r < 0 && r != -ENOENT)
                return r;
        r = r < 0 ? 0 : secret_store_open(secrets, reply.node, text, error);
        if (r < 0)
                return r;
        return change(host, login, text, error)
                       ?: secret_store_put(secrets, SECRET_STORE_LOGINS, reply.node ? reply.node->modified : 0,
                                           buffer_slice(text), error);
}

int secret_store_change_login(SecretStore *secrets, const char *host, json_t *login, Buffer *to, Error *error) {
        int r = secret_store_settle_keys(secrets, login ? KEYS_CREATED : KEYS_EXISTING, error);

        if (r < 0)
                return r == -ENOENT ? error_set(error, r, "the cluster is not logged in to %s", host) : r;
        for (unsigned round = 0; round < SECRET_STORE_ROUNDS; round++) {
                const uint64_t before = secrets->ring_index;
                const int changed = try_change(secrets, host, login, to, error);

                if (changed < 0 && changed != -EEXIST && changed != -ENOKEY)
                        return changed;
                r = secret_store_settle_keys(secrets, KEYS_EXISTING, error);
                if (r < 0)
                        return r;
                if (changed >= 0) /* a replacement of the key that began meanwhile may have missed the value */
                        return secrets->ring_index == before
                                       ? 0
                                       : secret_store_put(secrets, SECRET_STORE_LOGINS, SECRET_STORE_ANY_INDEX,
                                                          buffer_slice(to), error);
        }
        return secret_store_fail_busy(error);
}
