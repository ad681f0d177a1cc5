/* The requests to the store that all parts of the secret store make. */
#include "fleet/secrets/store.h"

#include <assert.h>
#include <errno.h>

void secret_store_deinit(SecretStore *secrets) {
        store_link_close(&secrets->store);
        explicit_bzero(&secrets->ring, sizeof(secrets->ring));
}

int secret_store_fail_busy(Error *error) {
        return error_set(error, -EAGAIN, "others keep changing the sealed files at the same time: try again");
}

int secret_store_ask(SecretStore *secrets, const StoreRequest *request, StoreReply *ret, Error *error) {
        _cleanup_store_reply_ StoreReply unwanted = {0};
        StoreReply *reply = ret ?: &unwanted;
        int r;

        if (secrets->stop && *secrets->stop)
                return error_set(error, -ECANCELED, "fleet is stopping");
        if (!request->key)
                return -ENOMEM;
        r = store_link_ask(&secrets->store, request, reply, error);
        secrets->has_timed_out |=
                request->verb != STORE_GET && (reply->r == -ETIMEDOUT || reply->reason == STORE_REASON_TIMEOUT);
        if (reply->code == STORE_KEY_NOT_FOUND)
                return -ENOENT;
        if (reply->code == STORE_COMPARE_FAILED || reply->code == STORE_KEY_EXISTS)
                return -EEXIST;
        if (r < 0) /* a socket that is missing must not pass for a key that is */
                return error_prefix(error, -EREMOTEIO, "the store cannot be used");
        return reply->node ? 0 : error_set(error, -EREMOTEIO, "the store's answer about %s is empty", request->key);
}

int secret_store_get(SecretStore *secrets, const char *key, bool quorum, StoreReply *ret, Error *error) {
        const int r =
                secret_store_ask(secrets, &(StoreRequest){.verb = STORE_GET, .key = key, .quorum = quorum}, ret, error);

        return r >= 0 && !ret->node->value ? error_set(error, -EBADMSG, "%s is a directory", key) : r;
}

int secret_store_swap(SecretStore *secrets, const char *key, uint64_t index, const char *value, Error *error) {
        const StoreRequest request = {.verb = STORE_SET,
                                      .key = key,
                                      .value = value,
                                      .prev_index = index == SECRET_STORE_ANY_INDEX ? 0 : index,
                                      .exist = index == 0 ? STORE_EXIST_MUST_NOT : STORE_EXIST_ANY};

        return value ? secret_store_ask(secrets, &request, NULL, error) : -ENOMEM;
}

int secret_store_put(SecretStore *secrets, const char *key, uint64_t index, Slice clear, Error *error) {
        _cleanup_buffer_ Buffer sealed = BUFFER_INIT;

        assert(secrets->ring_index > 0);
        if (!key || seal(&secrets->ring.keys[0], key, clear, &sealed) < 0)
                return -ENOMEM;
        return secret_store_swap(secrets, key, index, buffer_string(&sealed), error);
}
