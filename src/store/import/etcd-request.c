/* The requests in etcd's log, carried out as its server does (etcdserver/apply_v2.go and membership/store.go say which changes what). */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>

#include "base/protobuf.h"
#include "store/import/etcd-tree.h"

enum { REQUEST_IN_ENVELOPE = 2 }; /* etcd 3 may wrap a v2 request */
enum { NSEC_PER_USEC = 1000 };
enum { MEMBER_ADD, MEMBER_REMOVE, MEMBER_UPDATE, MEMBER_ADD_LEARNER };

typedef struct EtcdRequest {
        Slice method, path, value, prev_value;
        uint64_t prev_index;
        bool dir, recursive, has_prev_exist, prev_exist, refresh;
        int64_t expiration, time; /* nanoseconds */
} EtcdRequest;

static int read_request(Slice message, EtcdRequest *ret) {
        ProtoField field;
        int r;

        *ret = (EtcdRequest){.value = {"", 0}, .prev_value = {"", 0}};
        while ((r = proto_next(&message, &field)) > 0)
                switch (field.number) {
                case 2:
                        ret->method = field.bytes;
                        break;
                case 3:
                        ret->path = field.bytes;
                        break;
                case 4:
                        ret->value = field.bytes;
                        break;
                case 5:
                        ret->dir = field.value;
                        break;
                case 6:
                        ret->prev_value = field.bytes;
                        break;
                case 7:
                        ret->prev_index = field.value;
                        break;
                case 8:
                        ret->has_prev_exist = true;
                        ret->prev_exist = field.value;
                        break;
                case 9:
                        ret->expiration = (int64_t)field.value;
                        break;
                case 12:
                        ret->recursive = field.value;
                        break;
                case 15:
                        ret->time = (int64_t)field.value;
                        break;
                case 17:
                        ret->refresh = field.value;
                        break;
                default:
                        break;
                }
        return r;
}

static bool is_method(Slice text) {
        static const char *const methods[] = {"PUT", "POST", "DELETE", "QGET", "SYNC", "GET"};

        for (size_t i = 0; text.data && i < ARRAY_SIZE(methods); i++)
                if (slice_equals(text, slice_from(methods[i])))
                        return true;
        return false;
}

static CommandKind kind_of_put(const EtcdRequest *request) {
        bool compares = request->prev_index > 0 || request->prev_value.length > 0;

        if (request->has_prev_exist && !request->prev_exist)
                return COMMAND_CREATE;
        if (compares)
                return COMMAND_COMPARE_AND_SWAP;
        return request->has_prev_exist ? COMMAND_UPDATE : COMMAND_SET;
}

static int apply_request(const EtcdRequest *request, Tree *tree) {
        bool put = slice_equals(request->method, slice_from("PUT")),
             post = slice_equals(request->method, slice_from("POST"));
        Command command = {
                .path = request->path,
                .value = request->value,
                .prev_value = request->prev_value,
                .prev_index = request->prev_index,
                .dir = request->dir,
                .refresh = request->refresh,
                .has_expiry = request->expiration != 0,
                .expiry = request->expiration / NSEC_PER_USEC,
        };

        if (slice_equals(request->method, slice_from("SYNC"))) {
                command = (Command){.kind = COMMAND_SYNC, .time = request->time / NSEC_PER_USEC};
        } else if (slice_equals(request->method, slice_from("DELETE"))) {
                bool compares = request->prev_index > 0 || request->prev_value.length > 0;

                command.kind = compares ? COMMAND_COMPARE_AND_DELETE : COMMAND_DELETE;
                command.recursive = request->recursive;
                command.value = (Slice){"", 0};
        } else if (put || post) {
                command.kind = post ? COMMAND_CREATE : kind_of_put(request);
                command.unique = post;
                if (command.kind != COMMAND_COMPARE_AND_SWAP) {
                        command.prev_value = (Slice){"", 0};
                        command.prev_index = 0;
                }
        } else {
                return 0; /* a read */
        }
        if (command.kind != COMMAND_SYNC && path_check(command.path) != PATH_OK)
                return 0; /* nothing of ours could ask for such a key, and etcd refuses it */
        return min_of(tree_apply(tree, &command, NULL, NULL), 0);
}

/* ---- members: keys that etcd writes itself ---- */

static int write_member(Tree *tree, CommandKind kind, const char *path, Slice value) {
        const Command command = {.kind = kind, .path = slice_from(path), .value = value, .dir = false};

        return min_of(tree_apply(tree, &command, NULL, NULL), 0);
}

static int remove_member(Tree *tree, uint64_t id) {
        _cleanup_free_ char *member = str_printf(TREE_SYSTEM "/members/%" PRIx64, id),
                            *removed = str_printf(TREE_SYSTEM "/removed_members/%" PRIx64, id);
        Command command = {.kind = COMMAND_DELETE, .dir = true, .recursive = true};
        int r;

        if (!member || !removed)
                return -ENOMEM;
        command.path = slice_from(member);
        r = tree_apply(tree, &command, NULL, NULL);
        if (r != 0) /* etcd would have refused the change */
                return min_of(r, 0);
        return write_member(tree, COMMAND_CREATE, removed, (Slice){"", 0});
}

static int change_member(Slice message, Tree *tree) {
        uint64_t type = MEMBER_ADD, id = 0;
        _cleanup_free_ char *path = NULL, *attributes = NULL;
        json_t *context = NULL, *urls;
        ProtoField field;
        int r;

        while ((r = proto_next(&message, &field)) > 0) {
                if (field.number == 2)
                        type = field.value;
                else if (field.number == 3)
                        id = field.value;
                else if (field.number == 4 && field.bytes.length > 0 && !context)
                        context = json_loadb(field.bytes.data, field.bytes.length, 0, NULL);
        }
        urls = json_object_get(context, "peerURLs");
        if (r >= 0 && type == MEMBER_REMOVE) {
                r = remove_member(tree, id);
        } else if (r >= 0) {
                json_t *object = json_pack("{s:O}", "peerURLs", urls ?: json_null());

                path = str_printf(TREE_SYSTEM "/members/%" PRIx64 "/raftAttributes", id);
                attributes = object ? json_dumps(object, JSON_COMPACT) : NULL;
                json_decref(object);
                r = path && attributes ? write_member(tree, type == MEMBER_UPDATE ? COMMAND_UPDATE : COMMAND_CREATE,
                                                      path, slice_from(attributes))
                                       : -ENOMEM;
        }
        json_decref(context);
        return r;
}

int etcd_tree_apply(const EtcdEntry *entry, Tree *tree) {
        Slice message = entry->data, inner = {NULL, 0};
        EtcdRequest request;
        ProtoField field;
        int r;

        if (entry->data.length == 0) /* of a new leader */
                return 0;
        if (entry->changes_members)
                return change_member(entry->data, tree);
        r = read_request(entry->data, &request);
        if (r >= 0 && is_method(request.method))
                return apply_request(&request, tree);
        while ((r = proto_next(&message, &field)) > 0)
                if (field.number == REQUEST_IN_ENVELOPE)
                        inner = field.bytes;
        if (r < 0 || !inner.data) /* a request of the v3 API: other data */
                return r;
        r = read_request(inner, &request);
        return r < 0 ? r : apply_request(&request, tree);
}
