#include "store/tree/restore.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "store/tree/lookup.h"
#include "store/tree/weight.h"

void tree_restore_begin(Tree *tree) {
        heap_deinit(&tree->expiries);
        while (children_count(&tree->root->children) > 0) {
                Node *node = children_first(&tree->root->children);

                children_remove(&tree->root->children, node);
                (void)node_free(node);
        }
        tree->count = tree->bytes = 0;
}

int node_set_expiry(Node *node, WallUsec at) {
        node->expiry = malloc(sizeof(*node->expiry));
        if (!node->expiry)
                return -ENOMEM;
        *node->expiry = (Expiry){.heap = {.position = HEAP_UNLINKED, .tie = node->modified}, .at = at, .node = node};
        return 0;
}

static uint64_t expiry_key(WallUsec at) {
        return (uint64_t)at ^ (uint64_t)1 << 63;
}

static int restore_expiry(Tree *tree, Node *node) {
        Expiry *expiry = node->expiry;

        if (!expiry)
                return 0;
        expiry->heap.key = expiry_key(expiry->at);
        return heap_insert(&tree->expiries, &expiry->heap);
}

int tree_restore_node(Tree *tree, Slice path, Node *node) {
        Lookup lookup = tree_lookup(tree, path_parent(path));
        int r;

        if (!lookup_is_exact(&lookup) || !lookup.node->dir || children_find(&lookup.node->children, node_name(node)) ||
            node->modified > tree->index || (node->expiry && node->expiry->heap.tie > tree->index))
                return -EBADMSG;
        r = restore_expiry(tree, node);
        if (r < 0)
                return r;
        r = children_insert(&lookup.node->children, node);
        if (r < 0) {
                if (node->expiry)
                        heap_remove(&tree->expiries, &node->expiry->heap);
                return r;
        }
        node->parent = lookup.node;
        weight_add_chain(node, node);
        tree->count++;
        tree->bytes += node_payload(node);
        return 0;
}

int tree_rebase(Tree *tree, uint64_t index, WallUsec then, WallUsec now) {
        _cleanup_event_ Event *mark = event_new_mark(index, now);
        WallUsec later;

        assert(index >= tree->index);
        if (!mark)
                return -ENOMEM;
        if (__builtin_sub_overflow(now, then, &later))
                later = 0;
        /* all by the same time, so that their order stays */
        for (Node *node = node_next(tree->root, tree->root); node; node = node_next(node, tree->root)) {
                Expiry *expiry = node->expiry;

                if (!expiry)
                        continue;
                if (__builtin_add_overflow(expiry->at, later, &expiry->at))
                        expiry->at = later < 0 ? INT64_MIN : INT64_MAX;
                expiry->heap.key = expiry_key(expiry->at);
        }
        history_clear(&tree->history);
        history_add(&tree->history, mark);
        tree->index = index;
        return 0;
}
