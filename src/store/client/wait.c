/* A client only lends its reply to a callback, so the waiting caller gets a copy. */
#include "store/client/wait.h"

#include <assert.h>
#include <errno.h>

typedef struct Await {
        bool done;
        StoreReply reply;
} Await;

static bool copy_text(const char *from, char **to) {
        *to = from ? strdup(from) : NULL;
        return !from || *to;
}

/* `to` is zeroed, and can be freed after a failure, too. The recursion ends at STORE_NODE_DEPTH_MAX. */
static bool fill_node(const StoreNode *from, StoreNode *to) {
        *to = (StoreNode){.dir = from->dir, .created = from->created, .modified = from->modified, .ttl = from->ttl};
        if (!copy_text(from->key, &to->key) || !copy_text(from->value, &to->value) ||
            !copy_text(from->expiration, &to->expiration))
                return false;
        if (from->node_count == 0)
                return true;
        to->nodes = calloc(from->node_count, sizeof(*to->nodes));
        if (!to->nodes)
                return false;
        to->node_count = from->node_count;
        for (size_t i = 0; i < from->node_count; i++)
                if (!fill_node(&from->nodes[i], &to->nodes[i]))
                        return false;
        return true;
}

static bool copy_node(const StoreNode *from, StoreNode **to) {
        *to = from ? calloc(1, sizeof(**to)) : NULL;
        return !from || (*to && fill_node(from, *to));
}

static void on_replied(void *userdata, const StoreReply *reply) {
        Await *await = userdata;
        StoreReply *copy = &await->reply;

        assert(!await->done);
        await->done = true;
        *copy = (StoreReply){.r = reply->r,
                             .code = reply->code,
                             .reason = reply->reason,
                             .error = reply->error,
                             .index = reply->index,
                             .status = reply->status};
        if (copy_text(reply->message, &copy->message) && copy_text(reply->cause, &copy->cause) &&
            copy_text(reply->action, &copy->action) && copy_node(reply->node, &copy->node) &&
            copy_node(reply->prev_node, &copy->prev_node))
                return;
        store_reply_deinit(copy);
        copy->r = error_set_errno(&copy->error, -ENOMEM, "cannot read the store's answer");
}

int storeclient_wait(uv_loop_t *loop, StoreClient *client, const StoreRequest *request, StoreReply *ret) {
        Await await = {0};
        int r;

        r = storeclient_send(client, request, on_replied, &await, NULL);
        if (r < 0) {
                *ret = (StoreReply){.r = r};
                return error_set_errno(&ret->error, r, "cannot ask the store for %s", request->key);
        }
        while (!await.done)
                (void)uv_run(loop, UV_RUN_ONCE);
        *ret = await.reply;
        return ret->r;
}
