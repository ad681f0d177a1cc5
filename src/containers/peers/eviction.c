/* An image's files go only with its last name, so it is chosen only if it can lose all of them. */
#include "containers/peers/eviction.h"

#include <assert.h>

/* A command that has the lock may be about to roll back. */
static bool is_settled(const KeptImages *kept, const char *tag) {
        _cleanup_free_ char *app = slice_dup(kept_images_application(tag));

        return app && !string_list_contains(&kept->locked, app) && !string_list_contains(&kept->unreadable, app);
}

static Fallback fallback_of(const ImageStore *store, const KeptImages *kept, const Holders *holders, const char *tag) {
        Fallback worst = FALLBACK_MACHINE;
        Image *image;

        if (image_store_find(store, tag, &image, NULL) < 0 || image->users > 0 || image_has_children(store, image))
                return FALLBACK_NONE;
        for (size_t i = 0; i < image->names.length; i++) {
                const char *name = image->names.items[i];
                const KeptImage *named = map_get(&kept->by_tag, slice_from(name));

                if (string_list_contains(&image->lent, name))
                        continue;
                if (!named || !is_settled(kept, name))
                        return FALLBACK_NONE;
                worst = min_of(worst, holders_fallback(holders, named));
        }
        return worst;
}

const char *eviction_choose(const ImageStore *store, const KeptImages *kept, const Holders *holders, Fallback least) {
        const KeptImage *chosen = NULL;
        Fallback best = least;

        assert(least > FALLBACK_NONE);
        map_foreach (&kept->by_tag, entry) {
                const KeptImage *image = entry->value;
                const Fallback fallback = fallback_of(store, kept, holders, image->tag);

                if (fallback < best || (fallback == best && chosen && image->age <= chosen->age))
                        continue;
                chosen = image;
                best = fallback;
        }
        return chosen ? chosen->tag : NULL;
}
