/*
 * The engine's part of ill machines: it carries out the fates of fleet/relief/fate.h. Data that cannot be read is left to
 * engine-recovery.c.
 *
 * A unit that leaves for an illness which it may have caused gets a record, and does not leave the next machine for the
 * same reason. The record goes when the first machine has stayed ill without the unit, since that clears the unit.
 */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/registry/recorder.h"
#include "fleet/relief/fate.h"
#include "fleet/schedule/move.h"
#include "fleet/schedule/teams.h"
#include "fleet/unit/volume-name.h"

#define MINUTE (60 * USEC_PER_SEC)

#define CLEARED_AFTER (45 * USEC_PER_SEC) /* longer than a machine's verdict outlasts its last symptom */
#define REST_MAX (90 * USEC_PER_SEC)      /* for a stop, the end of a lock, and an election */
#define OVERLOAD_REMEMBERED (60 * MINUTE)
#define FILLING_REMEMBERED (MINUTE * 24 * 60)

/* After a move that has failed. Each attempt may stop the service. */
#define RETRY_FIRST (10 * USEC_PER_SEC)
#define RETRY_MAX (10 * MINUTE)
#define FAILURES_COUNT_FOR (60 * MINUTE)

/* ---- records ---- */

static Usec life_of(IllnessSet ill) {
        return ill & ILLNESS_BIT(ILLNESS_DISK_FULL) ? FILLING_REMEMBERED : OVERLOAD_REMEMBERED;
}

static int put_record(Engine *engine, const RegistryRelief *record) {
        return engine_count_write(
                engine, registry_put_relief(engine->registry, record, life_of(record->ill), engine_step_done, engine));
}

static int drop_record(Engine *engine, const char *unit) {
        return engine_count_write(engine, registry_drop_relief(engine->registry, unit, engine_step_done, engine));
}

/* What the unit is blamed for already stays, so that it cannot wander by two illnesses in turn. */
static int note_unit(Engine *engine, const PictureUnit *unit, IllnessSet ill, bool is_resting) {
        const RegistryRelief *earlier = registry_relief(engine->registry, picture_unit_name(unit));
        const RegistryRelief record = {.unit = unit->name->text,
                                       .machine = unit->target->id,
                                       .ill = ill | (earlier ? earlier->ill : 0),
                                       .is_resting = is_resting};

        return ill ? put_record(engine, &record) : 0;
}

/* A unit that keeps its second machine ill must not move on just because its record has expired. */
static int keep_record(Engine *engine, const RegistryRelief *record) {
        const Usec due = record->seen + life_of(record->ill) / 2;

        if (engine->now < due) {
                engine_look_again_at(engine, due);
                return 0;
        }
        return put_record(engine, record);
}

/* A disk that they have filled stays full, so that proves nothing about the unit. */
static bool has_left_files(const Engine *engine, const PictureUnit *unit) {
        const StringList *volumes = &unit->requirements->volumes;

        for (size_t i = 0; i < volumes->length; i++) {
                const RegistryTransfer *move = fate_find_move(engine->registry, volumes->items[i]);

                if (volume_is_path(volumes->items[i]) || (move && !transfer_has_ended(&move->record)))
                        return true;
        }
        return false;
}

static bool has_left(const Engine *engine, const Picture *picture, const RegistryRelief *record) {
        const PictureUnit *unit = picture_unit(picture, record->unit);

        if (!unit || !unit->target)
                return false;
        if (record->ill & ILLNESS_BIT(ILLNESS_DISK_FULL) && has_left_files(engine, unit))
                return false;
        if (!str_equals(unit->target->id, record->machine))
                return !registry_state(engine->registry, record->machine, record->unit);
        return siblings_survey(engine->registry, picture, unit, record->ill).has_holder;
}

static int tend_blame(Engine *engine, const Picture *picture, RegistryRelief *record) {
        const Illness *illness = registry_illness(registry_machine(engine->registry, record->machine));

        if (!(illness->ill & record->ill) || !has_left(engine, picture, record)) {
                record->cleared = 0;
                return 0;
        }
        if (record->cleared == 0)
                record->cleared = engine->now;
        if (engine->now >= record->cleared + CLEARED_AFTER)
                return drop_record(engine, record->unit);
        engine_look_again_at(engine, record->cleared + CLEARED_AFTER);
        return 0;
}

/* A rest that has had its chance leaves its record, so that it is not repeated. One that was cut short does not. */
static int tend_rest(Engine *engine, const Picture *picture, const RegistryRelief *record) {
        const PictureUnit *unit = picture_unit(picture, record->unit);
        const bool is_there = unit && unit->target && str_equals(unit->target->id, record->machine);
        _cleanup_fate_ Fate fate = {0};
        RegistryRelief ended = *record;

        if (is_there && !unit->target->present) /* a machine that flaps goes on where it was */
                return 0;
        if (is_there && fate_judge(engine->registry, picture, unit, &fate) < 0)
                return -ENOMEM;
        if (fate.kind == FATE_RESTS && fate.harms & ILLNESSES_OF_BROKEN_DISK)
                return 0;
        if (fate.kind == FATE_RESTS && engine->now < record->seen + REST_MAX) {
                engine_look_again_at(engine, record->seen + REST_MAX);
                return 0;
        }
        if (fate.kind == FATE_NO_REFUGE || !is_there)
                return drop_record(engine, record->unit);
        ended.is_resting = false;
        return put_record(engine, &ended);
}

static int tend_records(Engine *engine, const Picture *picture) {
        map_foreach (registry_reliefs(engine->registry), entry) {
                RegistryRelief *record = entry->value;

                if (record->seen < engine->figures.leads_since) /* an earlier lead has not watched all of the time */
                        record->cleared = 0;
                if (record->seen == 0 || record->seen < engine->figures.leads_since)
                        record->seen = engine->now;
                if (engine->writing >= WRITES_AT_ONCE) /* those writes bring the next pass */
                        return 0;
                if ((record->is_resting ? tend_rest(engine, picture, record) : tend_blame(engine, picture, record)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- units without data ---- */

static int move_unit(Engine *engine, Picture *picture, PictureUnit *unit, const Fate *fate) {
        _cleanup_free_ char *reason = str_printf("machine %s %s", unit->target->id, illness_phrase(fate->harms));

        if (!reason || note_unit(engine, unit, illness_blame(fate->harms), false) < 0)
                return -ENOMEM;
        if (fate->is_useless)
                return schedule_move_at_once(picture, unit, fate->to, reason, &engine->plan);
        return schedule_move(picture, unit, fate->to, reason, &engine->plan);
}

/* ---- units with data ---- */

/* IDs begin with their time, so a new leader finds the same as the last. */
static bool was_ordered_within(const Engine *engine, const Transfer *transfer, Usec time) {
        char oldest[COPY_ID_SIZE];

        copy_id_make(recorder_time(engine->registry) - (WallUsec)time, 0, oldest);
        return strcmp(transfer->id, oldest) >= 0;
}

/* The time from one attempt to the next doubles with each recent failure. */
static bool may_try_move(Engine *engine, const Fate *fate) {
        const char *volume = fate->group.volumes.items[0];
        const RegistryTransfer *last = fate_find_move(engine->registry, volume);
        Usec pause = RETRY_FIRST / 2;

        if (!last || !transfer_has_failed(&last->record))
                return true;
        map_foreach (registry_transfers(engine->registry), entry) {
                const Transfer *other = &((const RegistryTransfer *)entry->value)->record;

                if (other->is_for_illness && transfer_has_failed(other) && json_object_get(other->volumes, volume) &&
                    was_ordered_within(engine, other, FAILURES_COUNT_FOR))
                        pause = min_of(2 * pause, RETRY_MAX);
        }
        if (!was_ordered_within(engine, &last->record, pause))
                return true;
        engine_look_again_at(engine, engine->now + RETRY_FIRST / 2);
        return false;
}

/* `ordered` has the first volume of each group that this pass has looked at. */
static int move_group(Engine *engine, const Picture *picture, const PictureUnit *unit, const Fate *fate,
                      StringList *ordered) {
        const RegistryVolume *first = registry_volume(engine->registry, fate->group.volumes.items[0]);
        const TransferOrder order = {.kind = TRANSFER_MOVE,
                                     .name = first->name,
                                     .machine = fate->to->id,
                                     .copy = "",
                                     .reason = COPY_REQUEST,
                                     .now = recorder_time(engine->registry),
                                     .random = first->index}; /* no other group has it */
        _cleanup_(transfer_deinit) Transfer transfer = {0};
        int r;

        if (string_list_contains(ordered, first->name) || !may_try_move(engine, fate))
                return 0;
        if (string_list_add(ordered, first->name) < 0)
                return -ENOMEM;
        r = registry_plan_transfer(engine->registry, picture, &order, &transfer, NULL);
        if (r != 0) /* what is in its way changes the mirror when it ends */
                return r == -ENOMEM ? r : 0;
        transfer.is_for_illness = true;
        if (note_unit(engine, unit, illness_blame(fate->harms), false) < 0)
                return -ENOMEM;
        return engine_count_write(engine, registry_put_transfer(engine->registry, &transfer, engine_step_done, engine));
}

int engine_check_relief(const Engine *engine, const Transfer *transfer, Error *why) {
        const RegistryMachine *to = registry_machine(engine->registry, transfer->to);
        const RegistryMachine *home = registry_machine(engine->registry, transfer->from);

        if (!transfer->is_for_illness || transfer->kind != TRANSFER_MOVE)
                return 0;
        /* While the volumes are held, their home cannot report that they are unreadable. */
        if (transfer->step == STEP_STOPPING && !transfer_hands_over(transfer) &&
            registry_illness(home)->ill & ILLNESS_BIT(ILLNESS_DISK_HANGS))
                return error_set(why, -ECANCELED, "its services cannot stop, because a disk hangs");
        if (transfer->step > STEP_SENDING)
                return 0;
        if (home && home->present && !illness_moves_work(registry_illness(home)))
                return error_set(why, -ECANCELED, "its machine is no longer ill");
        if (!to || !to->present || registry_illness(to)->ill & ILLNESSES_OF_DISK)
                return error_set(why, -ECANCELED, "the machine that was to get it is away or ill");
        return 0;
}

/* ---- a pass ---- */

static int relieve_unit(Engine *engine, Picture *picture, PictureUnit *unit, StringList *ordered) {
        const RegistryRelief *record = registry_relief(engine->registry, picture_unit_name(unit));
        _cleanup_fate_ Fate fate = {0};

        if (fate_judge(engine->registry, picture, unit, &fate) < 0)
                return -ENOMEM;
        if (fate.kind == FATE_WANDERED)
                return keep_record(engine, fate.record);
        if (fate.kind == FATE_RESTS && !(record && record->is_resting))
                return note_unit(engine, unit, fate.harms | illness_blame(fate.harms), true);
        if (fate.kind != FATE_MOVES || !fate.to)
                return 0;
        if (fate.group.volumes.length > 0)
                return move_group(engine, picture, unit, &fate, ordered);
        return move_unit(engine, picture, unit, &fate);
}

static bool is_in_plan(const Engine *engine, const PictureUnit *unit) {
        for (size_t i = 0; i < engine->plan.length; i++)
                if (str_equals(engine->plan.steps[i].unit, picture_unit_name(unit)))
                        return true;
        return false;
}

int engine_relieve(Engine *engine, Picture *picture) {
        _cleanup_string_list_ StringList ordered = {0};

        engine->has_ill_machine = registry_has_ill_machine(engine->registry);
        if (tend_records(engine, picture) < 0)
                return -ENOMEM;
        for (size_t i = 0; engine->has_ill_machine && i < picture->units.length; i++) {
                PictureUnit *unit = picture->units.items[i];

                if (engine->writing >= WRITES_AT_ONCE)
                        return 0;
                if (!unit->target || unit->target->shape < SHAPE_ILL || unit->requirements->global ||
                    is_in_plan(engine, unit))
                        continue;
                if (relieve_unit(engine, picture, unit, &ordered) < 0)
                        return -ENOMEM;
        }
        return 0;
}
