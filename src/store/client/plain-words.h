#pragma once
/* The store's API keeps etcd's messages, such as "Raft Internal Error". This says what they mean. */
#include "store/client/storeclient.h"

/* `message` and `cause` are those of the answer, and may be NULL. The result is static, or a part of `message`. */
const char *store_plain_words(const char *message, const char *cause);

/* Takes the members of an error, with "" for those that it lacks. */
StoreReason store_reason_of(const char *refusal, const char *message, const char *cause);
