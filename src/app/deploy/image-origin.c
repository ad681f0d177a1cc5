/* The engine knows whether a deploy has given a name, and the kept versions know which application has built an image. */
#include "app/deploy/image-origin.h"

#include "app/deploy/images.h"
#include "base/json.h"
#include "base/text.h"

int image_origin_inspect(DockerClient *engine, const char *name, JsonAnswer *ret) {
        return docker_ask_about(engine, "GET", "images", name, "/json?lent=1", NULL, ret);
}

const char *image_origin_digest(const json_t *found, const char *name) {
        const json_t *digests = json_object_get(found, "RepoDigests");

        for (size_t i = json_array_size(digests); i-- > 0;)
                if (slice_equals(app_image_repository(json_item(digests, i)), app_image_repository(name)) &&
                    (!strchr(name, '@') || str_ends_with(json_item(digests, i), strchr(name, '@'))))
                        return json_item(digests, i);
        return NULL;
}

/* `digits` are those of an image's ID, with which its tag ends in every application. */
static bool is_tag_of(const char *tag, const char *digits) {
        const char *dot = strrchr(tag, '.');

        return dot && dot[1] && str_starts_with(digits, dot + 1);
}

static int has_built(const App *app, const char *name, const Head *head, const char *digits, bool *ret) {
        App other = {.fleet = app->fleet, .ui = app->ui, .name = name};

        *ret = false;
        for (size_t i = head->versions.length; !*ret && i-- > 0;) {
                _cleanup_version_ Version *version = NULL;

                if (app_find_version(&other, head->versions.items[i], &version) != 0)
                        return UI_FAILED;
                version_foreach (version, service)
                        *ret |= service->image.is_built && is_tag_of(service->image.tag, digits);
        }
        return 0;
}

/* *ret stays as it is if no kept version has built the image. The application itself counts before the others. */
static int find_builder(const App *app, const char *digits, ImageOrigin *ret) {
        _cleanup_heads_ Heads heads = {0};

        if (app_read_heads(app, &heads) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < heads.names.length; i++) {
                const char *name = heads.names.items[i];
                const bool is_own = str_equals(name, app->name);
                bool is_builder;

                if (*ret->builder.text && !is_own)
                        continue;
                if (has_built(app, name, &heads.items[i], digits, &is_builder) != 0)
                        return UI_FAILED;
                if (!is_builder)
                        continue;
                ret->source = is_own ? IMAGE_FROM_OWN_DEPLOY : IMAGE_FROM_OTHER_DEPLOY;
                TEXT_COPY(ret->builder.text, name);
        }
        return 0;
}

static bool has_own_tag(const App *app, const json_t *found) {
        const json_t *tags = json_object_get(found, "RepoTags");
        _cleanup_free_ char *prefix = str_printf(APPLICATION_TAG_PREFIX "%s.", app->name);

        for (size_t i = 0; prefix && i < json_array_size(tags); i++)
                if (str_starts_with(json_item(tags, i), prefix))
                        return true;
        return false;
}

/* The engine of 0.4.0 does not say whether a name is lent, so the versions alone decide for it. */
int image_origin_of_name(const App *app, const json_t *found, const char *name, ImageOrigin *ret) {
        const json_t *lent = json_object_get(found, APPLICATION_LENT_MEMBER);
        const char *colon = strchr(json_text(found, "Id"), ':');

        *ret = (ImageOrigin){.source = image_origin_digest(found, name) ? IMAGE_FROM_REGISTRY : IMAGE_FROM_PERSON};
        if (ret->source == IMAGE_FROM_REGISTRY || json_is_false(lent) || !colon)
                return 0;
        if (json_is_true(lent))
                ret->source = has_own_tag(app, found) ? IMAGE_FROM_OWN_DEPLOY : IMAGE_FROM_OTHER_DEPLOY;
        return find_builder(app, colon + 1, ret);
}

int image_origin_of_kept(const App *app, const json_t *image, ImageOrigin *ret) {
        const char *tag = json_text(image, "tag"), *dot = strrchr(tag, '.');
        const bool is_pinned = !str_equals(json_text(image, "use"), tag);

        *ret = (ImageOrigin){.source = is_pinned ? IMAGE_FROM_REGISTRY : IMAGE_FROM_PERSON};
        return is_pinned || !dot ? 0 : find_builder(app, dot + 1, ret);
}

#define NEXT_STEP "To use the registry's image instead, deploy with --pull while the registry answers"

void image_origin_warn(const App *app, const ImageOrigin *origin, const char *name) {
        if (origin->source != IMAGE_FROM_OTHER_DEPLOY)
                return;
        if (*origin->builder.text)
                ui_complain(app->ui,
                            "warning: the image %s was built by the application %s, and came from no "
                            "registry. " NEXT_STEP,
                            name, origin->builder.text);
        else
                ui_complain(app->ui,
                            "warning: the image %s came from no registry. A deploy has built it, or has taken it from "
                            "another machine. " NEXT_STEP,
                            name);
}
