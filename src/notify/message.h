#pragma once
/* Turns a message of the ledger into the request that a receiver expects, and its refusal into words. Pure. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/time-text.h"

/* ntfy makes an attachment of more than 4,096 bytes. Slack takes longer texts. */
enum { NOTIFY_TEXT_MAX = 2800 };

typedef struct NotifyRequest {
        StringList headers; /* "Name: value" */
        char *body;
} NotifyRequest;

void notify_request_deinit(NotifyRequest *request);

bool notify_form_is_known(const char *form);
const char *notify_form_guess(const char *host);

/* Fills a zeroed request. -ENOMEM. */
int notify_request_make(const json_t *message, const char *form, NotifyRequest *request);

/* Explains an answer whose status is not 2xx. The result is static: an answer may quote the URL, so none of it is passed on. */
const char *notify_explain_refusal(long status, Slice body);

/* Makes one line of valid UTF-8 and of limited length. NULL without memory. */
json_t *notify_clean_text(const char *text);

/* "2026-03-01 03:12 UTC" */
TimeText notify_time(int64_t seconds);
