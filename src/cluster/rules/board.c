#include "cluster/rules/board.h"

#include <errno.h>
#include <time.h>

enum { LOOK_MSEC = 200 };

int board_put(StoreLink *store, const char *board, const char *folder, const char *name, Slice value, Error *error) {
        _cleanup_free_ char *key = str_printf("%s/%s%s%s", board, folder, *name ? "/" : "", name);
        _cleanup_free_ char *text = slice_dup(value);

        if (!key || !text)
                return error_set_errno(error, -ENOMEM, "cannot write to the store");
        return store_link_set(store, key, text, BOARD_SECONDS, error);
}

int board_look(StoreLink *store, const char *board, StoreNode **ret, Error *error) {
        int r = store_link_get(store, board, ret, error);

        return r == -EREMOTEIO ? error_prefix(error, r, "cannot read the machines' progress from the store") : r;
}

/* `folder` may be NULL. */
static const StoreNode *find_child(const StoreNode *folder, const char *name) {
        for (size_t i = 0; folder && i < folder->node_count; i++)
                if (str_equals(store_node_name(&folder->nodes[i]), name))
                        return &folder->nodes[i];
        return NULL;
}

const char *board_value(const StoreNode *top, const char *folder, const char *name) {
        const StoreNode *node = find_child(top, folder);

        if (*name)
                node = find_child(node, name);
        return node && node->value ? node->value : "";
}

void board_pause(void) {
        const struct timespec time = {0, LOOK_MSEC * 1000000L};

        (void)nanosleep(&time, NULL);
}

bool board_is_away(int r) {
        return r == -EREMOTEIO || r == -ETIMEDOUT || r == -ECONNREFUSED || r == -ECONNRESET || r == -ENOENT ||
               r == -EPIPE;
}
