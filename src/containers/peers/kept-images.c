/* Reads heads, versions and locks only as far as their images go, so that the engine needs no model of applications. */
#include "containers/peers/kept-images.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"

enum { RECORD_FORMAT = 1 };

static void kept_image_free(KeptImage *image) {
        if (!image)
                return;
        free(image->tag);
        free(image->use);
        free(image->platform);
        string_list_deinit(&image->services);
        free(image);
}
CLEANUP_DEFINE(KeptImage, kept_image_free)

void kept_images_deinit(KeptImages *kept) {
        map_foreach (&kept->by_tag, entry)
                kept_image_free(entry->value);
        map_deinit(&kept->by_tag);
        string_list_deinit(&kept->locked);
        string_list_deinit(&kept->unreadable);
        string_list_deinit(&kept->removed);
}

/* Returns NULL if the record is missing, damaged, or of a later release. */
static json_t *parse_record(const StoreNode *node) {
        json_auto_t *record = node && node->value ? json_loads(node->value, 0, NULL) : NULL;

        return json_int(record, "format") == RECORD_FORMAT ? take_ptr(record) : NULL;
}

static KeptImage *add_image(KeptImages *kept, const json_t *record) {
        _cleanup_(kept_image_freep) KeptImage *image = NULL;
        KeptImage *known = map_get(&kept->by_tag, slice_from(json_text(record, "tag")));

        if (known)
                return known;
        image = calloc(1, sizeof(*image));
        if (!image)
                return NULL;
        image->tag = strdup(json_text(record, "tag"));
        image->use = strdup(json_text(record, "use"));
        image->platform = strdup(json_text(record, "platform"));
        if (!image->tag || !image->use || !image->platform ||
            map_put(&kept->by_tag, slice_from(image->tag), image, NULL) < 0)
                return NULL;
        return take_ptr(image);
}

static json_t *parse_version(const StoreNode *versions, const char *app, json_int_t number) {
        _cleanup_free_ char *key = str_printf("%s@%lld", app, (long long)number);

        return key ? parse_record(store_node_child(versions, key)) : NULL;
}

typedef enum VersionUse { VERSION_EARLIER, VERSION_PREVIOUS, VERSION_IN_USE } VersionUse;

/* The oldest version is added first. */
static int add_version(KeptImages *kept, const StoreNode *versions, const char *app, json_int_t number, VersionUse use,
                       unsigned age) {
        json_auto_t *version = parse_version(versions, app, number);
        const json_t *record;
        const char *service;

        if (!version)
                return string_list_contains(&kept->unreadable, app) ? 0 : string_list_add(&kept->unreadable, app);
        json_object_foreach (json_object_get(version, "services"), service, record) {
                KeptImage *image = add_image(kept, json_object_get(record, "image"));

                if (!image || (use == VERSION_IN_USE && !string_list_contains(&image->services, service) &&
                               string_list_add(&image->services, service) < 0))
                        return -ENOMEM;
                image->age = age;
                image->is_previous |= use == VERSION_PREVIOUS;
        }
        return 0;
}

static int add_application(KeptImages *kept, const StoreNode *versions, const StoreNode *node) {
        const char *app = store_node_name(node);
        json_auto_t *head = parse_record(node);
        json_auto_t *current = parse_version(versions, app, json_int(head, "current"));
        const json_t *numbers = json_object_get(head, "versions");
        const json_int_t pending = json_int(head, "pending");

        if (!head)
                return string_list_add(&kept->unreadable, app);
        if (json_flag(head, "removed") && pending == 0 && json_array_size(numbers) == 0)
                return string_list_add(&kept->removed, app);
        for (size_t i = 0; i < json_array_size(numbers); i++) {
                const json_int_t number = json_integer_value(json_array_get(numbers, i));
                VersionUse use = VERSION_EARLIER;

                if (number == json_int(head, "current"))
                        use = VERSION_IN_USE;
                else if (number == json_int(current, "previous"))
                        use = VERSION_PREVIOUS;
                if (add_version(kept, versions, app, number, use, (unsigned)(json_array_size(numbers) - 1 - i)) < 0)
                        return -ENOMEM;
        }
        return pending > 0 ? add_version(kept, versions, app, pending, VERSION_IN_USE, 0) : 0;
}

int kept_images_read(const StoreNode *records, KeptImages *ret) {
        const StoreNode *heads = store_node_child(records, "heads"), *locks = store_node_child(records, "locks");

        for (size_t i = 0; heads && i < heads->node_count; i++)
                if (add_application(ret, store_node_child(records, "versions"), &heads->nodes[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; locks && i < locks->node_count; i++)
                if (string_list_add(&ret->locked, store_node_name(&locks->nodes[i])) < 0)
                        return -ENOMEM;
        return 0;
}

Slice kept_images_application(const char *name) {
        if (!str_starts_with(name, APPLICATION_TAG_PREFIX))
                return slice_from("");
        name += strlen(APPLICATION_TAG_PREFIX);
        return (Slice){name, strcspn(name, ".")};
}
