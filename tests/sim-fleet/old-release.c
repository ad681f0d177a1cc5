/* A daemon of a release that knows neither volumes nor pulses is today's, with the words that it would not know spoiled. */
#include "store/client/node-walk.h"
#include "volumes.h"

/* Each pair has one length. */
static const char *const in_keys[][2] = {{"/volume", "/_olume"}, {"/census", "/_ensus"}, {"/pulse", "/_ulse"}};
static const char *const in_values[][2] = {{"Volume=", "_olume="},
                                           {"AssertPathExists=", "_ssertPathExists="},
                                           {"\"Applications", "\"_pplications"},
                                           {"\"Failover", "\"_ailover"}};

static void replace_all(char *text, const char *from, const char *to) {
        while (text && (text = strstr(text, from)))
                for (const char *at = to; *at; at++)
                        *text++ = *at;
}

static void disguise(StoreNode *node) {
        for (size_t i = 0; i < ARRAY_SIZE(in_keys); i++)
                replace_all(node->key, in_keys[i][0], in_keys[i][1]);
        for (size_t i = 0; i < ARRAY_SIZE(in_values); i++)
                replace_all(node->value, in_values[i][0], in_values[i][1]);
        if (node->key && str_ends_with(node->key, "/rewound"))
                free(take_ptr(node->value));
}

void old_release_disguise(StoreReply *reply) {
        const StoreNode *node;
        StoreNodeWalk walk;

        if (!reply->node)
                return;
        disguise(reply->node);
        store_node_walk_begin(&walk, reply->node);
        while ((node = store_node_walk_next(&walk)))
                disguise((StoreNode *)node);
}

void old_release_reveal(char *text) {
        for (size_t i = 0; i < ARRAY_SIZE(in_values); i++)
                replace_all(text, in_values[i][1], in_values[i][0]);
}
