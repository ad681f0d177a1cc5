#include "store/api/keys-response.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/json-write.h"
#include "base/time-text.h"
#include "store/tree/view.h"

#define USEC ((WallUsec)USEC_PER_SEC)

enum { SIDE_ROOM = 192 }; /* of one side of an event: names of the fields, numbers, times */

static const KeysErrorText errors[] = {
        {100, 404, "Key not found"},
        {101, 412, "Compare failed"},
        {102, 403, "Not a file"},
        {104, 400, "Not a directory"},
        {105, 412, "Key already exists"},
        {107, 400, "Root is read only"},
        {108, 403, "Directory not empty"},
        {110, 401, "The request requires user authentication"},
        {111, 403, "The store's quota is exceeded"},
        {201, 400, "PrevValue is Required in POST form"},
        {202, 400, "The given TTL in POST form is not a number"},
        {203, 400, "The given index in POST form is not a number"},
        {209, 400, "Invalid field"},
        {210, 400, "Invalid POST form"},
        {211, 400, "Value provided on refresh"},
        {212, 400, "A TTL must be provided on refresh"},
        {300, 500, "Raft Internal Error"},
        {301, 500, "During Leader Election"},
        {400, 400, "watcher is cleared due to etcd recovery"},
        {401, 400, "The event in requested index is outdated and cleared"},
};

const KeysErrorText *keys_error_text(int code) {
        const KeysErrorText *internal = NULL;

        for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
                if (errors[i].code == code)
                        return &errors[i];
                if (errors[i].code == 300)
                        internal = &errors[i];
        }
        return internal;
}

Slice keys_trim_path(Slice path) {
        size_t length = sizeof(TREE_KEYS) - 1;

        if (path.length < length || memcmp(path.data, TREE_KEYS, length) != 0)
                return path;
        return (Slice){path.data + length, path.length - length};
}

Slice keys_trim_scope(Slice path, size_t scope) {
        const Slice key = keys_trim_path(path);
        const size_t hidden = key.length < path.length ? min_of(scope, key.length) : 0;

        return hidden > 0 ? (Slice){key.data + hidden, key.length - hidden} : key;
}

int keys_write_error(Buffer *buffer, int code, Slice cause, uint64_t index, const char *refusal) {
        JsonWriter json = json_writer(buffer);

        json_begin_object(&json);
        json_field_u64(&json, "errorCode", (uint64_t)code);
        json_field_string(&json, "message", keys_error_text(code)->message);
        if (cause.length > 0)
                json_field_slice(&json, "cause", cause);
        json_field_u64(&json, "index", index);
        if (refusal)
                json_field_string(&json, "refusal", refusal);
        json_end_object(&json);
        (void)buffer_append_byte(buffer, '\n');
        return buffer_failed(buffer);
}

void keys_format_time(WallUsec time, char text[static 40]) {
        WallUsec second = time / USEC, fraction = time % USEC;
        int used;

        if (fraction < 0) {
                fraction += USEC;
                second--;
        }
        used = snprintf(text, 40, "%.30s", time_text_utc(second, "%Y-%m-%dT%H:%M:%S").text);
        if (fraction > 0) {
                used += snprintf(text + used, 40 - (size_t)used, ".%06u", (unsigned)fraction);
                while (text[used - 1] == '0')
                        used--;
        }
        text[used++] = 'Z';
        text[used] = '\0';
}

/* Whole seconds left, rounded up; towards zero when the time has passed, as Go divides. */
static int64_t seconds_left(WallUsec expiry, WallUsec now) {
        WallUsec left = expiry - now;

        return left / USEC + (left % USEC > 0);
}

static void write_expiry(JsonWriter *json, WallUsec expiry, WallUsec now) {
        int64_t left = seconds_left(expiry, now);
        char text[40];

        keys_format_time(expiry, text);
        json_field_string(json, "expiration", text);
        if (left != 0)
                json_field_i64(json, "ttl", left);
}

static void write_indices(JsonWriter *json, uint64_t modified, uint64_t created) {
        /* the root was never written: it has neither */
        if (modified > 0)
                json_field_u64(json, "modifiedIndex", modified);
        if (created > 0)
                json_field_u64(json, "createdIndex", created);
}

static void write_side(JsonWriter *json, const EventNode *node, Slice key, WallUsec now) {
        json_begin_object(json);
        if (key.length > 0)
                json_field_slice(json, "key", key);
        if (node->has_value)
                json_field_slice(json, "value", value_slice(node->value));
        if (node->dir)
                json_field_bool(json, "dir", true);
        if (node->has_expiry)
                write_expiry(json, node->expiry, now);
        write_indices(json, node->modified, node->created);
        json_end_object(json);
}

static bool action_knows_bare(EventAction action) {
        return action == EVENT_SET || action == EVENT_CREATE || action == EVENT_UPDATE ||
               action == EVENT_COMPARE_AND_SWAP;
}

/* Room for `values` bytes and what stands around them, so that the usual answer does not grow by and by. */
static void reserve_sides(Buffer *buffer, size_t sides, size_t key, size_t values) {
        (void)buffer_reserve(buffer, sides * (key + SIDE_ROOM) + values);
}

int keys_write_event(Buffer *buffer, const Event *event, size_t scope, bool bare) {
        Slice key = keys_trim_scope(event_path(event), scope);
        JsonWriter json = json_writer(buffer);

        reserve_sides(buffer, 2, key.length, value_slice(event->node.value).length + value_slice(event->previous.value).length);
        json_begin_object(&json);
        json_field_string(&json, "action", event_action_name(event->action));
        if (!bare || !action_knows_bare(event->action)) {
                json_key(&json, "node");
                write_side(&json, &event->node, key, event->time);
                if (event->has_previous) {
                        json_key(&json, "prevNode");
                        write_side(&json, &event->previous, key, event->time);
                }
        }
        json_end_object(&json);
        (void)buffer_append_byte(buffer, '\n');
        return buffer_failed(buffer);
}

/* ---- reading ---- */

/* All of a node but the end of its object, which for a directory comes behind what is in it. */
static void write_node(JsonWriter *json, const ViewNode *node, size_t scope, WallUsec now) {
        Slice key = keys_trim_scope(node->path, scope);

        json_begin_object(json);
        if (key.length > 0)
                json_field_slice(json, "key", key);
        if (node->dir)
                json_field_bool(json, "dir", true);
        else
                json_field_slice(json, "value", node->value);
        if (node->has_expiry)
                write_expiry(json, node->expiry, now);
}

static void end_node(JsonWriter *json, const ViewNode *node) {
        write_indices(json, node->modified, node->created);
        json_end_object(json);
}

static void begin_get(JsonWriter *json) {
        json_begin_object(json);
        json_field_string(json, "action", "get");
        json_key(json, "node");
}

static void end_get(JsonWriter *json) {
        json_end_object(json);
        (void)buffer_append_byte(json->buffer, '\n');
}

int keys_write_file(Buffer *buffer, Slice path, size_t scope, const Node *node, WallUsec now) {
        JsonWriter json = json_writer(buffer);
        ViewNode file = {
                .path = path,
                .value = value_slice(node->value),
                .has_expiry = node->expiry,
                .expiry = node->expiry ? node->expiry->at : 0,
                .created = node->created,
                .modified = node->modified,
        };

        assert(!node->dir);
        reserve_sides(buffer, 1, path.length, file.value.length);
        begin_get(&json);
        write_node(&json, &file, scope, now);
        end_node(&json, &file);
        end_get(&json);
        return buffer_failed(buffer);
}

struct KeysListing {
        TreeView *view;
        JsonWriter json;
        WallUsec now;
        size_t scope;
        bool begun;
        bool entered; /* a directory, and nothing of what is in it was written yet */
};

KeysListing *keys_listing_new(Tree *tree, const Node *directory, size_t scope, bool recursive, const StringList *omit, WallUsec now) {
        KeysListing *listing = calloc(1, sizeof(*listing));

        if (!listing)
                return NULL;
        *listing = (KeysListing){.view = view_new(tree, directory, recursive, omit), .now = now, .scope = scope};
        return listing->view ? listing : keys_listing_free(listing);
}

KeysListing *keys_listing_free(KeysListing *listing) {
        if (listing)
                (void)view_free(listing->view);
        free(listing);
        return NULL;
}

static void listing_write(KeysListing *listing, ViewStep step, const ViewNode *node) {
        JsonWriter *json = &listing->json;

        if (step == VIEW_LEAVE) {
                if (!listing->entered)
                        json_end_array(json);
        } else {
                if (listing->entered) {
                        json_field_array(json, "nodes");
                }
                write_node(json, node, listing->scope, listing->now);
        }
        listing->entered = step == VIEW_ENTER;
        if (step != VIEW_ENTER)
                end_node(json, node);
}

int keys_listing_write(KeysListing *listing, Buffer *buffer, size_t bytes) {
        size_t nodes = 0;
        ViewNode node;
        ViewStep step;

        listing->json.buffer = buffer;
        if (!listing->begun)
                begin_get(&listing->json);
        listing->begun = true;
        while (buffer_length(buffer) < bytes && nodes++ < KEYS_LISTING_NODES) {
                step = view_next(listing->view, &node);
                if (step == VIEW_LOST)
                        return -ESTALE;
                if (step == VIEW_END) {
                        end_get(&listing->json);
                        return buffer_failed(buffer);
                }
                listing_write(listing, step, &node);
        }
        view_pause(listing->view);
        return buffer_failed(buffer) < 0 ? buffer_failed(buffer) : 1;
}
