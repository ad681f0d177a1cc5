/*
 * Finds the published names whose visitors get an error because their units are still starting. Such a unit is in no
 * trouble, and nothing else would show that the name does not work.
 */
#include "fleet/api/unserved.h"

#include <errno.h>

#include "base/text.h"
#include "fleet/api/conditions.h"
#include "fleet/registry/recorder.h"

/* As the user has published it. NULL without memory. */
static char *spell(const UnitPublished *published) {
        return str_printf("%s%s", published->host, published->path[1] ? published->path : "");
}

static int add_names(json_t *names, const UnitNetworking *networking) {
        for (size_t i = 0; i < networking->n_published; i++) {
                _cleanup_free_ char *name = spell(&networking->published[i]);

                if (json_object_set(names, name, json_true()) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static bool accepts_visitors(const Directory *directory, const DirectoryUnit *unit, const DirectoryInstance *instance) {
        const RegistryState *state = registry_state(directory->registry, instance->machine, unit->name);

        if (directory_fitness(directory, unit, instance) == FITNESS_NONE)
                return false;
        return !state || state->record.closed_port == 0;
}

static int add_served(json_t *names, const Directory *directory) {
        map_foreach (&directory->units, entry) {
                const DirectoryUnit *unit = entry->value;

                for (size_t i = 0; i < unit->n_instances; i++) {
                        const DirectoryInstance *instance = &unit->instances[i];

                        if (accepts_visitors(directory, unit, instance) &&
                            add_names(names, &instance->text.networking) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

/* Sets `ret` to the unit's first name that is not among `names`, or to NULL. A redirect needs no instance. */
static int find_other_name(const UnitNetworking *networking, const json_t *names, char **ret) {
        *ret = NULL;
        for (size_t i = 0; i < networking->n_published; i++) {
                _cleanup_free_ char *name = spell(&networking->published[i]);

                if (!name)
                        return -ENOMEM;
                if (networking->published[i].redirect || json_object_get(names, name))
                        continue;
                *ret = take_ptr(name);
                return 0;
        }
        return 0;
}

/* Empty if the unit's machine has said no more than that it starts. */
static void explain(const Registry *registry, const RegistryUnit *unit, const char *machine, Buffer *why) {
        const RegistryState *state = machine ? registry_state(registry, machine, unit->name) : NULL;

        if (!state)
                return;
        if (state->record.closed_port > 0)
                (void)buffer_printf(why, "nothing accepts connections at its port %u", state->record.closed_port);
        else
                (void)buffer_append_string(why, state->record.progress ?: "");
}

static void write_row(JsonWriter *json, const Registry *registry, const RegistryUnit *unit, const char *machine,
                      const char *name) {
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        explain(registry, unit, machine, &why);
        json_begin_object(json);
        json_field_string(json, "name", name);
        json_field_string(json, "unit", unit->name);
        json_field_string(json, "application", recorder_application_of(unit->text).text);
        json_field_string(json, "machine", machine ?: "");
        json_field_string(json, "why", text_of(&why));
        json_end_object(json);
}

/* `settled` has the names that are served or have a row, so that several instances get one row. */
static int write_unit(JsonWriter *json, const Directory *directory, const Picture *picture, const RegistryUnit *unit,
                      json_t *settled) {
        const DirectoryUnit *listed = map_get(&directory->units, slice_from(unit->name));
        _cleanup_(unit_condition_deinit) UnitCondition found = {0};
        _cleanup_free_ char *name = NULL;

        if (!listed)
                return 0;
        if (find_other_name(&listed->wanted.networking, settled, &name) < 0)
                return -ENOMEM;
        if (!name)
                return 0;
        if (unit_condition_find(directory->registry, picture, unit, &found) < 0)
                return -ENOMEM;
        /* A unit counts as running while its health check has not decided, also if its port is closed. */
        if (found.condition != CONDITION_STARTING && found.condition != CONDITION_RUNNING)
                return 0;
        write_row(json, directory->registry, unit, found.machine, name);
        return add_names(settled, &listed->wanted.networking);
}

int unserved_write(JsonWriter *json, const Directory *directory, const Picture *picture) {
        size_t count = 0;
        _cleanup_free_ const RegistryUnit **units = fleet_sorted_units(directory->registry, &count);
        json_auto_t *settled = json_object();

        if (!units || !settled || add_served(settled, directory) < 0)
                return -ENOMEM;
        json_field_array(json, "unserved");
        for (size_t i = 0; i < count; i++)
                if (write_unit(json, directory, picture, units[i], settled) < 0)
                        return -ENOMEM;
        json_end_array(json);
        return 0;
}
