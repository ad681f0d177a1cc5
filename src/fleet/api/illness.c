/* Adds to a machine's verdict what becomes of its units, by the same rules that the engine goes by. */
#include "fleet/api/illness.h"

#include <errno.h>

#include "fleet/api/handlers.h"
#include "fleet/registry/recorder.h"
#include "fleet/registry/runs.h"
#include "fleet/relief/fate.h"

static int write_unit(JsonWriter *json, const Registry *registry, const Picture *picture, const RegistryUnit *known,
                      const char *machine) {
        const PictureUnit *unit = picture_unit(picture, known->name);
        _cleanup_fate_ Fate fate = {0};

        if (!unit || !unit->target || unit->desired != UNIT_LAUNCHED || unit->requirements->global ||
            registry_is_done(registry, known))
                return 0;
        if (unit->source && str_equals(unit->source->id, machine))
                fate.kind = FATE_MOVES;
        else if (str_equals(unit->target->id, machine) && fate_judge(registry, picture, unit, &fate) < 0)
                return -ENOMEM;
        if (fate.kind == FATE_UNHARMED)
                return 0;
        json_begin_object(json);
        json_field_string(json, "unit", known->name);
        json_field_string(json, "application", recorder_application_of(known->text).text);
        json_field_string(json, "volume", fate.group.volumes.length > 0 ? fate.group.volumes.items[0] : "");
        json_field_string(json, "fate", fate_words[fate.kind]);
        json_end_object(json);
        return 0;
}

static bool has_refuge(const Registry *registry, const RegistryMachine *machine) {
        const Illness *illness = registry_illness(machine);

        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *other = entry->value;

                if (other != machine && other->present && !other->record.only_votes &&
                    illness_is_better(registry_illness(other), illness, illness->ill))
                        return true;
        }
        return false;
}

int fleet_write_illness(JsonWriter *json, const Registry *registry, const Picture *picture,
                        const RegistryMachine *machine) {
        const Illness *illness = registry_illness(machine);
        _cleanup_free_ const RegistryUnit **units = NULL;
        size_t count = 0;

        if (!illness->ill && !illness->is_recovering)
                return 0;
        units = fleet_sorted_units(registry, &count);
        if (!units)
                return -ENOMEM;
        json_field_object(json, "illness");
        illness_write_members(illness, json);
        json_field_bool(json, "refuge", has_refuge(registry, machine));
        json_field_array(json, "work");
        for (size_t i = 0; illness->ill && i < count; i++)
                if (write_unit(json, registry, picture, units[i], machine->id) < 0)
                        return -ENOMEM;
        json_end_array(json);
        json_end_object(json);
        return 0;
}
