#include "store/import/etcd-answer.h"

#include <errno.h>
#include <jansson.h>

#include "base/json.h"
#include "store/import/etcd-time.h"
#include "store/tree/restore.h"

int etcd_answer_begin(Tree *tree, uint64_t index) {
        tree->index = max_of(index, (uint64_t)1);
        return 0;
}

static bool is_there(const Tree *tree, Slice path) {
        const Node *node;

        return tree_find(tree, path, &node, NULL) == 0;
}

static int make_node(const json_t *object, Slice path, Tree *tree) {
        const json_t *value = json_object_get(object, "value");
        const char *expiration = json_string_value(json_object_get(object, "expiration"));
        _cleanup_(node_freep) Node *node = NULL;
        WallUsec at;
        int r = 0;

        node = node_new(path_name(path), json_flag(object, "dir"));
        if (!node)
                return -ENOMEM;
        node->created = (uint64_t)json_int(object, "createdIndex");
        node->modified = max_of((uint64_t)json_int(object, "modifiedIndex"), node->created);
        tree->index = max_of(tree->index, node->modified); /* it was written while the answers came */
        if (expiration)
                r = etcd_time_parse(expiration, &at);
        if (r > 0)
                r = node_set_expiry(node, at);
        if (r >= 0 && !node->dir)
                r = value_new(json_is_string(value) ? (Slice){json_string_value(value), json_string_length(value)}
                                                    : (Slice){"", 0},
                              &node->value);
        if (r >= 0)
                r = tree_restore_node(tree, path, node);
        if (r >= 0)
                (void)take_ptr(node);
        return r;
}

static int load(const json_t *object, Tree *tree) {
        const json_t *key = json_object_get(object, "key"), *child;
        _cleanup_free_ char *path = str_printf(TREE_KEYS "%s", json_as_text(key));
        size_t i;
        int r = 0;

        if (!path)
                return -ENOMEM;
        if (path_check(slice_from(path)) != PATH_OK)
                return -EBADMSG;
        if (!is_there(tree, slice_from(path)))
                r = make_node(object, slice_from(path), tree);
        json_array_foreach (json_object_get(object, "nodes"), i, child)
                if (r >= 0)
                        r = load(child, tree);
        return r;
}

/* Directories above a key that was asked for by itself. */
static int make_above(Slice path, Tree *tree) {
        Slice parent = path_parent(path);
        json_t *directory;
        int r;

        if (is_there(tree, parent))
                return 0;
        r = make_above(parent, tree);
        if (r < 0)
                return r;
        directory = json_pack("{s:b}", "dir", 1);
        r = directory ? make_node(directory, parent, tree) : -ENOMEM;
        json_decref(directory);
        return r;
}

int etcd_answer_load(Slice json, Tree *tree, Error *error) {
        json_t *root = json_loadb(json.data, json.length, JSON_ALLOW_NUL, NULL), *node = json_object_get(root, "node");
        _cleanup_free_ char *path = str_printf(TREE_KEYS "%s", json_text(node, "key"));
        int r = path ? 0 : -ENOMEM;

        if (r >= 0 && (!json_is_object(node) || path_check(slice_from(path)) != PATH_OK))
                r = -EBADMSG;
        if (r >= 0)
                r = make_above(slice_from(path), tree);
        if (r >= 0)
                r = load(node, tree);
        json_decref(root);
        return r == -EBADMSG ? error_set(error, r, "the server's answer is not one of etcd's v2 API") : r;
}

int etcd_answer_end(Tree *tree) {
        const Command command = {.kind = COMMAND_SET, .path = slice_from(TREE_SYSTEM "/imported"), .value = {"", 0}};

        return min_of(tree_apply(tree, &command, NULL, NULL), 0);
}
