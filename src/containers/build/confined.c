/* Decides which settings, images and cached steps a build of a deploy key gets. */
#include "containers/build/confined.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/text.h"
#include "containers/build/work.h"
#include "containers/engine/build-blocklist.h"
#include "containers/image/image-access.h"

/* ---- how commands run ---- */

static bool is_among(const char *words, const char *word) {
        return slice_find_word(slice_from(words), ' ', slice_from(word)) >= 0;
}

int confined_prepare(Build *build, Error *error) {
        const char *network = json_text(build->host_config, "NetworkMode"), *key;
        json_t *value;
        void *next;

        if (*network && !is_among("default bridge none", network))
                return error_set(error, -EPERM, "a build of a deploy key cannot use the network %.64s", network);
        json_object_foreach_safe(build->host_config, next, key, value) {
                if (is_among("ExtraHosts NetworkMode ShmSize", key))
                        continue;
                if (string_list_take(&build->warnings, str_printf("%s has no effect with a deploy key", key)) < 0)
                        return -ENOMEM;
                (void)json_object_del(build->host_config, key);
        }
        /* Packet sockets would bypass the blocklist. */
        if (json_object_set_new(build->host_config, "CapDrop", json_pack("[s]", "NET_RAW")) < 0)
                return -ENOMEM;
        return build_blocklist_make(build->engine, &build->blocklist, error);
}

/* ---- images ---- */

/* The last alias counts, as the last tag of a name would. */
static const char *resolve_alias(const StringList *aliases, const char *name) {
        Reference wanted, alias;

        if (reference_parse(name, &wanted, NULL) < 0 || wanted.digest[0])
                return name;
        for (size_t i = aliases->length; i >= 2; i -= 2)
                if (reference_parse(aliases->items[i - 2], &alias, NULL) >= 0 && str_equals(alias.tag, wanted.tag) &&
                    str_equals(alias.host, wanted.host) && str_equals(alias.path, wanted.path))
                        return aliases->items[i - 1];
        return name;
}

/* The store finds NAME@DIGEST among the images of all repositories. */
static bool leads_elsewhere(const Build *build, const char *name) {
        Reference reference;
        Image *image;

        if (reference_parse(name, &reference, NULL) < 0 || !reference.digest[0] ||
            image_store_find(build->engine->images, name, &image, NULL) < 0)
                return false;
        for (size_t i = 0; i < image->names.length; i++)
                if (image_access_is_in(image->names.items[i], &reference))
                        return false;
        for (size_t i = 0; i < image->digests.length; i++)
                if (image_access_is_in(image->digests.items[i], &reference))
                        return false;
        return true;
}

int confined_get_image(Build *build, const PlanImage *wanted, BuildDone done, Image **ret, Error *error) {
        const char *name = resolve_alias(&build->aliases, wanted->name);
        const ImageAccess access = image_access_judge(build->application, &build->allowed, name);
        int r;

        if (access == IMAGE_ACCESS_NONE) {
                r = error_set(error, -EPERM, "%.200s is an ID, a tag of another application, or not a valid name",
                              name);
                return confined_refuse_image(build, name, r, error);
        }
        if (access == IMAGE_ACCESS_PUBLIC || leads_elsewhere(build, name))
                return build_find_own_base(build, name, wanted->platform, ret)
                               ? 1
                               : build_pull_anonymously(build, name, wanted->platform, done, error);
        /* --pull has no meaning for these, since no registry has them. */
        if (access == IMAGE_ACCESS_OWN && image_store_find(build->engine->images, name, ret, NULL) >= 0)
                return 1;
        r = build_find_image(build, name, wanted->platform, ret, error);
        if (r != 0)
                return r;
        return build_pull(build, name, wanted->platform, done, error);
}

int confined_refuse_image(const Build *build, const char *name, int r, Error *error) {
        char repository[REFERENCE_TEXT_MAX];
        const Error reason = *error;

        image_access_repository(name, repository);
        return error_set(error, r, "%.500s. " APPLICATION_IMAGE_ADVICE, reason.text, build->application, repository);
}

/* ---- the cache ---- */

int confined_own_key(const Build *build, char key[static DIGEST_TEXT_MAX]) {
        _cleanup_free_ char *text = str_printf("confined %s\n%s", build->application, key);

        return text ? digest_of(slice_from(text), key) : -ENOMEM;
}

/* With the steps of a deploy with full access, the same sources give the same image. */
const CachedLayer *confined_find_layer(const Build *build, const char *key) {
        const LayerCache *cache = image_store_cache(build->engine->images);
        const CachedLayer *ordinary = layer_cache_find(cache, key), *own;
        char own_key[DIGEST_TEXT_MAX];

        TEXT_COPY(own_key, key);
        if (confined_own_key(build, own_key) < 0)
                return NULL;
        own = layer_cache_find(cache, own_key);
        if (!ordinary || !str_equals(ordinary->application, build->application))
                return own;
        return own && own->created > ordinary->created ? own : ordinary;
}
