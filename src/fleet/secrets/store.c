/* The requests to the store that all parts of the vault make. */
#include "fleet/secrets/store.h"

#include <assert.h>
#include <errno.h>

void vault_deinit(Vault *vault) {
        store_link_close(&vault->store);
        explicit_bzero(&vault->ring, sizeof(vault->ring));
}

int vault_fail_busy(Error *error) {
        return error_set(error, -EAGAIN, "others keep changing the sealed files at the same time: try again");
}

int vault_ask(Vault *vault, const StoreRequest *request, StoreReply *ret, Error *error) {
        _cleanup_store_reply_ StoreReply unwanted = {0};
        StoreReply *reply = ret ?: &unwanted;
        int r;

        if (vault->stop && *vault->stop)
                return error_set(error, -ECANCELED, "fleet is stopping");
        if (!request->key)
                return -ENOMEM;
        r = store_link_ask(&vault->store, request, reply, error);
        if (reply->code == STORE_KEY_NOT_FOUND)
                return -ENOENT;
        if (reply->code == STORE_COMPARE_FAILED || reply->code == STORE_KEY_EXISTS)
                return -EEXIST;
        if (r < 0) /* a socket that is missing must not pass for a key that is */
                return error_prefix(error, -EREMOTEIO, "the store cannot be used");
        return reply->node ? 0 : error_set(error, -EREMOTEIO, "the store's answer about %s is empty", request->key);
}

int vault_get(Vault *vault, const char *key, bool quorum, StoreReply *ret, Error *error) {
        const int r = vault_ask(vault, &(StoreRequest){.verb = STORE_GET, .key = key, .quorum = quorum}, ret, error);

        return r >= 0 && !ret->node->value ? error_set(error, -EBADMSG, "%s is a directory", key) : r;
}

int vault_swap(Vault *vault, const char *key, uint64_t index, const char *value, Error *error) {
        const StoreRequest request = {.verb = STORE_SET,
                                      .key = key,
                                      .value = value,
                                      .prev_index = index == VAULT_ANY_INDEX ? 0 : index,
                                      .exist = index == 0 ? STORE_EXIST_MUST_NOT : STORE_EXIST_ANY};

        return value ? vault_ask(vault, &request, NULL, error) : -ENOMEM;
}

int vault_put(Vault *vault, const char *key, uint64_t index, Slice clear, Error *error) {
        _cleanup_buffer_ Buffer sealed = BUFFER_INIT;

        assert(vault->ring_index > 0);
        if (!key || seal(&vault->ring.keys[0], key, clear, &sealed) < 0)
                return -ENOMEM;
        return vault_swap(vault, key, index, buffer_string(&sealed), error);
}
