/* The engine's part of transfers: it carries out the decisions of fleet/copy/steps.c, one write for each in a pass. */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/registry/copies.h"

enum { STEADY_SEC = 3 }; /* a program that cannot use its data may still run for a moment */

static int prove(Engine *engine, const Picture *picture, RegistryTransfer *known, Proof *ret) {
        _cleanup_copy_group_ CopyGroup group = {0};
        Usec steady;

        if (copy_group_of(picture, json_object_iter_key(json_object_iter(known->record.volumes)), &group) < 0)
                return -ENOMEM;
        *ret = registry_prove(engine->registry, &group, known->record.to, DEMAND_PORTS);
        engine->proving = true;
        known->well_since = *ret == PROOF_PASSED ? known->well_since ?: engine->now : 0;
        steady = known->well_since + STEADY_SEC * USEC_PER_SEC;
        if (*ret == PROOF_PASSED && engine->now < steady) {
                engine_look_again_at(engine, steady);
                *ret = PROOF_PENDING;
        }
        return 0;
}

static void note_step(Engine *engine, const TransferCase *known, const Transfer *next) {
        _cleanup_free_ char *text = str_printf("%s %s of volume %s: %s%s%s", transfer_kind_names[next->kind], next->id,
                                               known->volumes[0].name, transfer_step_names[next->step],
                                               *next->problem ? "; " : "", next->problem);

        if (text)
                engine->events->note(engine->userdata, text);
}

static int judge(Engine *engine, const Picture *picture, const TransferCase *known, Proof proof,
                 TransferAction *action) {
        int r = engine_check_recovery(engine, picture, known->transfer, &action->why);

        if (r == 0)
                r = engine_check_relief(engine, known->transfer, &action->why);
        if (r == -EAGAIN)
                return 0;
        if (r != -ECANCELED)
                return r < 0 ? r : transfer_judge(known, proof, action);
        (void)transfer_cancel(known->transfer, &action->next, NULL); /* it is before the switch */
        action->kind = ACTION_WRITE;
        action->next.problem = action->why.text;
        return 0;
}

static int tend_transfer(Engine *engine, const Picture *picture, RegistryTransfer *transfer) {
        _cleanup_transfer_action_ TransferAction action = {0};
        _cleanup_transfer_case_ TransferCase known = {0};
        Proof proof = PROOF_PENDING;

        if ((transfer->record.step == STEP_PROVING && prove(engine, picture, transfer, &proof) < 0) ||
            registry_transfer_case(engine->registry, transfer, &known) < 0 ||
            judge(engine, picture, &known, proof, &action) < 0)
                return -ENOMEM;
        if (action.kind == ACTION_WRITE_VOLUME)
                return engine_count_write(engine, registry_put_volume(engine->registry, action.volume, &action.record,
                                                                      engine_step_done, engine));
        if (action.kind == ACTION_WAIT)
                return 0;
        if (!str_equals(action.next.id, transfer->id)) /* a new part */
                return engine_count_write(
                        engine, registry_put_transfer(engine->registry, &action.next, engine_step_done, engine));
        note_step(engine, &known, &action.next);
        engine_expect_transfer(engine, &transfer->record);
        return engine_count_write(engine,
                                  registry_put_transfer(engine->registry, &action.next, engine_step_done, engine));
}

static bool may_be_held(const Engine *engine, const char *name) {
        map_foreach (registry_transfers(engine->registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (!transfer->json || (transfer_is_under_way(transfer) && transfer->step != STEP_QUEUED &&
                                        transfer_replaces_data(transfer) && json_object_get(transfer->volumes, name)))
                        return true;
        }
        return false;
}

/* A former leader's write may arrive after its transfer was undone. The home's mark decides whether units can run again. */
static int let_go_of_orphans(Engine *engine) {
        map_foreach (registry_volumes(engine->registry), entry) {
                const RegistryVolume *volume = entry->value;
                VolumeRecord next = volume->record;

                if (next.state != VOLUME_HELD || !str_equals(next.epoch, registry_epoch(engine->registry)) ||
                    may_be_held(engine, volume->name))
                        continue;
                next.state = VOLUME_SETTLED;
                if (engine_count_write(engine, registry_put_volume(engine->registry, volume->name, &next,
                                                                   engine_step_done, engine)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

bool engine_has_transfers(const Engine *engine) {
        map_foreach (registry_transfers(engine->registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && !transfer_has_ended(transfer))
                        return true;
        }
        return false;
}

int engine_tend_transfers(Engine *engine, const Picture *picture) {
        engine->proving = false;
        map_foreach (registry_transfers(engine->registry), entry) {
                RegistryTransfer *transfer = entry->value;

                /* if there are too many writes, they bring the next pass */
                if (transfer->record.json && !transfer_has_ended(&transfer->record) &&
                    engine->writing < WRITES_AT_ONCE && tend_transfer(engine, picture, transfer) < 0)
                        return -ENOMEM;
        }
        return let_go_of_orphans(engine);
}
