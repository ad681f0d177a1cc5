#include "store/import/etcd-tree.h"

#include <errno.h>
#include <jansson.h>

#include "base/json.h"
#include "store/import/etcd-time.h"
#include "store/tree/restore.h"

#define JSON_FLAGS JSON_ALLOW_NUL

/* ---- nodes ---- */

static int load_node(const json_t *object, Slice path, Tree *tree) {
        _cleanup_(node_freep) Node *node = NULL;
        WallUsec expiry;
        int r;

        if (!json_is_object(object) || path_check(path) != PATH_OK || path_name(path).length > NODE_NAME_MAX)
                return -EBADMSG;
        node = node_new(path_name(path), json_is_object(json_object_get(object, "Children")));
        if (!node)
                return -ENOMEM;
        node->created = (uint64_t)json_int(object, "CreatedIndex");
        node->modified = max_of((uint64_t)json_int(object, "ModifiedIndex"), node->created);
        r = etcd_time_parse(json_text(object, "ExpireTime"), &expiry);
        if (r > 0)
                r = node_set_expiry(node, expiry);
        if (r >= 0 && !node->dir)
                r = value_new(json_as_slice(json_object_get(object, "Value")), &node->value);
        if (r >= 0)
                r = tree_restore_node(tree, path, node);
        if (r >= 0)
                (void)take_ptr(node);
        return r;
}

/* What is below a directory, whose path `path` has. As deep as etcd's tree, which JSON bounds. */
static int load_children(json_t *object, Buffer *path, Tree *tree) {
        size_t length = buffer_length(path);
        const char *name;
        json_t *child;
        int r = 0;

        json_object_foreach (json_object_get(object, "Children"), name, child) {
                (void)buffer_append_byte(path, '/');
                r = buffer_append_string(path, name);
                if (r >= 0)
                        r = load_node(child, buffer_slice(path), tree);
                if (r >= 0)
                        r = load_children(child, path, tree);
                if (r < 0)
                        return r;
                buffer_truncate(path, length);
        }
        return r;
}

/* ---- the history ---- */

static int load_side(const json_t *object, EventNode *side) {
        const json_t *value = json_object_get(object, "value");
        const char *expiration = json_string_value(json_object_get(object, "expiration"));
        int r = 0;

        side->created = (uint64_t)json_int(object, "createdIndex");
        side->modified = (uint64_t)json_int(object, "modifiedIndex");
        side->dir = json_flag(object, "dir");
        side->has_value = json_is_string(value);
        if (expiration)
                r = etcd_time_parse(expiration, &side->expiry);
        side->has_expiry = r > 0;
        return r < 0 ? r : side->has_value ? value_new(json_as_slice(value), &side->value) : 0;
}

static int load_event(const json_t *object, History *history) {
        _cleanup_event_ Event *event = NULL;
        const json_t *node = json_object_get(object, "node"), *previous = json_object_get(object, "prevNode");
        const char *action = json_text(object, "action");
        Slice path = json_as_slice(json_object_get(node, "key"));
        EventAction kind = EVENT_SET;
        int r;

        while (event_action_name(kind) && !str_equals(event_action_name(kind), action))
                kind++;
        if (!event_action_name(kind) || path_check(path) != PATH_OK)
                return -EBADMSG;
        event = event_new(kind, path);
        if (!event)
                return -ENOMEM;
        event->refresh = json_flag(object, "refresh");
        event->has_previous = json_is_object(previous);
        r = load_side(node, &event->node);
        if (r >= 0 && event->has_previous)
                r = load_side(previous, &event->previous);
        if (r < 0)
                return r;
        /* what TTLs are counted from */
        event->time = event->node.has_expiry
                              ? event->node.expiry - (WallUsec)((uint64_t)json_int(node, "ttl") * USEC_PER_SEC)
                              : 0;
        if (event_index(event) == 0 || (history->length > 0 && event_index(event) != history_newest(history) + 1))
                history_clear(history); /* a gap: what lies before it helps nobody */
        if (event_index(event) > 0)
                history_add(history, event);
        return 0;
}

/* A ring: "Size" events from "Front" on. */
static int load_history(json_t *queue, Tree *tree) {
        json_t *events = json_object_get(queue, "Events");
        size_t size = (size_t)json_int(queue, "Size"), front = (size_t)json_int(queue, "Front"),
               room = json_array_size(events);
        int r = 0;

        if (size > room || (room > 0 && front >= room))
                return -EBADMSG;
        for (size_t i = 0; r >= 0 && i < size; i++)
                r = load_event(json_array_get(events, (front + i) % room), &tree->history);
        if (r >= 0 && history_newest(&tree->history) != tree->index)
                history_clear(&tree->history);
        return r;
}

static void load_stats(const json_t *stats, TreeStats *s) {
        const struct {
                OperationCount *count;
                const char *success, *fail;
        } counts[] = {
                {&s->gets, "getsSuccess", "getsFail"},
                {&s->sets, "setsSuccess", "setsFail"},
                {&s->deletes, "deleteSuccess", "deleteFail"},
                {&s->updates, "updateSuccess", "updateFail"},
                {&s->creates, "createSuccess", "createFail"},
                {&s->compare_and_swaps, "compareAndSwapSuccess", "compareAndSwapFail"},
                {&s->compare_and_deletes, "compareAndDeleteSuccess", "compareAndDeleteFail"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(counts); i++)
                *counts[i].count = (OperationCount){.success = (uint64_t)json_int(stats, counts[i].success),
                                                    .fail = (uint64_t)json_int(stats, counts[i].fail)};
        s->expired = (uint64_t)json_int(stats, "expireCount");
}

int etcd_tree_load(Slice json, Tree *tree, Error *error) {
        _cleanup_buffer_ Buffer path = BUFFER_INIT;
        json_error_t problem;
        json_t *root = json_loadb(json.data, json.length, JSON_FLAGS, &problem), *top, *hub;
        const Node *keys;
        int r;

        if (!root)
                return error_set(error, -EBADMSG, "the snapshot's text is damaged at byte %d: %s", problem.position,
                                 problem.text);
        top = json_object_get(root, "Root");
        hub = json_object_get(json_object_get(root, "WatcherHub"), "EventHistory");
        tree_restore_begin(tree);
        tree->index = (uint64_t)json_int(root, "CurrentIndex");
        load_stats(json_object_get(root, "Stats"), &tree->stats);
        r = json_is_object(top) ? load_children(top, &path, tree) : -EBADMSG;
        if (r >= 0)
                r = load_history(json_object_get(hub, "Queue"), tree);
        if (r >= 0 && (tree_find(tree, slice_from(TREE_KEYS), &keys, NULL) != 0 ||
                       tree_find(tree, slice_from(TREE_SYSTEM), &keys, NULL) != 0))
                r = -EBADMSG;
        json_decref(root);
        return r == -EBADMSG ? error_set(error, r, "the snapshot is not one of etcd's v2 store, or is damaged") : r;
}
