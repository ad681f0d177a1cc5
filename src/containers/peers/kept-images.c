/* Reads heads, versions and locks only as far as their images go, so that the engine needs no model of applications. */
#include "containers/peers/kept-images.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/siphash.h"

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

static int add_version(KeptImages *kept, const StoreNode *versions, const char *app, json_int_t number,
                       bool is_in_use) {
        _cleanup_free_ char *key = str_printf("%s@%lld", app, (long long)number);
        json_auto_t *version = key ? parse_record(store_node_child(versions, key)) : NULL;
        const json_t *record;
        const char *service;

        if (!version)
                return string_list_contains(&kept->unreadable, app) ? 0 : string_list_add(&kept->unreadable, app);
        json_object_foreach (json_object_get(version, "services"), service, record) {
                KeptImage *image = add_image(kept, json_object_get(record, "image"));

                if (!image || (is_in_use && !string_list_contains(&image->services, service) &&
                               string_list_add(&image->services, service) < 0))
                        return -ENOMEM;
        }
        return 0;
}

static int add_application(KeptImages *kept, const StoreNode *versions, const StoreNode *node) {
        const char *app = store_node_name(node);
        json_auto_t *head = parse_record(node);
        const json_t *numbers = json_object_get(head, "versions");
        const json_int_t pending = json_int(head, "pending");

        if (!head)
                return string_list_add(&kept->unreadable, app);
        if (json_flag(head, "removed") && pending == 0 && json_array_size(numbers) == 0)
                return string_list_add(&kept->removed, app);
        for (size_t i = 0; i < json_array_size(numbers); i++) {
                const json_int_t number = json_integer_value(json_array_get(numbers, i));

                if (add_version(kept, versions, app, number, number == json_int(head, "current")) < 0)
                        return -ENOMEM;
        }
        return pending > 0 ? add_version(kept, versions, app, pending, true) : 0;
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

/* ---- who fetches ---- */

static const json_t *entry_of(const json_t *record, const char *tag) {
        return json_object_get(json_object_get(record, "images"), tag);
}

unsigned kept_images_count_holders(const json_t *holders, const char *tag) {
        const char *machine;
        unsigned count = 0;
        json_t *record;

        json_object_foreach ((json_t *)holders, machine, record)
                count += json_flag(entry_of(record, tag), "has");
        return count;
}

/* An application's images share most layers, so the same machines come first for all of them. */
static uint64_t rank_of(const char *tag, const char *machine) {
        const Slice app = kept_images_application(tag);

        return siphash24(machine, strlen(machine), (SipKey){siphash24(app.data, app.length, (SipKey){0}), 0});
}

bool kept_images_is_turn_of(const json_t *holders, const char *tag, const char *machine) {
        unsigned ahead = kept_images_count_holders(holders, tag);
        const char *other;
        json_t *record;

        json_object_foreach ((json_t *)holders, other, record)
                ahead += !entry_of(record, tag) && rank_of(tag, other) < rank_of(tag, machine);
        return ahead < KEPT_HOLDERS;
}
