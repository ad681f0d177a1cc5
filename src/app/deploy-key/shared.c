/* Checks what belongs to no single service: the networks that others are in, and the images of a stored version. */
#include "app/deploy-key/internal.h"
#include "base/deploy-keys.h"
#include "base/json.h"

static bool concerns_others(const KeyCheck *check, const char *network) {
        return !is_named_after(check->app->name, network, '_') || string_list_contains(check->shared, network);
}

static const char *find_member(const Version *version, const char *network) {
        version_foreach (version, service)
                if (service_membership(service, network) || string_list_contains(&service->bridges, network))
                        return service->name;
        return NULL;
}

static void refuse_network(const KeyCheck *check, const char *network) {
        const Refusal refusal = {GRAVITY_REACH, find_member(check->wanted.version, network), "networks",
                                 .entry = network};

        key_refuse(check, refusal, "change the settings of the shared network %s", network);
}

/* An application that has a network as external takes its settings from the one that defines it, or else the defaults. */
static void check_networks(const KeyCheck *check) {
        json_t *granted = check->granted.version ? check->granted.version->networks : NULL;
        json_t *wanted = check->wanted.version->networks;
        const json_t *body;
        const char *name;

        json_object_foreach (wanted, name, body)
                if (concerns_others(check, name) &&
                    (!json_object_get(granted, name) || bridge_changes(granted, wanted, name)))
                        refuse_network(check, name);
        json_object_foreach (granted, name, body)
                if (concerns_others(check, name) && !json_object_get(wanted, name) && json_flag(body, "Internal"))
                        refuse_network(check, name);
}

static bool has_image(const Version *version, const ServiceImage *image) {
        version_foreach (version, service)
                if (str_equals(service->image.use, image->use))
                        return true;
        return false;
}

/* A key's public image has only the application's own tag. Any other may be one that an administrator has since taken away. */
static bool may_return_to(const KeyCheck *check, const ServiceImage *image) {
        if (image->is_built || has_image(check->granted.version, image) || has_image(check->app->current, image) ||
            (str_starts_with(check->wanted.version->by, DEPLOY_KEY_BY) && !service_image_is_pinned(image)))
                return true;
        for (size_t i = 0; i < check->images->length; i++)
                if (slice_equals(app_image_repository(check->images->items[i]), app_image_repository(image->name)))
                        return true;
        return false;
}

/* The engine judges the images of a draft while it gets them. */
static void check_images(const KeyCheck *check) {
        version_foreach (check->project ? NULL : check->wanted.version, service) {
                const Slice repository = app_image_repository(service->image.name);
                _cleanup_free_ char *option = NULL;

                if (may_return_to(check, &service->image))
                        continue;
                option = str_printf("image %.*s", (int)repository.length, repository.data);
                check->refusals->lacks_memory |= !option;
                key_refuse(check, (Refusal){GRAVITY_REACH, .option = option},
                           "give %s the image %s, whose repository the last deploy with full access has not used",
                           service->name, service->image.name);
        }
}

void key_check_shared(const KeyCheck *check) {
        check_networks(check);
        check_images(check);
}
