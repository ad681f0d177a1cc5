#pragma once
/* Parses what a registry answers: tokens, lists of tags, ranges and the reasons for a refusal. Pure. */
#include "base/error.h"
#include "base/str.h"
#include "containers/image/exchange.h"

/* The token is safe to put into a header. `ret_refresh` is NULL if the answer has no refresh token. The caller frees
 * both. -EBADMSG. */
int registry_answer_token(Slice body, char **ret_token, char **ret_refresh, Error *error);

/* Appends the tags of one page, unchecked. `link` is the page's Link header, or "". `ret_query` points into it: the
 * "?…" that asks for the next page, empty after the last. */
int registry_answer_tags(Slice body, const char *link, StringList *tags, Slice *ret_query);

/* The first byte of `Content-Range: bytes FIRST-LAST/SIZE`. -EINVAL, -ERANGE. */
int registry_answer_range(const char *value, uint64_t *ret_first);

#define REGISTRY_REASON_MAX 512

typedef struct RegistryReason {
        char text[REGISTRY_REASON_MAX]; /* "code: message" as dockerd prints it; one line of valid UTF-8, never empty */
        bool is_given;                  /* the body had one; otherwise the text only names the status */
} RegistryReason;

/* Reads the specification's list of errors, the JSON of token services, or plain text. */
void registry_answer_reason(long status, Slice body, RegistryReason *ret);

/* Whether a status, or a failure with status 0, may go away by itself. A registry that cannot be reached is given up at
 * once, except within the transfer of an image, where it has answered before. */
bool registry_answer_is_passing(long status, ExchangeFailure failure, bool is_blob);
