#pragma once
/* Writes a message as an e-mail (RFC 5322). Pure. */
#include "monitoring/notify/forms.h"

enum { NOTIFY_RECIPIENTS_MAX = 20 };

static inline bool notify_is_mail_url(const char *url) {
        return str_starts_with(url, "smtps://") || str_starts_with(url, "smtp://");
}

/* Whether the text is one plain address, or up to `most` with commas between them. These are safe in a header and in SMTP. */
bool notify_mail_addresses_are_valid(const char *text, size_t most);

/* Returns headers and body, in lines of ASCII that end with CRLF. The target's addresses must be valid. NULL without memory. */
char *notify_mail_make(const json_t *message, const NotifyTarget *target, const char *title, const char *text);

/* Rewrites a list such as "a@x, b@x; c@x" in place, so that only one comma stands between two addresses. */
void notify_mail_tidy_addresses(char *text);
