/*
 * The engine's events. A write may be refused, or be taken without an answer. So the engine notes what it expects of each
 * write, and before its next plan records what the mirror confirms.
 */
#include "base/json.h"
#include "fleet/engine-internal.h"
#include "fleet/recovery/story.h"
#include "fleet/registry/copies.h"
#include "fleet/registry/recorder.h"
#include "fleet/registry/runs.h"

/* ---- machines ---- */

/* The action is NULL if nothing is new. `machine` and `latest` may be NULL. */
static Event judge_presence(const Engine *engine, const RegistryMachine *machine, const ChronicleBatch *latest) {
        const Whereabouts before = latest ? latest->whereabouts : WHEREABOUTS_REMOVED;

        if (before == WHEREABOUTS_UNKNOWN)
                return (Event){0};
        if (machine && machine->present) {
                if (!latest && machine->registered <= engine->recording_began)
                        return (Event){.action = "registered",
                                       .phrase = "is in the cluster",
                                       .reason = "the record of events begins here"};
                if (before == WHEREABOUTS_REMOVED)
                        return (Event){.action = "joined",
                                       .phrase = "joined the cluster",
                                       .reason = "its fleet daemon has registered"};
                if (before == WHEREABOUTS_AWAY)
                        return (Event){.action = "returned",
                                       .phrase = "came back",
                                       .reason = "it reports to the cluster again"};
                return (Event){.action = latest->registered == machine->registered ? NULL : "registered",
                               .phrase = "registered again",
                               .reason = "it or its fleet daemon was restarted, or the store was away"};
        }
        if (before != WHEREABOUTS_REMOVED && !(machine && machine->listed))
                return (Event){
                        .action = "removed", .phrase = "was removed", .reason = "the cluster no longer lists it"};
        if (before != WHEREABOUTS_HERE)
                return (Event){0};
        if (machine->signed_off)
                return (Event){.action = "stopped",
                               .phrase = "signed off",
                               .reason = machine->rebooting ? "it reboots for an update"
                                                            : "it or its fleet daemon was shut down"};
        return (Event){.action = "lost", .phrase = "was lost", .reason = "it has stopped reporting to the cluster"};
}

/* Returns whether a write is under way. */
static bool record_machine(Engine *engine, const char *id) {
        const ChronicleBatch *latest = map_get(&recorder_chronicle(engine->registry)->latest, slice_from(id));
        Event event = judge_presence(engine, registry_machine(engine->registry, id), latest);
        const Usec hold = engine_hold_of(engine, id);

        if (!event.action)
                return false;
        if (str_equals(event.action, "lost") && engine->now < hold) { /* it may only have missed the store */
                engine->presence_next = min_of(engine->presence_next, hold);
                return false;
        }
        event.subject = id;
        recorder_add_presence(engine->registry, &event);
        engine->presence_next = 0;
        return true;
}

void engine_record_machines(Engine *engine) {
        const Map *latest = &recorder_chronicle(engine->registry)->latest,
                  *machines = registry_machines(engine->registry);

        if (engine->now < engine->presence_next || !recorder_takes_presence(engine->registry))
                return;
        engine->presence_next = USEC_INFINITY;
        /* In a cluster that an earlier release has run, the machines have not joined just now. */
        if (latest->length == 0 && registry_units(engine->registry)->length > 0)
                engine->recording_began = engine->lease_index;
        map_foreach (machines, entry)
                if (record_machine(engine, ((const RegistryMachine *)entry->value)->id))
                        return;
        map_foreach (latest, entry)
                if (record_machine(engine, ((const ChronicleBatch *)entry->value)->machine))
                        return;
}

/* ---- what is expected ---- */

/* Adds the members of `news`, which it takes, and the time of the decision. Without memory the event is missing. */
static void expect(const Engine *engine, json_t **all, const char *name, json_t *news) {
        (void)json_object_set_new(news, "time", json_integer(recorder_time(engine->registry)));
        *all = *all ?: json_object();
        if (json_object_get(*all, name))
                (void)json_object_update_new(json_object_get(*all, name), news);
        else
                (void)json_object_set_new(*all, name, news);
}

void engine_expect_step(Engine *engine, const PlanStep *step) {
        const RegistryUnit *unit = registry_unit(engine->registry, step->unit);
        const json_t *known = json_object_get(engine->expected.places, step->unit);

        /* A hand-over is recorded when it ends, by the leader of that time. */
        if (step->kind == PLAN_SCHEDULE)
                expect(engine, &engine->expected.places, step->unit, json_pack("{ss}", "to", step->machine_id));
        else if (step->kind == PLAN_UNSCHEDULE && !known)
                expect(engine, &engine->expected.places, step->unit,
                       json_pack("{ss,ss,sb,ss?}", "from", step->machine_id, "why", step->reason ?: "", "failed",
                                 step->after_failure, "source", unit ? unit->source : NULL));
}

static void record_place(Engine *engine, const RegistryUnit *unit, const json_t *expected) {
        const char *from = json_text(expected, "from"), *why = json_text(expected, "why");
        const char *source = json_text(expected, "source"), *here = unit->machine;
        const PictureUnit *pictured = picture_unit(&engine->cluster->picture, unit->name);
        const EventClass class = json_flag(expected, "failed") ? EVENT_CLASS_FAILURES : EVENT_CLASS_UNITS;
        Event event = {.time = (WallUsec)json_amount(expected, "time"),
                       .type = "unit",
                       .subject = unit->name,
                       .reason = why,
                       .machine = here ?: from,
                       .other = from};
        Registry *registry = engine->registry;

        if (str_equals(here ?: "", from) || (*from && str_equals(unit->source ?: "", from)))
                return; /* the store has not taken it */
        if (!here) {
                event.action = "stopped";
                if (pictured && pictured->desired != UNIT_INACTIVE && !pictured->requirements->global)
                        recorder_commit(registry, recorder_draft(registry, class, &event,
                                                                 "was taken off %s, and waits for a machine", from));
        } else if (!*from) {
                event.action = "placed";
                event.reason = unit->reason;
                recorder_commit(registry, recorder_draft(registry, class, &event, "was placed on %s", here));
        } else if (str_equals(here, source)) {
                event.action = "failed";
                recorder_commit(registry, recorder_draft(registry, EVENT_CLASS_FAILURES, &event,
                                                         "could not be moved to %s", from));
        } else {
                event.action = "moved";
                event.reason = str_equals(from, source) ? unit->reason : why;
                recorder_commit(registry,
                                recorder_draft(registry, class, &event, "was moved from %s to %s", from, here));
        }
}

void engine_expect_undo(Engine *engine, const char *unit) {
        expect(engine, &engine->expected.undos, unit, json_object());
}

static void record_undo(Engine *engine, const RegistryUnit *unit, const json_t *expected) {
        const TrialRecord *trial = registry_trial(engine->registry, unit->name);
        Event event = {.time = (WallUsec)json_amount(expected, "time"),
                       .type = "unit",
                       .subject = unit->name,
                       .action = "rolled-back"};

        if (!trial || !str_equals(unit->hash ?: "", trial->from))
                return;
        event.reason = trial->why;
        event.machine = trial->machine;
        recorder_commit(engine->registry, recorder_draft(engine->registry, EVENT_CLASS_UNITS, &event,
                                                         "was rolled back to its earlier unit file"));
}

void engine_expect_transfer(Engine *engine, const Transfer *transfer) {
        expect(engine, &engine->expected.transfers, transfer->id, json_pack("{si}", "step", (int)transfer->step));
}

static json_t *draft_transfer(Registry *registry, const Transfer *transfer, Event *event) {
        static const char *const participles[TRANSFER_KINDS] = {
                [TRANSFER_COPY] = "copied",
                [TRANSFER_MOVE] = "moved",
                [TRANSFER_REWIND] = "rewound",
                [TRANSFER_RECOVER] = "recovered",
                [TRANSFER_DISCARD] = "rid of its copy",
                [TRANSFER_MIRROR] = "mirrored",
                [TRANSFER_UNMIRROR] = "taken out of its mirror",
        };

        if (transfer->step == STEP_FAILED) {
                event->action = "failed";
                event->reason = transfer->problem;
                return recorder_draft(registry, EVENT_CLASS_FAILURES, event, "was not %s", participles[transfer->kind]);
        }
        event->action = transfer->kind == TRANSFER_REWIND ? "rolled-back" : participles[transfer->kind];
        if (transfer->kind == TRANSFER_UNMIRROR)
                event->action = "unmirrored";
        if (transfer_changes_mirroring(transfer))
                event->reason = transfer->kind == TRANSFER_MIRROR ? "its units ask for a mirror"
                                                                  : "its units no longer ask for that mirror";
        if (transfer_changes_mirroring(transfer))
                return recorder_draft(registry, EVENT_CLASS_CHANGES, event, "was %s on %s", participles[transfer->kind],
                                      transfer->to);
        if (transfer->kind == TRANSFER_MOVE && transfer->is_for_illness)
                event->reason = "its machine was ill";
        if (transfer->kind == TRANSFER_MOVE)
                return recorder_draft(registry, EVENT_CLASS_CHANGES, event, "was moved from %s to %s", transfer->from,
                                      transfer->to);
        if (transfer->kind != TRANSFER_COPY)
                return recorder_draft(registry, EVENT_CLASS_CHANGES, event, "was %s on %s from copy %s",
                                      participles[transfer->kind], transfer->to, transfer->copy);
        event->machine = transfer->from;
        event->other = transfer->to;
        event->reason = transfer->reason == COPY_DEPLOY   ? "its application is about to change"
                        : transfer->reason == COPY_EXPORT ? "it is being exported"
                                                          : NULL;
        return recorder_draft(registry, transfer->reason == COPY_EXPORT ? EVENT_CLASS_COPIES : EVENT_CLASS_CHANGES,
                              event, "was copied from %s to %s as %s", transfer->from, transfer->to, transfer->copy);
}

static void record_transfer(Engine *engine, const Transfer *transfer, TransferStep before) {
        const bool has_worked = transfer->kind == TRANSFER_COPY
                                        ? transfer->step == STEP_DONE
                                        : before == STEP_SWITCHING && !transfer_is_under_way(transfer) &&
                                                  !transfer_has_failed(transfer);
        _cleanup_free_ char *story = transfer_is_automatic(transfer) ? recovery_describe(NULL, transfer) : NULL;
        const char *volume;
        json_t *record;

        if (!has_worked && transfer->step != STEP_FAILED)
                return;
        json_object_foreach (transfer->volumes, volume, record) {
                const ApplicationName application =
                        recorder_application_of_volume(engine->registry, &engine->cluster->picture, volume);
                Event event = {.type = "volume",
                               .subject = volume,
                               .reason = story,
                               .by = *transfer->by ? transfer->by : NULL,
                               .machine = transfer->to,
                               .other = transfer->from,
                               .application = application.text};

                recorder_commit(engine->registry, draft_transfer(engine->registry, transfer, &event));
        }
}

void engine_forget_expected(Engine *engine) {
        json_decref(take_ptr(engine->expected.places));
        json_decref(take_ptr(engine->expected.undos));
        json_decref(take_ptr(engine->expected.transfers));
}

void engine_record_expected(Engine *engine) {
        const json_t *expected;
        const char *name;

        json_object_foreach (engine->expected.transfers, name, expected)
                if (registry_transfer(engine->registry, name))
                        record_transfer(engine, &registry_transfer(engine->registry, name)->record,
                                        (TransferStep)json_amount(expected, "step"));
        json_object_foreach (engine->expected.undos, name, expected)
                if (registry_unit(engine->registry, name))
                        record_undo(engine, registry_unit(engine->registry, name), expected);
        json_object_foreach (engine->expected.places, name, expected)
                if (registry_unit(engine->registry, name))
                        record_place(engine, registry_unit(engine->registry, name), expected);
        engine_forget_expected(engine);
}
