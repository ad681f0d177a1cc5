/* Walks a YAML tree for the keys that no reader has marked. */
#include "host/boot/config/unused.h"

#include <errno.h>

#include "base/array.h"
#include "base/buffer.h"

void unused_keys_deinit(UnusedKeys *keys) {
        for (size_t i = 0; i < keys->length; i++)
                free(keys->items[i].path);
        free(keys->items);
        *keys = (UnusedKeys){0};
}

static int add_key(UnusedKeys *keys, const ConfigEntry *entry, const Buffer *path) {
        char *copy;

        if (buffer_failed(path) < 0 || array_reserve(&keys->items, &keys->capacity, keys->length + 1) < 0)
                return -ENOMEM;
        copy = buffer_length(path) > 0 ? slice_dup(buffer_slice(path)) : strdup("");
        if (!copy)
                return -ENOMEM;
        keys->items[keys->length++] = (UnusedKey){entry, copy};
        return 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): a tree is at most CONFIG_DEPTH_MAX deep */
static int walk(const ConfigNode *node, Buffer *path, UnusedKeys *keys) {
        size_t length = buffer_length(path);

        for (size_t i = 0; i < node->length && keys->length < UNUSED_KEYS_MAX; i++) {
                const ConfigEntry *entry = &node->entries[i];
                int r;

                if (entry->hidden)
                        continue;
                if (entry->name)
                        (void)buffer_printf(path, "%s%.80s", length > 0 ? "." : "", entry->written);
                else
                        (void)buffer_printf(path, "[%zu]", i);
                r = entry->name && !entry->used ? add_key(keys, entry, path) : walk(entry->value, path, keys);
                if (r < 0)
                        return r;
                buffer_truncate(path, length);
        }
        return 0;
}

int config_find_unused(const ConfigNode *root, UnusedKeys *keys) {
        _cleanup_buffer_ Buffer path = BUFFER_INIT;

        return root ? walk(root, &path, keys) : 0;
}
