/* Decides from the mirror for which groups a machine stands ready, and which images these need. */
#include "fleet/copy/service/copying-standby.h"

#include <errno.h>

#include "base/app-labels.h"
#include "fleet/registry/pairs.h"
#include "fleet/unit/container-use.h"

const RegistryNote *standby_find_copy(const JobView *view, const CopyGroup *group) {
        const RegistryNote *copy = group->recover_after > 0 ? job_current_copy(view, group) : NULL;
        const RegistryVolume *volume = registry_volume(view->registry, group->volumes.items[0]);

        if (!copy || !volume || registry_pair_of(view->registry, volume->name) ||
            str_equals(volume->record.machine, view->machine))
                return NULL;
        return str_equals(copy->machine, view->machine) ? copy : NULL;
}

bool standby_is_partner(const JobView *view, const CopyGroup *group) {
        map_foreach (registry_pairs(view->registry), entry) {
                const PairRecord *record = &((const RegistryPair *)entry->value)->record;

                if (pair_record_member(record, view->machine) != &record->partner)
                        continue;
                for (size_t i = 0; i < group->volumes.length; i++)
                        if (pair_volumes_find(&record->volumes, group->volumes.items[i]))
                                return true;
                if (record->switched == 0 && string_list_contains(&group->volumes, record->subject))
                        return true;
        }
        return false;
}

json_t *standby_list_arriving(const JobView *view) {
        json_auto_t *volumes = json_object();

        map_foreach (registry_transfers(view->registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && transfer_replaces_data(transfer) && transfer_is_under_way(transfer) &&
                    str_equals(transfer->to, view->machine) && json_object_update(volumes, transfer->volumes) < 0)
                        return NULL;
        }
        return take_ptr(volumes);
}

/* Without memory a bundle is missing, and the records are read again. */
json_t *standby_read_images(const StoreNode *versions) {
        json_t *images = json_object();

        for (size_t i = 0; i < versions->node_count; i++) {
                json_auto_t *version = json_loads(versions->nodes[i].value ?: "", 0, NULL);
                const char *name;
                json_t *service;

                json_object_foreach (json_object_get(version, "services"), name, service)
                        (void)json_object_set(images, json_text(service, "bundle"), json_object_get(service, "image"));
        }
        return images;
}

static int add_image(void *images, const char *name, const char *platform) {
        json_t *image = json_pack("{ss,ss,ss}", "name", name, "use", name, "platform", platform);

        return json_array_append_new(images, image) < 0 ? -ENOMEM : 0;
}

static int add_images_of(const RegistryUnit *unit, const StringList *bundles, const json_t *known, json_t *job) {
        json_t *images = json_object_get(job, "images"), *image;

        if (bundles->length == 0 || !strstr(unit->text, APPLICATION_UNIT_MARK))
                return container_images_find(unit->text, unit->name, add_image, images);
        image = json_object_get(known, bundles->items[0]);
        if (image)
                return json_array_append(images, image) < 0 ? -ENOMEM : 0;
        return json_object_set_new(job, "unknown", json_true()) < 0 ? -ENOMEM : 0;
}

json_t *job_for_images(const JobView *view, const CopyGroup *group, const json_t *known) {
        json_auto_t *job = json_pack("{ss,sI,s[]}", "do", "images", "units",
                                     (json_int_t)registry_digest_units(view->registry, group), "images");

        for (size_t i = 0; i < group->users.length; i++) {
                const PictureUnit *user = group->users.items[i];
                const RegistryUnit *unit = registry_unit(view->registry, picture_unit_name(user));

                if (unit && registry_unit_is_complete(unit) &&
                    add_images_of(unit, &user->requirements->files, known, job) < 0)
                        return NULL;
        }
        return take_ptr(job);
}
