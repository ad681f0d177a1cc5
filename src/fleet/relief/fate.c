/*
 * A unit leaves only if the illness harms it, and only for a machine that is better off. A unit with data goes with its
 * whole group, and only if that has asked for automatic recovery.
 */
#include "fleet/relief/fate.h"

#include <errno.h>

#include "fleet/recovery/choice.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/recorder.h"
#include "fleet/registry/runs.h"
#include "fleet/schedule/homes.h"
#include "fleet/schedule/teams.h"
#include "fleet/unit/application-keys.h"

const char *const fate_words[FATE_KINDS] = {
        [FATE_UNHARMED] = "",         [FATE_MOVES] = "moves",         [FATE_RECOVERS] = "recovers",
        [FATE_RESTS] = "rests",       [FATE_SPARE] = "spare",         [FATE_NO_REFUGE] = "no-refuge",
        [FATE_WANDERED] = "wandered", [FATE_UNGUARDED] = "unguarded", [FATE_STAYS] = "stays",
};

void fate_deinit(Fate *fate) {
        copy_group_deinit(&fate->group);
}

/* ---- units that go together ---- */

typedef struct Party {
        bool is_wanted;    /* one of them is launched, and has not finished for good */
        bool has_own_unit; /* somebody has written one by hand */
        bool has_idle;     /* one should run, and does not */
        bool has_busy_job; /* one would have to run again from its start */
        bool uses_network;
        bool must_stop_first; /* one has OnPartition=stop */
} Party;

static void survey_unit(const Registry *registry, const PictureUnit *unit, const char *machine, Party *party) {
        const RegistryUnit *known = registry_unit(registry, picture_unit_name(unit));
        const RegistryState *state;
        UnitVerdict verdict;

        if (unit->desired == UNIT_INACTIVE || !known || !registry_unit_is_complete(known))
                return;
        party->has_own_unit |= !*recorder_application_of(known->text).text;
        party->uses_network |= unit->requirements->networking.n_networks > 0;
        party->must_stop_first |= unit->requirements->stop_on_partition;
        if (unit->desired != UNIT_LAUNCHED || registry_is_done(registry, known))
                return;
        state = registry_state(registry, machine, known->name);
        verdict = state ? registry_verdict(known, &state->record) : verdict_of_reason(REASON_BEGINS, "");
        if (verdict.reason == REASON_EXITED || verdict.reason == REASON_INTERRUPTED) /* a move would start it again */
                return;
        party->is_wanted = true;
        party->has_idle |= !verdict_is_running(&verdict) && verdict.kind != VERDICT_DONE;
        party->has_busy_job |= unit->requirements->once && verdict_is_running(&verdict);
}

static Party survey(const Registry *registry, const PictureUnits *units, const char *machine) {
        Party party = {0};

        for (size_t i = 0; i < units->length; i++)
                survey_unit(registry, units->items[i], machine, &party);
        return party;
}

static const RegistryRelief *find_blame(const Registry *registry, const PictureUnits *units, const char *machine,
                                        IllnessSet harms) {
        for (size_t i = 0; i < units->length; i++) {
                const RegistryRelief *record = registry_relief(registry, picture_unit_name(units->items[i]));

                if (record && !str_equals(record->machine, machine) && record->ill & illness_blame(harms))
                        return record;
        }
        return NULL;
}

static const Illness *illness_of(const Registry *registry, const char *machine) {
        return registry_illness(registry_machine(registry, machine));
}

static bool is_better_off(const Registry *registry, const PictureMachine *to, const PictureMachine *from,
                          IllnessSet harms) {
        return to && to != from && to->present &&
               illness_is_better(illness_of(registry, to->id), illness_of(registry, from->id), harms);
}

/* ---- without data ---- */

static const PictureMachine *find_refuge(const Registry *registry, const Picture *picture, const PictureUnit *unit,
                                         IllnessSet harms) {
        const PictureMachine *best = NULL;

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];

                if (is_better_off(registry, machine, unit->target, harms) &&
                    schedule_is_able(picture, unit, machine, NULL) && (!best || schedule_prefers(unit, machine, best)))
                        best = machine;
        }
        return best;
}

static FateKind judge_without_data(const Registry *registry, const Picture *picture, const PictureUnit *unit,
                                   Fate *fate) {
        PictureUnit *self = picture_unit(picture, picture_unit_name(unit));
        const PictureUnits units = unit->team ? unit->team->members : (PictureUnits){.items = &self, .length = 1};
        const Party party = survey(registry, &units, unit->target->id);
        const Illness *illness = illness_of(registry, unit->target->id);
        const Duty running = party.uses_network ? DUTY_NETWORKED : DUTY_SERVICE;

        fate->harms = party.is_wanted ? illness_harms(illness, party.has_idle ? DUTY_START : running) : 0;
        if (!fate->harms)
                return FATE_UNHARMED;
        fate->is_useless = party.has_idle || fate->harms & ILLNESSES_OF_BROKEN_DISK;
        if (unit->source)
                return FATE_MOVES;
        if (!illness_moves_work(illness) || (party.has_own_unit && !illness->is_storeless))
                return FATE_STAYS;
        if (party.has_busy_job && !(fate->harms & ILLNESSES_OF_BROKEN_DISK))
                return FATE_STAYS;
        if (party.must_stop_first && !party.has_own_unit && illness_may_keep_containers(illness))
                return FATE_STAYS;
        fate->record = find_blame(registry, &units, unit->target->id, fate->harms);
        if (fate->record && !illness->is_storeless)
                return FATE_WANDERED;
        fate->to = find_refuge(registry, picture, unit, fate->harms);
        return fate->to ? FATE_MOVES : FATE_NO_REFUGE;
}

/* ---- with data ---- */

static const char *home_of(const Registry *registry, const CopyGroup *group) {
        const RegistryVolume *first = registry_volume(registry, group->volumes.items[0]);

        return first ? first->record.machine : "";
}

/* Those of its home's illnesses for which the group would leave. */
static IllnessSet find_harms_to_group(const Registry *registry, const CopyGroup *group) {
        const char *home = home_of(registry, group);
        const Illness *illness = illness_of(registry, home);
        const Party party = survey(registry, &group->users, home);
        IllnessSet harms = illness_harms(illness, party.has_idle ? DUTY_START : DUTY_DATA);

        if (!party.uses_network)
                harms &= ~ILLNESS_BIT(ILLNESS_TUNNEL);
        if (registry_group_harm(registry, group) != VOLUME_UNHARMED)
                harms |= illness->ill & ILLNESSES_OF_DISK;
        /* Its files have all their room, so a full disk does not harm them. */
        if (registry_pair_of_any(registry, &group->volumes) && illness_has_broken(illness, DISK_VOLUMES))
                harms |= illness->ill & ILLNESSES_OF_BROKEN_DISK;
        return harms;
}

RegistryTransfer *fate_find_move(const Registry *registry, const char *volume) {
        RegistryTransfer *latest = NULL;

        map_foreach (registry_transfers(registry), entry) {
                RegistryTransfer *known = entry->value;
                const Transfer *transfer = &known->record;

                if (transfer->is_for_illness && transfer->kind == TRANSFER_MOVE &&
                    json_object_get(transfer->volumes, volume) && (!latest || known->created > latest->created))
                        latest = known;
        }
        return latest;
}

/* The higher the better. The holder of the newest copy has the images, and has room for the data. */
static int rank_home(const Registry *registry, const CopyGroup *group, const PictureMachine *machine) {
        const RegistryTransfer *last = fate_find_move(registry, group->volumes.items[0]);
        const RegistryNote *copy = recovery_newest_copy(registry, group, NULL);

        if (last && transfer_has_failed(&last->record) && str_equals(last->record.to, machine->id))
                return 0;
        if (copy && str_equals(copy->machine, machine->id))
                return 3;
        return machine->shape == SHAPE_WELL ? 2 : 1;
}

/* As for a recovery, a worker gets data only if a person has named it. */
static bool may_get_data(const Registry *registry, const CopyGroup *group, const PictureMachine *machine) {
        if (machine->only_votes || machine->lacks_fence)
                return false;
        return string_list_contains(&registry_roles(registry)->trusted, machine->id) ||
               (group->to.length > 0 && machine_names_admit(&group->to, machine->hostname ? machine->hostname : ""));
}

static int find_new_home(const Registry *registry, const Picture *picture, const PictureMachine *home, Fate *fate) {
        const RegistryPair *pair = registry_pair_of_any(registry, &fate->group.volumes);
        int best = -1;

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];
                _cleanup_buffer_ Buffer why = BUFFER_INIT;
                int rank, r;

                if (pair && !(machine && str_equals(machine->id, pair->record.partner.machine) &&
                              registry_partner_is_intact(registry, pair)))
                        continue;
                if (!is_better_off(registry, machine, home, fate->harms) ||
                    !may_get_data(registry, &fate->group, machine) ||
                    illness_of(registry, machine->id)->ill & ILLNESSES_OF_DISK)
                        continue;
                rank = rank_home(registry, &fate->group, machine);
                if (rank < best || (rank == best && strcmp(machine->id, fate->to->id) > 0))
                        continue;
                r = copy_group_find_misfit(picture, &fate->group, machine->id, &why);
                if (r < 0)
                        return r;
                if (r > 0)
                        continue;
                best = rank;
                fate->to = machine;
        }
        return 0;
}

/* A person may have ordered it, too. */
static bool is_being_moved(const Registry *registry, const char *volume) {
        map_foreach (registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->kind == TRANSFER_MOVE && transfer->step <= STEP_SWITCHING &&
                    json_object_get(transfer->volumes, volume))
                        return true;
        }
        return false;
}

/* FATE_MOVES leaves the machine open. */
static FateKind judge_with_data(const Registry *registry, const PictureUnit *unit, Fate *fate) {
        const Illness *illness = illness_of(registry, unit->target->id);
        const CopyGroup *group = &fate->group;
        const Party party = survey(registry, &group->users, unit->target->id);
        const bool is_unreadable = registry_group_harm(registry, group) == VOLUME_HARM_UNREADABLE &&
                                   !registry_pair_of_any(registry, &group->volumes);

        if (!recovery_is_wanted(group) || !str_equals(home_of(registry, group), unit->target->id))
                return FATE_UNHARMED;
        fate->harms = find_harms_to_group(registry, group);
        if (!fate->harms)
                return FATE_UNHARMED;
        if (!is_unreadable && is_being_moved(registry, group->volumes.items[0]))
                return FATE_MOVES;
        if (group->recover_after == 0 || recovery_find_unguarded(group))
                return FATE_UNGUARDED;
        if (!illness_moves_work(illness))
                return FATE_STAYS;
        if (is_unreadable)
                return FATE_RECOVERS;
        if ((party.has_own_unit || party.has_busy_job) && !(fate->harms & ILLNESSES_OF_DISK))
                return FATE_STAYS;
        fate->record = find_blame(registry, &group->users, unit->target->id, fate->harms);
        return fate->record && !illness->is_storeless ? FATE_WANDERED : FATE_MOVES;
}

int fate_judge(const Registry *registry, const Picture *picture, const PictureUnit *unit, Fate *ret) {
        if (!illness_of(registry, unit->target->id)->ill || unit->desired == UNIT_INACTIVE)
                return 0;
        if (schedule_is_tied(picture, unit) && copy_group_of_unit(picture, picture_unit_name(unit), &ret->group) < 0)
                return -ENOMEM;
        if (ret->group.volumes.length > 0)
                ret->kind = judge_with_data(registry, unit, ret);
        else if (!schedule_is_tied(picture, unit))
                ret->kind = judge_without_data(registry, picture, unit, ret);
        if (ret->kind == FATE_MOVES && ret->group.volumes.length > 0 &&
            !is_being_moved(registry, ret->group.volumes.items[0])) {
                if (find_new_home(registry, picture, unit->target, ret) < 0)
                        return -ENOMEM;
                ret->kind = ret->to ? FATE_MOVES : FATE_NO_REFUGE;
        }
        if (ret->kind >= FATE_NO_REFUGE)
                siblings_relieve(registry, picture, unit, ret);
        return 0;
}
