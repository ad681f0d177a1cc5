#pragma once
/* Puts a message of the ledger into words. Pure. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/time-text.h"

/* How much a receiver takes, and how a user's text stays text there. */
typedef struct NotifyRoom {
        size_t limit;
        bool counts_bytes; /* instead of characters */
        void (*append)(const char *text, Buffer *to);
} NotifyRoom;

/* One line. NULL without memory. */
json_t *notify_message_title(const json_t *message);

/* Appends the text. What `to` has already counts towards the limit, and a few characters are left over. -ENOMEM. */
int notify_message_write(const json_t *message, const NotifyRoom *room, Buffer *to);

/* Makes one line of valid UTF-8 and of limited length. NULL without memory. */
json_t *notify_clean_text(const char *text);

/* "2026-03-01 03:12 UTC" */
TimeText notify_time(int64_t seconds);
