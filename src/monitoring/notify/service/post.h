#pragma once
/* One attempt to deliver a message. Each has a thread, so a receiver that hangs delays nothing else. No text here has a part of the URL. */
#include "base/error.h"
#include "monitoring/notify/forms.h"
#include "monitoring/notify/ledger.h"

enum { POST_TIMEOUT_SEC = 15, POST_URL_MAX = 4096 };

typedef struct Post Post;

/* -EINVAL with `error`. *ret_form is what the URL's host suggests. */
int post_check_url(const char *url, const char **ret_form, Error *error);

/* Returns the URL with a user and a password in it, or NULL without memory. The URL must have passed post_check_url(). */
char *post_add_login(const char *url, const char *user, const char *password);

/* Copies its arguments, and calls wake_up() at the end. Without a URL it fails at once, with `why_not`. NULL without memory. */
Post *post_start(const json_t *message, const NotifyTarget *target, const char *why_not);

/* NULL while it is under way, or if `post` is NULL. */
const NotifyOutcome *post_outcome(const Post *post);

/* Cancels it if it is under way, which can take a second. Takes NULL, and returns NULL. */
Post *post_free(Post *post);
