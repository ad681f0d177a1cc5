/* A table of etcd's sentences for requests that the store could not carry out. */
#include "storeclient/plain-words.h"

#include "base/str.h"

#define PREFIX "etcdserver: "
#define NO_MAJORITY "the store has not confirmed it in time, as happens without a majority; see \"faering status\""

const char *store_plain_words(const char *message, const char *cause) {
        static const char *const words[][2] = {
                {PREFIX "request timed out", NO_MAJORITY},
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
