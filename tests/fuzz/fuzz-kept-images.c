/* The input has three lines: the head of "shop", its version 1, and another engine's record of its images. */
#include <assert.h>

#include "containers/peers/holders.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static char *next_line(Slice *rest) {
        Slice line = {"", 0};

        (void)slice_split(rest, '\n', &line);
        return slice_dup(line);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        Slice rest = {(const char *)bytes, length};
        _cleanup_free_ char *first = next_line(&rest);
        _cleanup_free_ char *second = next_line(&rest);
        _cleanup_free_ char *third = next_line(&rest);
        StoreNode head = {.key = (char[]){"/shop"}, .value = first},
                  version = {.key = (char[]){"/shop@1"}, .value = second};
        StoreNode folders[] = {{.key = (char[]){"/heads"}, .nodes = &head, .node_count = 1},
                               {.key = (char[]){"/versions"}, .nodes = &version, .node_count = 1}};
        json_auto_t *others = json_pack("{s:o?}", "other", json_loads(third ? third : "", 0, NULL));
        const Holders holders = {others, "self", "amd64"};
        _cleanup_kept_images_ KeptImages kept = {0};

        if (kept_images_read(&(StoreNode){.nodes = folders, .node_count = 2}, &kept) < 0)
                return 0;
        assert(kept.removed.length == 0 || kept.by_tag.length + kept.unreadable.length == 0);
        map_foreach (&kept.by_tag, entry) {
                assert(holders_is_own_turn(&holders, entry->value)); /* one other machine is never enough */
                assert(!kept_image_is_in_use(entry->value) ||
                       holders_fallback(&holders, entry->value) == FALLBACK_NONE);
        }
        return 0;
}
