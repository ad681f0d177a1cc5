/* Turns the engines' announcements, one for each machine, into a list by image. */
#include "client/fleet/images.h"

#include "base/app-labels.h"
#include "base/json.h"

enum { RECORD_FORMAT = 1 };

static bool add_entry(json_t *by_tag, const char *machine, const char *tag, const json_t *entry) {
        const char *app = str_starts_with(tag, APPLICATION_TAG_PREFIX) ? tag + strlen(APPLICATION_TAG_PREFIX) : tag;
        const char *architecture = json_text(entry, "architecture");
        json_t *image = json_object_get(by_tag, tag), *architectures;

        if (!image) {
                image = json_pack("{s:s, s:s#, s:O?, s:[], s:[]}", "tag", tag, "application", app,
                                  (int)strcspn(app, "."), "services", json_object_get(entry, "services"), "holders",
                                  "architectures");
                if (json_object_set_new(by_tag, tag, image) < 0)
                        return false;
        }
        architectures = json_object_get(image, "architectures");
        if (*architecture && !json_has_text(architectures, architecture) &&
            json_array_append_new(architectures, json_string(architecture)) < 0)
                return false;
        if (json_flag(entry, "has") &&
            json_array_append_new(json_object_get(image, "holders"), json_string(machine)) < 0)
                return false;
        if (!json_object_get(entry, "problem"))
                return true;
        return json_object_update_new(image, json_pack("{s:s, s:s}", "problem", json_text(entry, "problem"), "failedOn",
                                                       machine)) == 0;
}

json_t *fleet_images_list(const json_t *answer, const StringList *present, FleetImages which) {
        json_auto_t *by_tag = json_object(), *images = json_array();
        _cleanup_string_list_ StringList tags = {0};
        const json_t *record;
        const char *tag;
        json_t *entry;
        size_t i;

        json_array_foreach (json_object_get(answer, "records"), i, record) {
                json_auto_t *told = json_loads(json_text(record, "value"), 0, NULL);

                if (json_int(told, "format") != RECORD_FORMAT ||
                    !string_list_contains(present, json_text(record, "name")))
                        continue;
                json_object_foreach (json_object_get(told, which == FLEET_IMAGES_PINNED ? "pinned" : "images"), tag,
                                     entry)
                        if (!add_entry(by_tag, json_text(record, "name"), tag, entry))
                                return NULL;
        }
        json_object_foreach (by_tag, tag, entry)
                if (string_list_add(&tags, tag) < 0)
                        return NULL;
        string_list_sort(&tags);
        for (i = 0; i < tags.length; i++)
                if (json_array_append(images, json_object_get(by_tag, tags.items[i])) < 0)
                        return NULL;
        return take_ptr(images);
}

bool fleet_image_is_foreign(const char *image, const char *machine) {
        if (!*image || str_equals(image, "unknown") || str_equals(image, machine))
                return false;
        if (str_equals(machine, "x86_64"))
                return !str_equals(image, "amd64") && !str_equals(image, "386");
        return str_equals(machine, "aarch64") && !str_starts_with(image, "arm");
}

void fleet_image_describe(const json_t *image, Buffer *to) {
        const json_t *services = json_object_get(image, "services");
        const size_t count = json_array_size(services);

        for (size_t i = 0; i < count; i++)
                (void)buffer_printf(to, "%s%s", i == 0 ? "" : i + 1 < count ? ", " : " and ", json_item(services, i));
        (void)buffer_printf(to, "%s of %s", count > 0 ? "" : "an earlier version", json_text(image, "application"));
}
