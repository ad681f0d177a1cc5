#pragma once
/* Reads what a receiver has answered. An answer may quote the URL, so no text of it is passed on. Pure. */
#include "base/str.h"
#include "monitoring/notify/ledger.h"

/* `body` may be cut. outcome->retry_after has what the header Retry-After says, and grows if the body asks for more. */
void notify_answer_read_http(const char *form, long status, Slice body, NotifyOutcome *outcome);

/* What an SMTP server has refused. */
typedef enum NotifyMailStep {
        NOTIFY_MAIL_LOGIN,
        NOTIFY_MAIL_ENVELOPE,
        NOTIFY_MAIL_CONTENT,
} NotifyMailStep;

/* `code` is the server's reply, from 400 to 599. */
void notify_answer_read_smtp(NotifyMailStep step, long code, NotifyOutcome *outcome);
