/* Judges each unit that the scheduler's forecast takes from a lost machine, and keeps the worst of each application. */
#include "fleet/recovery/cost.h"

#include <errno.h>

#include "base/array.h"
#include "fleet/copy/keep.h"
#include "fleet/recovery/choice.h"
#include "fleet/registry/runs.h"
#include "fleet/registry/same-data.h"
#include "fleet/schedule/roles.h"

enum { PULSE_SEC = 8, DEFAULT_TTL_SEC = 30 }; /* what "Failover" in a registration stands for */

void costs_deinit(Costs *costs) {
        free(costs->items);
}

uint64_t recovery_seconds(const Registry *registry, const CopyGroup *group) {
        const VolumeFence *fence = registry_fence(registry, registry_volume(registry, group->volumes.items[0]));

        return max_of(group->recover_after / USEC_PER_SEC, fence ? fence->ttl_sec + 1 : 0);
}

static uint64_t failover_seconds(const MachineRecord *record) {
        if (machine_record_has_pulse(record))
                return PULSE_SEC;
        return record->failover && *record->failover ? strtoull(record->failover, NULL, 10) : DEFAULT_TTL_SEC;
}

static bool survives(const Loss *loss, const char *id) {
        const RegistryMachine *machine = id ? registry_machine(loss->registry, id) : NULL;

        return machine && machine->present && !string_list_contains(loss->machines, id);
}

static bool has_other_instance(const Loss *loss, const char *name) {
        const size_t template = strcspn(name, "@") + 1;

        map_foreach (registry_units(loss->registry), entry) {
                const RegistryUnit *other = entry->value;

                if (strncmp(other->name, name, template) == 0 && other->desired == UNIT_LAUNCHED &&
                    survives(loss, other->machine))
                        return true;
        }
        return false;
}

/* A person can also recover from a copy that lacks some of the group's volumes, so each is looked at by itself. */
static uint64_t find_lost_seconds(const Loss *loss, const CopyGroup *group, const char *volume) {
        const char *pattern = picture_same_data(loss->picture, volume);
        const RegistryPair *pair = registry_pair_of(loss->registry, volume);
        Usec age = USEC_INFINITY;

        if (pair && registry_partner_is_intact(loss->registry, pair) && survives(loss, pair->record.partner.machine))
                return 0;
        map_foreach (registry_copies(loss->registry), entry) {
                const RegistryNote *copy = entry->value;
                const char *name = pattern ? replicas_name_in(&copy->manifest, pattern) : volume;

                if (name && json_object_get(copy->manifest.volumes, name) && copy_is_regular(&copy->manifest) &&
                    survives(loss, copy->machine))
                        age = min_of(age, copy_age(&copy->manifest, loss->now));
        }
        if (age == USEC_INFINITY)
                return COST_ALL_DATA;
        age = max_of(age, group->every);
        return max_of(age / USEC_PER_SEC, (uint64_t)1);
}

static int go_on_at(const Loss *loss, const CopyGroup *group, const char *machine, const char *reason, ForecastRow *row,
                    Cost *cost) {
        cost->outage = OUTAGE_RECOVERS;
        cost->seconds = recovery_seconds(loss->registry, group);
        free(row->to);
        free(row->reason);
        row->to = strdup(machine);
        row->reason = strdup(reason);
        row->choice = (Choice){.kind = CHOICE_OTHER};
        row->homeless = false;
        return row->to && row->reason ? 0 : -ENOMEM;
}

/* A group of which any volume is mirrored never recovers from a copy by itself. */
static int judge_data(const Loss *loss, const CopyGroup *group, ForecastRow *row, Cost *cost) {
        const RegistryPair *pair = registry_pair_of_any(loss->registry, &group->volumes);
        const RegistryNote *copy = NULL;

        for (size_t i = 0; i < group->volumes.length; i++)
                cost->lost_seconds =
                        max_of(cost->lost_seconds, find_lost_seconds(loss, group, group->volumes.items[i]));
        cost->outage = cost->lost_seconds == COST_ALL_DATA ? OUTAGE_MACHINE : OUTAGE_PERSON;
        if (pair) {
                const int r = recovery_check_partner(loss->registry, loss->picture, group, pair, NULL);

                if (r < 0 || !survives(loss, pair->record.partner.machine))
                        return r == -ENOMEM ? r : 0;
                return go_on_at(loss, group, pair->record.partner.machine, "its mirror has all its data there", row,
                                cost);
        }
        if (group->recover_after > 0 && recovery_choose(loss->registry, loss->picture, group, &copy, NULL) == -ENOMEM)
                return -ENOMEM;
        if (!copy || !survives(loss, copy->machine))
                return 0;
        return go_on_at(loss, group, copy->machine, "its data recovers by itself from the copy there", row, cost);
}

/*
 * Returns false if no instance that works is left. An instance may confirm a write once one other has it, so the loss
 * of several at once may cost what only these had.
 */
static bool judge_replicas(const Loss *loss, const Replicas *replicas, Cost *cost) {
        const PictureUnit *unit = replicas->items[0].unit;
        size_t left = 0, lost = 0;
        bool loses_role = false;

        replicas_foreach (replicas, replica) {
                const bool is_lost = replica->home && !survives(loss, replica->home);

                left += replica->works && !is_lost;
                lost += is_lost;
                loses_role |= is_lost && replica->roles > 0;
        }
        if (left == 0)
                return false;
        cost->relies_on_role = lost > 1;
        if (!unit_networking_main_role(&unit->requirements->networking))
                return true;
        if (schedule_role_fate(loss->picture, unit, loss->machines) == ROLE_ENDS)
                cost->outage = OUTAGE_MACHINE;
        else if (loses_role)
                cost->outage = OUTAGE_ROLE;
        return true;
}

static int judge_row(const Loss *loss, const RegistryUnit *unit, ForecastRow *row, Cost *cost) {
        _cleanup_copy_group_ CopyGroup group = {0};
        _cleanup_replicas_ Replicas replicas = {0};

        if (row->homeless && copy_group_of_unit(loss->picture, row->unit, &group) < 0)
                return -ENOMEM;
        if (group.volumes.length > 0 &&
            replicas_find(loss->registry, loss->picture, group.volumes.items[0], &replicas) < 0)
                return -ENOMEM;
        if (replicas.pattern && judge_replicas(loss, &replicas, cost))
                return 0;
        if (group.volumes.length > 0 && group.recover_after == 0 && !replicas.pattern &&
            schedule_role_fate(loss->picture, picture_unit(loss->picture, row->unit), loss->machines) != ROLE_ENDS) {
                cost->outage = OUTAGE_ROLE;
                cost->relies_on_role = true;
                return 0;
        }
        if (group.volumes.length > 0)
                return judge_data(loss, &group, row, cost);
        if (!*cost->application.text || unit->desired != UNIT_LAUNCHED || registry_is_done(loss->registry, unit) ||
            (!row->homeless && !row->to) || has_other_instance(loss, row->unit)) /* a global unit goes nowhere */
                return 0;
        cost->outage = row->homeless ? OUTAGE_MACHINE : OUTAGE_MOVES;
        cost->seconds = failover_seconds(&registry_machine(loss->registry, row->from)->record);
        return 0;
}

static int add_cost(Costs *costs, const Cost *cost) {
        for (size_t i = 0; i < costs->length; i++) {
                Cost *known = &costs->items[i];

                if (!str_equals(known->application.text, cost->application.text))
                        continue;
                known->outage = max_of(known->outage, cost->outage);
                known->relies_on_role |= cost->relies_on_role;
                known->seconds = max_of(known->seconds, cost->seconds);
                known->lost_seconds = max_of(known->lost_seconds, cost->lost_seconds);
                return 0;
        }
        if (array_reserve(&costs->items, &costs->capacity, costs->length + 1) < 0)
                return -ENOMEM;
        costs->items[costs->length++] = *cost;
        return 0;
}

static void mark_guarded(const Loss *loss, Costs *costs) {
        map_foreach (registry_units(loss->registry), entry) {
                const RegistryUnit *unit = entry->value;
                const PictureUnit *known = picture_unit(loss->picture, unit->name);
                ApplicationName application;

                if (unit->desired != UNIT_LAUNCHED || !known || known->requirements->copying.recover_after == 0)
                        continue;
                application = recorder_application_of(unit->text);
                for (size_t i = 0; i < costs->length; i++)
                        costs->items[i].needs_majority |=
                                str_equals(costs->items[i].application.text, application.text);
        }
}

int costs_find(const Loss *loss, Forecast *forecast, Costs *costs) {
        for (size_t i = 0; i < forecast->length; i++) {
                ForecastRow *row = &forecast->rows[i];
                const RegistryUnit *unit = registry_unit(loss->registry, row->unit);
                const bool was_homeless = row->homeless;
                Cost cost = {0};

                if (!unit || !row->from || !string_list_contains(loss->machines, row->from))
                        continue;
                cost.application = recorder_application_of(unit->text);
                if (judge_row(loss, unit, row, &cost) < 0 || (*cost.application.text && add_cost(costs, &cost) < 0))
                        return -ENOMEM;
                forecast->homeless -= was_homeless && !row->homeless;
        }
        mark_guarded(loss, costs);
        return 0;
}
