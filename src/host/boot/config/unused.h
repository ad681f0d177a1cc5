#pragma once
/*
 * Finds the keys of a YAML tree that no reader has used. Readers mark each key that they carry out or report (node.h),
 * so a key that nobody reads cannot be lost in silence, at any depth.
 */
#include "host/boot/config/node.h"

#define UNUSED_KEYS_MAX ((size_t)1000)

typedef struct UnusedKey {
        const ConfigEntry *entry; /* borrowed from the tree */
        char *path;               /* "users[1].shel" */
} UnusedKey;

typedef struct UnusedKeys {
        UnusedKey *items;
        size_t length, capacity;
} UnusedKeys;

void unused_keys_deinit(UnusedKeys *keys);
#define _cleanup_unused_keys_ _cleanup_(unused_keys_deinit)

/* Adds the unused keys below `root` (may be NULL), but not the keys below those; at most UNUSED_KEYS_MAX. -ENOMEM. */
int config_find_unused(const ConfigNode *root, UnusedKeys *keys);
