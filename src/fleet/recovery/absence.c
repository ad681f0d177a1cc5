/*
 * No mirror sees the renewals of a registration. But the store ends one no sooner than its TTL after the last, so that
 * renewal was at least a TTL before the mirror showed the end. All errors of this estimate make the wait longer.
 */
#include "fleet/recovery/absence.h"

#include "fleet/registry/illness.h"
#include "fleet/registry/runs.h"

/* Packets that have passed the fence in its last moment arrive within this time. */
#define AFTER_LEASE USEC_PER_SEC

/* A renewal that seems to be so shortly after an outage may be from before it, as the store's clock can stand still. */
#define AFTER_OUTAGE (3 * USEC_PER_SEC)

static void absence_free(Absence *absence) {
        if (!absence)
                return;
        free(absence->machine);
        free(absence->volume);
        free(absence);
}

static void clear(Map *absences) {
        map_foreach (absences, entry)
                absence_free(entry->value);
        map_deinit(absences);
}

void absences_deinit(Absences *absences) {
        clear(&absences->all);
        clear(&absences->unreadable);
}

static void begin_absence(Absences *absences, const RegistryMachine *machine, Usec now) {
        Absence *absence = calloc(1, sizeof(*absence));

        if (!absence)
                return;
        *absence = (Absence){strdup(machine->id), NULL, machine->registered, now, now, machine->signed_off};
        if (!absence->machine || map_put(&absences->all, slice_from(absence->machine), absence, NULL) < 0)
                absence_free(absence);
}

static Absence *make_unreadable(const Registry *registry, const RegistryVolume *volume, Usec now) {
        const RegistryMachine *home = registry_machine(registry, volume->record.machine);
        const RegistryReport *told = map_get(&home->reports, slice_from(volume->name));
        Absence *absence = calloc(1, sizeof(*absence));

        if (!absence)
                return NULL;
        *absence = (Absence){strdup(home->id), strdup(volume->name), told->index, now, now, false};
        if (absence->machine && absence->volume)
                return absence;
        absence_free(absence);
        return NULL;
}

/* Switching the home off does not begin the time anew. */
static void follow_volumes(Absences *absences, const Registry *registry, Usec now) {
        Map next = {0};

        map_foreach (registry_volumes(registry), entry) {
                const RegistryVolume *volume = entry->value;
                Absence *absence = map_get(&absences->unreadable, slice_from(volume->name));
                const bool is_known = absence && str_equals(absence->machine, volume->record.machine);
                const RegistryMachine *home = is_known ? registry_machine(registry, absence->machine) : NULL;

                if (registry_volume_harm(registry, volume) != VOLUME_HARM_UNREADABLE && (!home || home->has_key))
                        continue;
                if (is_known)
                        (void)map_remove(&absences->unreadable, slice_from(volume->name));
                else
                        absence = make_unreadable(registry, volume, now);
                if (absence && map_put(&next, slice_from(absence->volume), absence, NULL) < 0)
                        absence_free(absence);
        }
        clear(&absences->unreadable);
        absences->unreadable = next;
}

void absences_follow(Absences *absences, const Registry *registry, Usec now) {
        const bool was_read_anew = absences->loads != registry_loads(registry);

        if (!registry_is_loaded(registry))
                return;
        absences->loads = registry_loads(registry);
        if (was_read_anew) /* the data may have been readable in between */
                clear(&absences->unreadable);
        if (was_read_anew || absences->unreadable.length > 0 ||
            absences->volume_changes != registry_volume_changes(registry))
                follow_volumes(absences, registry, now);
        absences->volume_changes = registry_volume_changes(registry);
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;
                const Slice id = slice_from(machine->id);
                Absence *known = map_get(&absences->all, id);
                const bool is_away = machine->listed && !machine->has_key;

                if (known && is_away && was_read_anew) {
                        known->since = now;
                        known->registered = machine->registered;
                }
                if (known && is_away && known->registered == machine->registered)
                        continue;
                absence_free(map_remove(&absences->all, id));
                if (is_away)
                        begin_absence(absences, machine, now);
        }
}

const Absence *absences_find_unreadable(const Absences *absences, const CopyGroup *group) {
        const Absence *found = NULL;

        for (size_t i = 0; i < group->volumes.length; i++) {
                const Absence *absence = map_get(&absences->unreadable, slice_from(group->volumes.items[i]));

                if (absence && (!found || absence->since < found->since))
                        found = absence;
        }
        return found;
}

const Absence *absences_find(const Absences *absences, const Registry *registry, const CopyGroup *group) {
        const RegistryVolume *first = registry_volume(registry, group->volumes.items[0]);
        const Absence *found = first ? map_get(&absences->all, slice_from(first->record.machine)) : NULL;

        return found ? found : absences_find_unreadable(absences, group);
}

/* What this daemon's clock must show for `time` to have passed on any other. */
static Usec stretch(Usec time, unsigned drift) {
        return time + time / 1000 * drift;
}

/* The home has spoken, and so needs no time to come back. If it has gone since, its leases must have ended. */
static Usec due_when_unreadable(const Absence *absence, const RecoveryTerms *terms, bool is_clean) {
        const Usec due = terms->unreadable_since + stretch(terms->after, terms->drift);

        if (absence->volume)
                return due;
        return max_of(due, absence->since + stretch(AFTER_LEASE + (is_clean ? terms->ttl : 0), terms->drift));
}

RecoveryDue absence_due(const Absence *absence, const RecoveryTerms *terms) {
        const bool is_clean = terms->is_clean || absence->signed_off; /* the registration has ended before its time */
        const Usec rest = max_of(terms->after, terms->ttl + AFTER_LEASE) - (is_clean ? 0 : terms->ttl);
        const RecoveryDue usual = {absence->since + stretch(rest, terms->drift), PATIENCE_NONE};
        const Usec patience = terms->is_lossless ? terms->after : RECOVERY_PATIENCE;
        const Usec patient = max_of(absence->since, terms->regained) + stretch(patience, terms->drift);

        if (terms->unreadable_since > 0)
                return (RecoveryDue){due_when_unreadable(absence, terms, is_clean), PATIENCE_NONE};
        if (patient <= usual.at)
                return usual;
        if (is_clean)
                return (RecoveryDue){patient, PATIENCE_SHUTDOWN};
        if (terms->regained + AFTER_OUTAGE + stretch(terms->ttl, terms->drift) > absence->first_seen)
                return (RecoveryDue){patient, PATIENCE_OUTAGE};
        return usual;
}
