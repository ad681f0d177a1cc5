/*
 * No mirror sees the renewals of a registration. But the store ends one no sooner than its TTL after the last, so that
 * renewal was at least a TTL before the mirror showed the end. All errors of this estimate make the wait longer.
 */
#include "fleet/recovery/absence.h"

#include "fleet/registry/runs.h"

/* Packets that have passed the fence in its last moment arrive within this time. */
#define AFTER_LEASE USEC_PER_SEC

/* A renewal that seems to be so shortly after an outage may be from before it, as the store's clock can stand still. */
#define AFTER_OUTAGE (3 * USEC_PER_SEC)

static void absence_free(Absence *absence) {
        if (absence)
                free(absence->machine);
        free(absence);
}

void absences_deinit(Absences *absences) {
        map_foreach (&absences->all, entry)
                absence_free(entry->value);
        map_deinit(&absences->all);
}

static void begin_absence(Absences *absences, const RegistryMachine *machine, Usec now) {
        Absence *absence = calloc(1, sizeof(*absence));

        if (!absence)
                return;
        *absence = (Absence){strdup(machine->id), machine->registered, now, now, machine->signed_off};
        if (!absence->machine || map_put(&absences->all, slice_from(absence->machine), absence, NULL) < 0)
                absence_free(absence);
}

void absences_follow(Absences *absences, const Registry *registry, Usec now) {
        const bool was_read_anew = absences->loads != registry_loads(registry);

        if (!registry_is_loaded(registry))
                return;
        absences->loads = registry_loads(registry);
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

/* What this daemon's clock must show for `time` to have passed on any other. */
static Usec stretch(Usec time, unsigned drift) {
        return time + time / 1000 * drift;
}

RecoveryDue absence_due(const Absence *absence, const RecoveryTerms *terms) {
        const bool is_clean = terms->is_clean || absence->signed_off; /* the registration has ended before its time */
        const Usec rest = max_of(terms->after, terms->ttl + AFTER_LEASE) - (is_clean ? 0 : terms->ttl);
        const RecoveryDue usual = {absence->since + stretch(rest, terms->drift), PATIENCE_NONE};
        const Usec patient = max_of(absence->since, terms->regained) + stretch(RECOVERY_PATIENCE, terms->drift);

        if (patient <= usual.at)
                return usual;
        if (is_clean)
                return (RecoveryDue){patient, PATIENCE_SHUTDOWN};
        if (terms->regained + AFTER_OUTAGE + stretch(terms->ttl, terms->drift) > absence->first_seen)
                return (RecoveryDue){patient, PATIENCE_OUTAGE};
        return usual;
}
