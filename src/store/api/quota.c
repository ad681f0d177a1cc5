/* Holds the tree's weights against the quota. */
#include "store/api/quota.h"

#include <errno.h>
#include <inttypes.h>

#include "store/tree/weight.h"

/* Two prefixes of fleet may be the same, or lie in each other. */
static bool is_counted_elsewhere(const StringList *keys, size_t at) {
        for (size_t i = 0; i < keys->length; i++)
                if (path_is_within(slice_from(keys->items[at]), slice_from(keys->items[i])) &&
                    (i < at || !str_equals(keys->items[at], keys->items[i])))
                        return true;
        return false;
}

uint64_t quota_used(const Guard *guard, const Tree *tree) {
        uint64_t used = weight_at(tree, slice_from(TREE_KEYS));

        for (size_t i = 0; i < guard->keys.length; i++)
                if (!is_counted_elsewhere(&guard->keys, i))
                        used -= weight_at(tree, slice_from(guard->keys.items[i]));
        return used;
}

int quota_check(const Guard *guard, const Tree *tree, uint64_t quota, uint64_t growth, Error *error) {
        if (quota == 0 || weight_of(tree->root) + growth <= quota || quota_used(guard, tree) + growth <= quota)
                return 0;
        return error_set(error, -EDQUOT,
                         "ordinary keys take %" PRIu64 " of %" PRIu64 " bytes, and %" PRIu64
                         " more do not fit. Delete keys, or raise --quota-bytes on each member",
                         quota_used(guard, tree), quota, growth);
}

int quota_check_application(const Tree *tree, Slice directory, size_t growth, Error *error) {
        const size_t used = weight_at(tree, directory);

        if (used + growth <= QUOTA_OF_APPLICATION)
                return 0;
        return error_set(error, -EDQUOT,
                         "the application's keys take %zu of %zu bytes, and %zu more do not fit. Delete some of them",
                         used, QUOTA_OF_APPLICATION, growth);
}

int quota_check_history(const Tree *tree, uint64_t quota, size_t value_length, Error *error) {
        const uint64_t most = max_of(quota, QUOTA_DEFAULT);
        uint64_t held = 0;

        if (quota == 0 || value_length <= most / tree->history.capacity)
                return 0;
        for (size_t i = 0; i < tree->history.length; i++)
                held += value_slice(history_at(&tree->history, i)->node.value).length;
        if (held + value_length <= most)
                return 0;
        return error_set(error, -EDQUOT,
                         "the last %zu changes, which are kept for watchers, have values of %" PRIu64
                         " bytes. Write large values less often, or raise --quota-bytes on each member",
                         tree->history.length, held);
}
