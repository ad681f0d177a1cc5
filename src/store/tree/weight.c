/* The sums lie in the directories' tables of children, so that keys take no more memory for them. */
#include "store/tree/weight.h"

#include <assert.h>

#include "store/tree/lookup.h"

static size_t weigh(const Node *node, size_t path_length) {
        if (!node->dir)
                return WEIGHT_OF_NODE + path_length + value_slice(node->value).length;
        return WEIGHT_OF_NODE + path_length + (node->children.table ? node->children.table->weight : 0);
}

size_t weight_of(const Node *node) {
        return weigh(node, node_path_length(node));
}

size_t weight_at(const Tree *tree, Slice path) {
        const Lookup lookup = tree_lookup(tree, path);

        return lookup_is_exact(&lookup) ? weigh(lookup.node, path.length) : 0;
}

size_t weight_added_by(const Tree *tree, const Command *command) {
        const bool creates = command->kind == COMMAND_CREATE;
        Lookup lookup = tree_lookup(tree, command->path);
        size_t added = command->value.length;
        Slice name;

        if (command->refresh || lookup_is_blocked(&lookup))
                return 0;
        if (lookup_is_exact(&lookup) && !command->unique)
                return creates || lookup.node->dir ? 0 : added - min_of(added, value_slice(lookup.node->value).length);
        if (!creates && command->kind != COMMAND_SET)
                return 0;
        while (lookup.missing.length > 0 && path_next(&lookup.missing, &name))
                added += WEIGHT_OF_NODE + (size_t)(name.data + name.length - command->path.data);
        return added + (command->unique ? WEIGHT_OF_NODE + command->path.length + 1 + PATH_UNIQUE_NAME_LENGTH : 0);
}

void weight_change(const Node *node, size_t before, size_t after) {
        for (const Node *above = node->parent; above; above = above->parent) {
                ChildTable *table = above->children.table;

                assert(table->weight >= before);
                table->weight = table->weight - before + after;
        }
}

void weight_add_chain(const Node *top, const Node *last) {
        size_t path_length = node_path_length(last);

        for (const Node *node = last; node != top; node = node->parent) {
                node->parent->children.table->weight = weigh(node, path_length);
                path_length -= node->name_length + (size_t)1;
        }
        weight_change(top, 0, weigh(top, path_length));
}
