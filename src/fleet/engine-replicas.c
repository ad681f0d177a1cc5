/*
 * Replaces an instance with SameData= whose machine a person has removed from the cluster. Its volumes are given up, as by
 * "faering volume abandon", so that it starts empty elsewhere. That waits until another instance works and a machine can
 * take this one. Until then the removed machine may still join again with its data.
 */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/registry/same-data.h"

enum { LOOK_SEC = 2 }; /* a change of health brings no pass */

static bool has_lost_its_home(const Registry *registry, const RegistryVolume *volume) {
        const RegistryMachine *home;

        if (!volume || volume->record.state == VOLUME_HELD || volume->record.state == VOLUME_FILLING ||
            !volume_home(&volume->record, registry_epoch(registry)))
                return false;
        home = registry_machine(registry, volume->record.machine);
        return !home || !home->listed;
}

static bool has_new_place(const Registry *registry, const Picture *picture, const PictureUnit *unit) {
        map_foreach (registry_machines(registry), entry)
                if (picture_could_take(picture, unit, ((const RegistryMachine *)entry->value)->id))
                        return true;
        return false;
}

static int give_up(Engine *engine, const RegistryVolume *known) {
        _cleanup_volume_case_ VolumeCase volume = {0};
        _cleanup_free_ char *note = NULL;
        VolumeRecord next;

        if (registry_volume_case(engine->registry, known, &volume) < 0)
                return -ENOMEM;
        if (volume_order(&volume, VOLUME_ORDER_ABANDON, "", 0, &next, NULL) < 0)
                return 0;
        note = str_printf("volume %s is given up, because its machine was removed and another instance has its data",
                          known->name);
        if (note)
                engine->events->note(engine->userdata, note);
        return engine_count_write(engine,
                                  registry_put_volume(engine->registry, known->name, &next, engine_step_done, engine));
}

static int replace(Engine *engine, const Picture *picture, const PictureUnit *unit, const RegistryVolume *volume) {
        _cleanup_replicas_ Replicas replicas = {0};

        if (!has_new_place(engine->registry, picture, unit))
                return 0;
        if (replicas_find(engine->registry, picture, volume->name, &replicas) < 0)
                return -ENOMEM;
        if (replicas_can_spare(&replicas, volume->name))
                return give_up(engine, volume);
        engine_look_again_at(engine, engine->now + LOOK_SEC * USEC_PER_SEC);
        return 0;
}

int engine_replace_replicas(Engine *engine, const Picture *picture) {
        for (size_t i = 0; picture->with_same_data > 0 && i < picture->with_volumes.length; i++) {
                const PictureUnit *unit = picture->with_volumes.items[i];
                const UnitRequirements *asks = unit->requirements;

                for (size_t k = 0; k < asks->same_data.length && engine->writing < WRITES_AT_ONCE; k++) {
                        const RegistryVolume *volume = registry_volume(engine->registry, asks->volumes.items[k]);

                        if (has_lost_its_home(engine->registry, volume) && replace(engine, picture, unit, volume) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}
