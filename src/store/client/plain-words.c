/* etcd has one code, or none, for all requests that it could not carry out. So its sentences are compared, here only. */
#include "store/client/plain-words.h"

#include "base/store-refusals.h"
#include "net/client.h"

#define PREFIX "etcdserver: "
#define TIMED_OUT PREFIX "request timed out"
#define OLD_WORKER_TEXT " is a worker: run this on one of them"
#define NO_MAJORITY "the store has not confirmed it in time, as happens without a majority; see \"faering status\""

const char *store_plain_words(const char *message, const char *cause) {
        static const char *const words[][2] = {
                {TIMED_OUT, NO_MAJORITY},
                {PREFIX "server stopped", "the store is stopping"},
                {PREFIX "too many requests", "the store has too many requests; try again"},
                {PREFIX "out of memory", "the store is out of memory"},
                {"During Leader Election", "the store is electing a leader; try again"},
                {"Raft Internal Error", "the store could not carry it out; \"journalctl -u faering-store\" says why"},
        };

        if (!message || !*message)
                return "the store gives no reason";
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                if (str_starts_with(message, words[i][0]) || str_starts_with(cause ?: "", words[i][0]))
                        return words[i][1];
        return str_starts_with(message, PREFIX) ? message + strlen(PREFIX) : message;
}

StoreReason store_reason_of(const char *refusal, const char *message, const char *cause) {
        if (str_starts_with(message, TIMED_OUT) || str_starts_with(cause, TIMED_OUT))
                return STORE_REASON_TIMEOUT;
        /* Older stores send no `refusal`. */
        if (*refusal ? str_equals(refusal, STORE_REFUSAL_WORKER) : str_ends_with(cause, OLD_WORKER_TEXT))
                return STORE_REASON_WORKER;
        if (*refusal ? str_equals(refusal, STORE_REFUSAL_REVOKED) : str_equals(cause, CLIENT_REVOKED_TEXT))
                return STORE_REASON_REVOKED;
        if (*refusal ? str_equals(refusal, STORE_REFUSAL_READ_ONLY) : str_equals(cause, CLIENT_READ_ONLY_TEXT))
                return STORE_REASON_READ_ONLY;
        return STORE_REASON_OTHER;
}
