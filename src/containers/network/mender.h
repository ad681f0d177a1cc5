#pragma once
/*
 * Says when to look at the kernel's network state: soon after a change of links, addresses, routes, forwarding or our
 * tables, and thoroughly once a minute. It logs what the looks find, each fault once.
 */
#include <uv.h>

#include "containers/network/mending.h"

typedef struct MenderSettings {
        uv_loop_t *loop;
        void (*look)(void *userdata, Mending *mending); /* compares, restores, and notes both */
        void (*note)(const char *text);
        void *userdata;
} MenderSettings;

typedef struct Mender Mender;

int mender_new(const MenderSettings *settings, Mender **ret, Error *error);

/* The memory goes in a later turn. */
Mender *mender_free(Mender *mender);

/* Looks thoroughly, now. Returns what is still wrong, which is valid until the next look. */
const StringList *mender_check(Mender *mender);
