/*
 * The leader's part of recovery by itself. For each guarded group whose home has no registration, or cannot read its data,
 * it orders the same transfer as "faering volume recover" when the time has come. Until then it notes in the store what
 * the group waits for.
 */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/recovery/choice.h"
#include "fleet/recovery/story.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/recorder.h"

#define RETRY (60 * USEC_PER_SEC)

enum { DUE_TOLERANCE_MSEC = 2000 }; /* the wall clock and the monotonic one are not read at the same moment */

typedef struct Wait {
        Usec until; /* 0: the recovery is held back */
        Error why;
} Wait;

void engine_note_regained(Engine *engine, Usec at) {
        engine->regained = at;
}

static uint64_t wall_msec_at(const Engine *engine, Usec at) {
        return ((Usec)recorder_time(engine->registry) + at - engine->now) / USEC_PER_MSEC;
}

/* A quick test that spares most volumes the search for their group. */
static bool may_be_absent(const Engine *engine, const char *name) {
        const RegistryVolume *volume = registry_volume(engine->registry, name);

        return volume && (engine->absences.unreadable.length > 0 ||
                          map_get(&engine->absences.all, slice_from(volume->record.machine)));
}

/* NULL also if the home only reports its illness. */
static const Absence *find_unreadable(const Engine *engine, const CopyGroup *group) {
        const Absence *absence = absences_find_unreadable(&engine->absences, group);
        const RegistryMachine *home = absence ? registry_machine(engine->registry, absence->machine) : NULL;

        return home && illness_moves_work(&home->illness) ? absence : NULL;
}

/* Finds the copy to recover from now. -EAGAIN with `wait`. */
static int judge_group(const Engine *engine, const Picture *picture, const CopyGroup *group, const Absence *absence,
                       const RegistryNote **ret_copy, Wait *wait) {
        static const char *const reasons[] = {
                [PATIENCE_NONE] = "",
                [PATIENCE_SHUTDOWN] = "it was shut down, so it has 15 minutes to come back",
                [PATIENCE_OUTAGE] = ("the cluster was without a majority, or its leader has restarted, so the machine "
                                     "has 15 minutes to come back"),
        };
        const Registry *registry = engine->registry;
        RecoveryTerms terms = {
                .after = group->recover_after, .regained = engine->regained, .drift = engine->config.drift};
        const int r = recovery_choose(registry, picture, group, ret_copy, &wait->why);
        const Absence *unreadable = find_unreadable(engine, group);
        const VolumeFence *fence;
        RecoveryDue due;

        if (r < 0)
                return r;
        if (absence->volume && !unreadable)
                return error_set(&wait->why, -EAGAIN, "%s only reports its illness", absence->machine);
        fence = registry_fence(registry, registry_volume(registry, group->volumes.items[0]));
        terms.ttl = fence->ttl_sec * USEC_PER_SEC;
        terms.is_clean = fence->is_leaving || registry_machine(registry, absence->machine)->rebooting;
        terms.unreadable_since = unreadable ? unreadable->since : 0;
        due = absence_due(absence, &terms);
        if (engine->now >= due.at)
                return 0;
        wait->until = due.at;
        return error_set(&wait->why, -EAGAIN, "%s", reasons[due.patience]);
}

int engine_check_recovery(Engine *engine, const Picture *picture, const Transfer *transfer, Error *why) {
        const char *name = json_object_iter_key(json_object_iter(transfer->volumes));
        _cleanup_copy_group_ CopyGroup group = {0};
        const RegistryNote *copy = NULL;
        const Absence *absence;
        Wait wait = {0};
        int r;

        if (!transfer_is_automatic(transfer) || transfer->step >= STEP_SWITCHING)
                return 0;
        if (copy_group_of(picture, name, &group) < 0)
                return -ENOMEM;
        absence = absences_find(&engine->absences, engine->registry, &group);
        if (!absence)
                return error_set(why, -ECANCELED, "its %s has come back in time, so nothing is lost",
                                 transfer->is_for_illness ? "disk" : "machine");
        if (transfer->step != STEP_QUEUED && transfer->step != STEP_STOPPING)
                return 0;
        /* The order may be an earlier leader's, and may have reached the store late. */
        r = judge_group(engine, picture, &group, absence, &copy, &wait);
        if (r == -ENOMEM)
                return r;
        if (wait.until > 0 && transfer->is_for_illness && find_unreadable(engine, &group)) {
                engine_look_again_at(engine, wait.until);
                return error_set(why, -EAGAIN, "it waits until %s can no longer answer", absence->machine);
        }
        if (r < 0 || !str_equals(copy->name, transfer->copy))
                return error_set(why, -ECANCELED, "the order was out of date");
        return 0;
}

/* ---- ordering ---- */

static bool is_being_recovered(const Registry *registry, const char *name) {
        map_foreach (registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->kind == TRANSFER_RECOVER && transfer_is_under_way(transfer) &&
                    json_object_get(transfer->volumes, name))
                        return true;
        }
        return false;
}

/* A recovery that has failed during this absence is tried again after a pause. An attempt with another copy does not count:
 * a newer copy has overtaken it, or it was for an earlier home. */
static int check_last_attempt(Engine *engine, const Absence *absence, const char *name, const RegistryNote *copy,
                              Wait *wait) {
        const RegistryTransfer *latest = recovery_find_latest(engine->registry, name);
        RegistryTransfer *failed;

        if (!latest || recovery_has_switched(&latest->record) || latest->created < absence->registered ||
            !str_equals(latest->record.copy, copy->name))
                return 0;
        failed = map_get(registry_transfers(engine->registry), slice_from(latest->id));
        if (failed->failed_since == 0)
                failed->failed_since = engine->now;
        if (engine->now >= failed->failed_since + RETRY)
                return 0;
        engine_look_again_at(engine, failed->failed_since + RETRY);
        return error_set(&wait->why, -EAGAIN, "the last attempt has failed, and is repeated each minute: %s",
                         failed->record.problem);
}

static int order_recovery(Engine *engine, const Picture *picture, const CopyGroup *group, const Absence *absence,
                          Wait *wait) {
        const RegistryVolume *first = registry_volume(engine->registry, group->volumes.items[0]);
        const Absence *unreadable = find_unreadable(engine, group);
        TransferOrder order = {.kind = TRANSFER_RECOVER,
                               .name = first->name,
                               .reason = COPY_REQUEST,
                               .now = recorder_time(engine->registry),
                               .random = first->index}; /* no other group has it */
        _cleanup_(transfer_deinit) Transfer transfer = {0};
        const RegistryNote *copy = NULL;
        const char *name;
        json_t *record;
        void *next;
        int r = judge_group(engine, picture, group, absence, &copy, wait);

        if (r < 0)
                return r;
        if (check_last_attempt(engine, absence, first->name, copy, wait) < 0)
                return -EAGAIN;
        order.machine = copy->machine;
        order.copy = copy->name;
        r = registry_plan_transfer(engine->registry, picture, &order, &transfer, &wait->why);
        if (r != 0)
                return r;
        /* The copy may have volumes that have left the group since. Nothing fences those. */
        json_object_foreach_safe(transfer.volumes, next, name, record) {
                if (!string_list_contains(&group->volumes, name))
                        (void)json_object_del(transfer.volumes, name);
        }
        transfer.from = copy->machine; /* another machine may claim a copy with the same ID */
        transfer.is_for_illness = unreadable;
        transfer.lost_from = (uint64_t)copy->manifest.at / USEC_PER_MSEC;
        transfer.lost_until =
                max_of(wall_msec_at(engine, (unreadable ? unreadable : absence)->since), transfer.lost_from + 1);
        return engine_count_write(engine, registry_put_transfer(engine->registry, &transfer, engine_step_done, engine));
}

/* Other daemons may have seen less of the absence, or more, so they cannot tell when the leader will act. */
static int note_wait(Engine *engine, const CopyGroup *group, const char *home, const Wait *wait) {
        const json_int_t due = wait->until > 0 ? (json_int_t)wall_msec_at(engine, wait->until) : 0;
        json_auto_t *note = json_pack("{s:I, s:s}", "dueMsec", due, "why", wait->why.text);
        _cleanup_free_ char *name = registry_group_key(REGISTRY_JOB_RECOVERY, group);
        const RegistryNote *told = name ? registry_note(registry_jobs(engine->registry), home, name) : NULL;

        if (wait->until > 0)
                engine_look_again_at(engine, wait->until);
        if (!name || !note) /* the API then goes by its own mirror */
                return 0;
        if (told && str_equals(json_text(told->json, "why"), wait->why.text) &&
            llabs((json_int_t)json_amount(told->json, "dueMsec") - due) < DUE_TOLERANCE_MSEC)
                return 0;
        return engine_count_write(
                engine, registry_put_note(engine->registry, home, REGISTRY_JOBS, name, note, engine_step_done, engine));
}

/* The first volume of a group speaks for it. */
static int tend_volume(Engine *engine, const Picture *picture, const char *name) {
        _cleanup_copy_group_ CopyGroup group = {0};
        const Absence *absence;
        Wait wait = {0};
        int r;

        if (!may_be_absent(engine, name) || is_being_recovered(engine->registry, name))
                return 0;
        if (copy_group_of(picture, name, &group) < 0)
                return -ENOMEM;
        absence = absences_find(&engine->absences, engine->registry, &group);
        if (registry_pair_of_any(engine->registry,
                                 &group.volumes)) /* its partner takes over, or else a person decides */
                return 0;
        if (!absence || group.recover_after == 0 || !str_equals(group.volumes.items[0], name))
                return 0;
        r = order_recovery(engine, picture, &group, absence, &wait);
        if (r >= 0 || r == -ENOMEM)
                return r;
        return note_wait(engine, &group, absence->machine, &wait);
}

int engine_tend_recoveries(Engine *engine, const Picture *picture) {
        if (picture->with_guards == 0)
                return 0;
        map_foreach (registry_volumes(engine->registry), entry)
                if (engine->writing < WRITES_AT_ONCE && /* otherwise those writes bring the next pass */
                    tend_volume(engine, picture, ((const RegistryVolume *)entry->value)->name) < 0)
                        return -ENOMEM;
        return 0;
}
