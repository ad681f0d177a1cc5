/* Joins the units that hold the same data with their states, their volumes' records and their copies. */
#include "fleet/registry/same-data.h"

#include <errno.h>

#include "fleet/registry/illness.h"
#include "fleet/registry/runs.h"
#include "fleet/unit/verdict.h"

void replicas_deinit(Replicas *replicas) {
        free(replicas->items);
        *replicas = (Replicas){0};
}

static const char *find_home(const Registry *registry, const char *name) {
        const RegistryVolume *volume = registry_volume(registry, name);
        const RegistryMachine *home = volume ? registry_machine(registry, volume->record.machine) : NULL;
        const VolumeReport *report;

        if (!home || !home->present || !volume_is_settled_on(&volume->record, registry_epoch(registry), home->id))
                return NULL;
        report = registry_answer(registry, home, volume);
        if (!report || report->found.mark != volume->record.generation)
                return NULL;
        return registry_volume_harm(registry, volume) == VOLUME_HARM_UNREADABLE ? NULL : home->id;
}

/* An instance that still runs its earlier text counts, because a deploy replaces one after the other. */
static Replica look_at(const Registry *registry, const PictureUnit *unit, const char *pattern) {
        const RegistryUnit *known = registry_unit(registry, picture_unit_name(unit));
        const UnitNetworking *keys = &unit->requirements->networking;
        Replica replica = {.unit = unit, .volume = same_data_volume_in(unit->requirements, pattern)};
        const RegistryState *state;
        UnitVerdict verdict;

        replica.home = find_home(registry, replica.volume);
        if (!replica.home || !known || !registry_unit_is_complete(known))
                return replica;
        state = registry_live_state(registry, replica.home, known);
        if (!state || !state->record.launched)
                return replica;
        verdict = registry_verdict(known, &state->record);
        replica.works = verdict_is_ready(&verdict) && verdict.reason != REASON_EXITED;
        for (size_t i = 0; i < keys->n_roles; i++)
                replica.roles += state_holds_role(&state->record, keys->roles[i].name);
        return replica;
}

int replicas_find(const Registry *registry, const Picture *picture, const char *volume, Replicas *replicas) {
        PictureUnits units = {0};

        replicas->pattern = picture_same_data(picture, volume);
        if (!replicas->pattern)
                return 0;
        if (picture_list_same_data(picture, replicas->pattern, &units) == 0)
                replicas->items = calloc(units.length + 1, sizeof(*replicas->items));
        for (size_t i = 0; replicas->items && i < units.length; i++)
                replicas->items[replicas->length++] = look_at(registry, units.items[i], replicas->pattern);
        free((void *)units.items);
        return replicas->items ? 0 : -ENOMEM;
}

const Replica *replicas_of_volume(const Replicas *replicas, const char *volume) {
        replicas_foreach (replicas, replica)
                if (str_equals(replica->volume, volume))
                        return replica;
        return NULL;
}

bool replicas_can_spare(const Replicas *replicas, const char *volume) {
        replicas_foreach (replicas, replica)
                if (replica->works && !str_equals(replica->volume, volume))
                        return true;
        return false;
}

/* ---- copies ---- */

const char *replicas_name_in(const CopyManifest *copy, const char *pattern) {
        const char *name;
        json_t *generation;

        json_object_foreach (copy->volumes, name, generation)
                if (same_data_fits(pattern, name))
                        return name;
        return NULL;
}

static bool is_usable(const Registry *registry, const RegistryNote *copy) {
        return registry_can_use_copies(registry_machine(registry, copy->machine));
}

/* The generations of different volumes say nothing about each other, so only the time counts. */
static bool is_better_copy(const Registry *registry, const RegistryNote *copy, const RegistryNote *other) {
        if (is_usable(registry, copy) != is_usable(registry, other))
                return is_usable(registry, copy);
        return copy_rank(&copy->manifest) > copy_rank(&other->manifest);
}

const RegistryNote *replicas_best_copy(const Registry *registry, const char *pattern) {
        const RegistryNote *best = NULL;

        map_foreach (registry_copies(registry), entry) {
                const RegistryNote *copy = entry->value;

                if (!replicas_name_in(&copy->manifest, pattern) || !copy_is_regular(&copy->manifest))
                        continue;
                if (!best || is_better_copy(registry, copy, best))
                        best = copy;
        }
        return best;
}

static bool is_better_source(const Replica *replica, const Replica *other, const char *copied_last) {
        if (replica->works != other->works)
                return replica->works;
        if (replica->roles != other->roles)
                return replica->roles < other->roles;
        return str_equals(replica->volume, copied_last);
}

const Replica *replicas_choose(const Registry *registry, const Replicas *replicas) {
        const RegistryNote *last = replicas_best_copy(registry, replicas->pattern);
        const char *copied_last = last ? replicas_name_in(&last->manifest, replicas->pattern) : "";
        const Replica *best = NULL;

        replicas_foreach (replicas, replica)
                if (replica->home && (!best || is_better_source(replica, best, copied_last)))
                        best = replica;
        return best;
}

int replicas_amend_case(const Registry *registry, const Picture *picture, VolumeCase *volume) {
        _cleanup_replicas_ Replicas replicas = {0};

        if (replicas_find(registry, picture, volume->name, &replicas) < 0)
                return -ENOMEM;
        if (!replicas.pattern)
                return 0;
        volume->is_spare = replicas_can_spare(&replicas, volume->name);
        volume->has_copy = replicas_best_copy(registry, replicas.pattern) != NULL;
        replicas_foreach (&replicas, replica)
                if (replica->home && !str_equals(replica->volume, volume->name)) /* a recovery would be refused */
                        volume->has_copy = false;
        return 0;
}
