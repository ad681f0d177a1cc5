#pragma once
/*
 * What keys count for in a quota. Each key and directory weighs its value, its whole path, and WEIGHT_OF_NODE. The path
 * counts because listings and deletions handle it for each key. Every directory knows the sum of all that is
 * below it, so a quota for any of them costs one look-up. Weights are in no snapshot, and no command depends on them.
 */
#include "store/tree/tree.h"

#define WEIGHT_OF_NODE ((size_t)256)

/* The weight of the node with all that is below it. */
size_t weight_of(const Node *node);

/* The same by a full internal path; 0: there is no such node. */
size_t weight_at(const Tree *tree, Slice path);

/* How much heavier the command would make the tree, at most. */
size_t weight_added_by(const Tree *tree, const Command *command);

/* For the tree's own files: the weight of the node has changed. It is 0 for a node that comes or goes. */
void weight_change(const Node *node, size_t before, size_t after);

/* Likewise: the nodes from `top` down to `last` are new, and each is the only child of the one before. */
void weight_add_chain(const Node *top, const Node *last);
