#pragma once
/* Turns a message of the ledger into the request that a receiver expects. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

#define NOTIFY_FORM_NAMES "json, ntfy, slack, discord, gotify, telegram, mattermost, email or heartbeat"

/* The bytes of a text that goes apart from its title. ntfy makes an attachment of more than 4,096. */
enum { NOTIFY_TEXT_MAX = 2800 };

/* All of it is borrowed. */
typedef struct NotifyTarget {
        const char *form, *url;
        const char *from, *to; /* of e-mail; `to` has commas between its addresses */
} NotifyTarget;

typedef struct NotifyRequest {
        char *url;
        StringList headers; /* of HTTP: "Name: value" */
        char *body;         /* NULL: the request is a GET */
} NotifyRequest;

void notify_request_deinit(NotifyRequest *request);

/* The format of the records that a receiver with this form needs. 0: there is no such form. */
int notify_form_format(const char *form);

const char *notify_form_guess(const char *url, const char *host);

/* Whether the form can work with the URL. -EINVAL with `error`, which has no part of the URL. */
int notify_form_check_url(const char *form, const char *url, Error *error);

/* Fills a zeroed request. The form must exist. -ENOMEM. */
int notify_request_make(const json_t *message, const NotifyTarget *target, NotifyRequest *request);
