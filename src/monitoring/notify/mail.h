#pragma once
/* Writes a message as an e-mail (RFC 5322). Pure. */
#include "base/buffer.h"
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

/*
 * Appends the name for EHLO, which many servers refuse unless it is a full one (RFC 5321, section 4.1.1.1). That is the host
 * name, or its long form in `hosts`, the text of /etc/hosts, or else the host name in the domain of the valid address `from`.
 */
void notify_mail_write_own_name(const char *host_name, Slice hosts, const char *from, Buffer *to);

/* Appends the URL with that name as its path, where libcurl expects it. A URL that has a path stays as it is. */
void notify_mail_write_url(const char *url, const char *own_name, Buffer *to);
