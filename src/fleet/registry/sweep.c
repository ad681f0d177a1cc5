/* Texts of unit files that no unit has any more: old fleet never removed them. */
#include "fleet/registry/internal.h"
#include "fleet/registry/roll.h"
#include "fleet/registry/runs.h"

static void mark(Registry *registry, const char *hash) {
        RegistryText *text = map_get(&registry->texts, slice_from(hash));

        if (text)
                text->used = true;
}

/* A scheduled run may go on for hours with a text that its unit no longer has, and its agent reads that text. */
static void mark_running(Registry *registry, const RegistryMachine *machine) {
        map_foreach (&machine->states, entry) {
                const RegistryState *state = entry->value;

                if (state->record.spares_runs)
                        mark(registry, state->record.hash);
        }
}

static void mark_used(Registry *registry, Usec now) {
        map_foreach (&registry->texts, entry)
                ((RegistryText *)entry->value)->used = false;
        map_foreach (&registry->units, entry) {
                const RegistryUnit *unit = entry->value;
                RegistryText *text = unit->hash ? map_get(&registry->texts, slice_from(unit->hash)) : NULL;

                if (text)
                        text->used = true;
        }
        map_foreach (&registry->rolls, entry) {
                const RegistryRoll *roll = entry->value;

                mark(registry, roll->record.from);
                mark(registry, roll->record.to);
        }
        map_foreach (&registry->runs, entry) {
                const RegistryRuns *runs = entry->value;

                if (!runs->trial_index || !trial_is_under_way(&runs->trial))
                        continue;
                mark(registry, runs->trial.from);
                mark(registry, runs->trial.to);
        }
        map_foreach (registry_machines(registry), entry)
                mark_running(registry, entry->value);
        map_foreach (&registry->texts, entry) {
                RegistryText *text = entry->value;

                if (text->used)
                        text->unused_since = 0;
                else if (!text->unused_since)
                        text->unused_since = now;
        }
}

size_t registry_sweep_texts(Registry *registry, Usec now, Usec age, size_t most) {
        size_t count = 0;

        mark_used(registry, now);
        map_foreach (&registry->texts, entry) {
                const RegistryText *text = entry->value;

                if (!text->unused_since || now - text->unused_since < age)
                        continue;
                if (count < most)
                        (void)registry_remove_text(registry, text->hash, text->index, NULL, NULL);
                count++;
        }
        return count;
}

bool registry_text_is_used(const Registry *registry, const char *hash) {
        if (!map_get(&registry->texts, slice_from(hash)))
                return false;
        map_foreach (&registry->units, entry)
                if (((const RegistryUnit *)entry->value)->hash && str_equals(((const RegistryUnit *)entry->value)->hash, hash))
                        return true;
        return false;
}
