#pragma once
/* What clients of /v2/keys get: the JSON of events, nodes and errors, byte for byte as etcd writes it. Pure. */
#include "base/buffer.h"
#include "store/tree/tree.h"

typedef struct KeysErrorText {
        int code;
        unsigned status; /* HTTP */
        const char *message;
} KeysErrorText;

/* Of a code that is not known: that of 300. Never NULL. */
const KeysErrorText *keys_error_text(int code);

/* Takes the prefix TREE_KEYS off an internal path, and off an error's cause. */
Slice keys_trim_path(Slice path);

/* Also takes KeysRequest.scope off a path. Nothing is left of a directory above that. */
Slice keys_trim_scope(Slice path, size_t scope);

/* {"errorCode":…} and a line end, appended. `cause` is shown as it is. -ENOMEM; all three write to the end of a
 * buffer that may hold something. */
int keys_write_error(Buffer *buffer, int code, Slice cause, uint64_t index, const char *refusal);

/* An event. With `bare` the answer that noValueOnSuccess asks for, if the event is of a kind that knows it. */
int keys_write_event(Buffer *buffer, const Event *event, size_t scope, bool bare);

/* The answer to a get of a file. `now` is what TTLs in seconds are counted from. */
int keys_write_file(Buffer *buffer, Slice path, size_t scope, const Node *node, WallUsec now);

/* The answer to a get of a directory with its children, or with all below it, in the order of their names, whether the client asked for
 * that or not, without the directories `omit` (as in KeysRequest). It is written piece by piece, and as a whole says what was there when the
 * first one was written. */
typedef struct KeysListing KeysListing;

/* Nodes that one piece has at most: a millisecond's work. */
#define KEYS_LISTING_NODES ((size_t)2000)

KeysListing *keys_listing_new(Tree *tree, const Node *directory, size_t scope, bool recursive, const StringList *omit, WallUsec now); /* NULL without memory */
KeysListing *keys_listing_free(KeysListing *listing); /* NULL is allowed; returns NULL */
CLEANUP_DEFINE(KeysListing, keys_listing_free)

/* Appends until about `bytes` are there. 1: more is to come, and the tree may change meanwhile; 0: that is all; -ENOMEM; -ESTALE: too much has
 * changed to go on. */
int keys_listing_write(KeysListing *listing, Buffer *buffer, size_t bytes);

/* An RFC 3339 time in UTC with as many digits of a second's fraction as it takes. */
void keys_format_time(WallUsec time, char text[static 40]);
