/* Mirrors and writes the verdicts of machines and the engine's notes on units, and compares machines by them. */
#include "fleet/registry/illness.h"

#include <errno.h>

#include "base/json.h"
#include "fleet/registry/internal.h"

enum { RELIEF_FORMAT = 1 };

/* ---- machines ---- */

void mirror_illness(Registry *registry, const char *id, const char *value, bool quiet) {
        RegistryMachine *machine = registry_machine(registry, id);

        if (!machine)
                return;
        if (!value || illness_read(value, &machine->illness) < 0)
                machine->illness = (Illness){0};
        mirror_tell(registry, quiet, REGISTRY_MACHINE, id);
}

const Illness *registry_illness(const RegistryMachine *machine) {
        static const Illness blank;

        /* A machine that fell back to an older release would never remove its key. */
        if (!machine || !machine->present || machine->record.applications < APPLICATIONS_ILLNESS)
                return &blank;
        return &machine->illness;
}

bool registry_has_ill_machine(const Registry *registry) {
        map_foreach (&registry->machines, entry)
                if (registry_illness(entry->value)->ill)
                        return true;
        return false;
}

bool registry_is_refuge(const Registry *registry, const RegistryMachine *to, const RegistryMachine *from, Duty duty) {
        const Illness *illness = registry_illness(from);

        if (to == from || !to->present)
                return false;
        if (duty == DUTY_LEAD ? !string_list_contains(&registry->roles.trusted, to->id) : to->record.only_votes)
                return false;
        return illness_is_better(registry_illness(to), illness, illness_harms(illness, duty));
}

bool registry_gives_up(const Registry *registry, const RegistryMachine *machine, Duty duty) {
        const Illness *illness = registry_illness(machine);

        if (!illness_moves_work(illness) || !illness_harms(illness, duty))
                return false;
        map_foreach (&registry->machines, entry)
                if (registry_is_refuge(registry, entry->value, machine, duty))
                        return true;
        return false;
}

bool registry_can_use_copies(const RegistryMachine *machine) {
        return machine && machine->present && !illness_has_broken(registry_illness(machine), DISK_SYSTEM);
}

VolumeHarm registry_volume_harm(const Registry *registry, const RegistryVolume *volume) {
        const RegistryMachine *home =
                volume && volume->record.machine ? registry_machine(registry, volume->record.machine) : NULL;
        const RegistryReport *told = home && home->has_key ? map_get(&home->reports, slice_from(volume->name)) : NULL;

        if (!told || told->index < home->registered || !str_equals(told->report.epoch, registry_epoch(registry)))
                return VOLUME_UNHARMED;
        return told->report.harm;
}

VolumeHarm registry_group_harm(const Registry *registry, const CopyGroup *group) {
        VolumeHarm worst = VOLUME_UNHARMED;

        for (size_t i = 0; i < group->volumes.length; i++) {
                const VolumeHarm harm =
                        registry_volume_harm(registry, registry_volume(registry, group->volumes.items[i]));

                worst = max_of(worst, harm);
        }
        return worst;
}

int registry_put_illness(Registry *registry, const char *machine, const Illness *illness, RegistryDone done,
                         void *userdata) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        StoreRequest request = {.verb = STORE_DELETE};

        if (!illness_is_blank(illness)) {
                if (illness_write(illness, &value) < 0 || !buffer_string(&value))
                        return -ENOMEM;
                request = (StoreRequest){.verb = STORE_SET, .value = buffer_string(&value)};
        }
        return registry_write_key(registry,
                                  str_printf("%smachines/%s/" REGISTRY_ILLNESS_KEY, registry->prefix, machine), request,
                                  done, userdata);
}

/* ---- units ---- */

static void relief_free(RegistryRelief *relief) {
        if (!relief)
                return;
        free(relief->unit);
        free(relief->machine);
        free(relief);
}

CLEANUP_DEFINE(RegistryRelief, relief_free)

static int add_relief(Registry *registry, const char *unit, const json_t *object) {
        _cleanup_(relief_freep) RegistryRelief *relief = malloc(sizeof(*relief));

        if (!relief)
                return -ENOMEM;
        *relief = (RegistryRelief){.unit = strdup(unit),
                                   .machine = strdup(json_text(object, "machine")),
                                   .ill = illness_set_read(json_object_get(object, "ill")),
                                   .is_resting = json_flag(object, "resting")};
        if (!relief->unit || !relief->machine ||
            map_put(&registry->reliefs, slice_from(relief->unit), relief, NULL) < 0)
                return -ENOMEM;
        relief = NULL;
        return 0;
}

int mirror_relief(Registry *registry, const char *unit, const char *value, bool quiet) {
        json_auto_t *object = value ? json_loads(value, 0, NULL) : NULL;

        relief_free(map_remove(&registry->reliefs, slice_from(unit)));
        if (json_amount(object, "format") == RELIEF_FORMAT && add_relief(registry, unit, object) < 0)
                return -ENOMEM;
        mirror_tell(registry, quiet, REGISTRY_UNIT, unit);
        return 0;
}

void mirror_clear_reliefs(Registry *registry) {
        map_foreach (&registry->reliefs, entry)
                relief_free(entry->value);
        map_deinit(&registry->reliefs);
}

const Map *registry_reliefs(const Registry *registry) {
        return &registry->reliefs;
}

RegistryRelief *registry_relief(const Registry *registry, const char *unit) {
        return map_get(&registry->reliefs, slice_from(unit));
}

static char *relief_key(const Registry *registry, const char *unit) {
        return str_printf("%s" REGISTRY_RELIEF_KEY "/%s", registry->prefix, unit);
}

int registry_put_relief(Registry *registry, const RegistryRelief *relief, Usec ttl, RegistryDone done, void *userdata) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        JsonWriter json = json_writer(&value);
        StoreRequest request = {.verb = STORE_SET, .has_ttl = true, .ttl = ttl / USEC_PER_SEC};

        json_begin_object(&json);
        json_field_u64(&json, "format", RELIEF_FORMAT);
        json_field_string(&json, "machine", relief->machine);
        illness_set_write(relief->ill, "ill", &json);
        json_field_bool(&json, "resting", relief->is_resting);
        json_end_object(&json);
        request.value = buffer_string(&value);
        if (!request.value)
                return -ENOMEM;
        return registry_write_key(registry, relief_key(registry, relief->unit), request, done, userdata);
}

int registry_drop_relief(Registry *registry, const char *unit, RegistryDone done, void *userdata) {
        return registry_write_key(registry, relief_key(registry, unit), (StoreRequest){.verb = STORE_DELETE}, done,
                                  userdata);
}
