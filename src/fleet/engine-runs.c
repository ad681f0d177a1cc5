/*
 * The engine's part of fleet/registry/runs.h: it records that units with Once= have finished, and has trials judged.
 * It also records the host names that containers of earlier releases have.
 */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/registry/host-names.h"

/* Also a state from before a boot, or of a text that was replaced since, shows that a run has finished. */
static int record_done(Engine *engine, const RegistryState *state) {
        const RegistryUnit *unit = state->record.finished > 0 ? registry_unit(engine->registry, state->unit) : NULL;
        const DoneRecord *record = unit ? registry_done(engine->registry, unit->name) : NULL;

        if (!unit || !unit->hash || state->index < unit->order || record->unreadable ||
            state->record.finished != record->round + 1 || string_list_contains(&record->hashes, state->record.hash))
                return 0;
        engine->has_to_record = true; /* the write may fail */
        if (engine->writing >= WRITES_AT_ONCE)
                return 0;
        return engine_count_write(
                engine, registry_add_done(engine->registry, unit->name, &state->record, engine_step_done, engine));
}

/* Only the unit's own machine counts. Another may have a container from long ago. */
static int record_host_name(Engine *engine, const char *machine, const RegistryState *state) {
        const InstanceHost host = instance_host_read(state->record.host_name);
        const RegistryUnit *unit = *host.text ? registry_unit(engine->registry, state->unit) : NULL;
        int r;

        if (!unit || !unit->machine || !str_equals(unit->machine, machine) ||
            str_equals(registry_host_name(engine->registry, unit->name).text, host.text))
                return 0;
        engine->has_to_record = true; /* the write may fail */
        if (engine->writing >= WRITES_AT_ONCE)
                return 0;
        r = registry_put_host_name(engine->registry, unit->name, host, engine_step_done, engine);
        return r == -EEXIST ? 0 : engine_count_write(engine, r);
}

static int record_all(Engine *engine) {
        engine->has_to_record = false;
        map_foreach (registry_machines(engine->registry), machine)
                map_foreach (&((const RegistryMachine *)machine->value)->states, state)
                        if (record_done(engine, state->value) < 0 ||
                            record_host_name(engine, ((const RegistryMachine *)machine->value)->id, state->value) < 0) {
                                engine->has_to_record = true;
                                return -ENOMEM;
                        }
        return 0;
}

int engine_tend_runs(Engine *engine, const Picture *picture) {
        /* states that come with a new reading of the store are not announced one by one */
        engine->has_to_record |= engine->loads != registry_loads(engine->registry);
        engine->loads = registry_loads(engine->registry);
        if (engine->has_to_record && record_all(engine) < 0)
                return -ENOMEM;
        engine->trials_next = 0;
        map_foreach (registry_all_runs(engine->registry), entry) {
                RegistryRuns *runs = entry->value;

                /* if there are too many writes, they bring the next pass */
                if (runs->trial_index && trial_is_under_way(&runs->trial) && engine->writing < WRITES_AT_ONCE &&
                    engine_tend_trial(engine, picture, runs) < 0)
                        return -ENOMEM;
        }
        return 0;
}

void engine_note_run(Engine *engine, const char *name) {
        const TrialRecord *trial = registry_trial(engine->registry, name);

        engine->dirty |= trial && trial_is_under_way(trial);
        map_foreach (registry_machines(engine->registry), entry) {
                const RegistryState *state =
                        map_get(&((const RegistryMachine *)entry->value)->states, slice_from(name));

                if (state && (state->record.finished > 0 || *state->record.host_name))
                        engine->has_to_record = engine->dirty = true;
        }
}

bool engine_has_applications(const Engine *engine) {
        map_foreach (registry_all_runs(engine->registry), entry) {
                const RegistryRuns *runs = entry->value;

                if (runs->trial_index && trial_is_under_way(&runs->trial))
                        return true;
        }
        return engine->cluster->picture.with_keys > 0;
}
