#pragma once
/* Reads a directory of the store with all below it, as a majority has it, and again after each change. */
#include <uv.h>

#include "store/client/storeclient.h"

typedef struct Follower Follower;

typedef struct FollowerSpec {
        const char *key;
        const char *watched; /* `key`, or a directory below it whose changes are enough */
        /* `node` is borrowed; NULL: the directory does not exist. */
        void (*read)(void *userdata, const StoreNode *node);
        /* Whether the changed node is worth a reading. NULL: any is. */
        bool (*matters)(void *userdata, const StoreNode *node);
} FollowerSpec;

struct Follower {
        const FollowerSpec *spec;
        void *userdata;
        StoreClient *client;
        uv_timer_t timer;
        StoreCall *call; /* a reading, or the watch */
        bool is_current; /* the last reading has worked, and the watch has not broken since */
        Usec pause;      /* after the last failure */
};

/* Begins to read. All is borrowed. */
void follower_init(Follower *follower, uv_loop_t *loop, StoreClient *client, const FollowerSpec *spec, void *userdata);

/* Reads again after that time, unless it does so earlier. For use within `read`. */
void follower_read_again(Follower *follower, Usec delay);

/* As announcement_close(). */
void follower_close(Follower *follower, uv_close_cb closed, void *userdata);
