#pragma once
/* A key in the store that lives as long as this engine does: it is renewed, and runs out when the machine dies. */
#include <uv.h>

#include "store/client/storeclient.h"

typedef struct Announcement {
        StoreClient *client;
        char *key, *value; /* value NULL: the key is not to exist */
        uv_timer_t timer;
        StoreCall *call; /* the write under way */
        bool is_told;    /* the store has the key with this value, so it is only renewed */
        bool is_stale;   /* the value has changed since that write began */
} Announcement;

/* Borrows `client`, and takes `key`. */
void announcement_init(Announcement *announcement, uv_loop_t *loop, StoreClient *client, char *key);

/* NULL removes the key. Nothing is written unless the value differs from the last. -ENOMEM. */
int announcement_set(Announcement *announcement, const char *value);

/* Ends the renewals, and leaves the key. `closed` gets the timer, with its `data` set to `userdata`, when it may be freed. */
void announcement_close(Announcement *announcement, uv_close_cb closed, void *userdata);
