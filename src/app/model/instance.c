/* Reads fleet's list of instances. */
#include "app/model/instance.h"

#include <errno.h>

#include "base/json.h"

/* `row` may be NULL. */
static Instance read_instance(const char *app, const json_t *row) {
        static const char *const trial_states[] = {"", "running", "passed", "undone"};
        const json_t *trial = json_object_get(row, "trial");
        const char *desired = json_text(row, "desired");
        Instance instance = {
                .exists = row,
                .unit = json_text(row, "name"),
                .hash = json_text(row, "hash"),
                .is_timer = str_ends_with(json_text(row, "name"), ".timer"),
                .desired = UNIT_INACTIVE,
                .is_global = json_object_get(row, "places"),
                .rolling_to = json_text(row, "rollingTo"),
                .machine = json_text(row, "machine"),
                .address = json_text(row, "address"),
                .is_present = json_flag(row, "present"),
                .waiting = json_text(row, "waiting"),
                .needs_decision = json_flag(row, "needsDecision"),
                .is_unplaceable = json_flag(row, "unplaceable"),
                .state = state_record_borrow(row),
                .is_done = json_flag(row, "done"),
                .is_restartable = json_flag(row, "restartable"),
                .is_restarting = json_flag(row, "restarting"),
                .trial.state = json_word(trial, "state", trial_states, ARRAY_SIZE(trial_states) - 1),
                .trial.to = json_text(trial, "to"),
                .trial.why = json_text(trial, *json_text(trial, "detail") ? "detail" : "why"),
                .trial.machine = json_text(trial, "machine"),
                .trial.is_too_slow = json_flag(trial, "tooSlow"),
                .row = row,
        };

        (void)unit_state_from_string(desired, &instance.desired, NULL);
        instance.service = instance_service_of(app, instance.unit, &instance.number);
        instance.is_one_off = app_number_is_one_off(instance.number);
        return instance;
}

bool instance_has_finished(const Instance *instance, const char *hash) {
        return json_has_text(json_object_get(instance->row, "finishedHashes"), hash);
}

void instances_deinit(Instances *instances) {
        map_deinit(&instances->by_unit);
        free(instances->items);
        json_decref(instances->rows);
        *instances = (Instances){0};
}

static int liveliness(const Instance *instance) {
        const UnitVerdict verdict = instance_verdict(instance, SERVICE_LASTING);

        return verdict_is_running(&verdict) ? 2 : !instance_has_stopped(instance);
}

/* A restart is asked of all machines at once, so each must take it. Returns the instance that stands for the unit. */
static Instance *add_places(Instances *instances, const char *app, const Instance *unit) {
        const json_t *places = json_object_get(unit->row, "places");
        Instance *first = &instances->items[instances->length], *best = first;
        bool is_restartable = true;

        for (size_t i = 0; i < json_array_size(places); i++)
                is_restartable &= json_flag(json_array_get(places, i), "restartable");
        for (size_t i = 0; i < json_array_size(places); i++) {
                Instance *place = &instances->items[instances->length++];

                *place = read_instance(app, json_array_get(places, i));
                place->is_global = true;
                place->rolling_to = unit->rolling_to;
                place->is_restartable = is_restartable;
                if (liveliness(place) > liveliness(best))
                        best = place;
        }
        if (json_array_size(places) > 0)
                return best;
        *first = *unit;
        if (unit->is_global && unit->desired != UNIT_INACTIVE) {
                first->waiting = "it is global, and no machine can run it";
                first->is_unplaceable = true;
        }
        instances->length++;
        return first;
}

int instances_read(Instances *instances, const char *app, json_t *rows) {
        size_t most = 1;

        instances_deinit(instances);
        for (size_t i = 0; i < json_array_size(rows); i++)
                most += 1 + json_array_size(json_object_get(json_array_get(rows, i), "places"));
        instances->rows = json_incref(rows);
        instances->items = calloc(most, sizeof(*instances->items));
        if (!instances->items)
                return -ENOMEM;
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const Instance unit = read_instance(app, json_array_get(rows, i));

                if (map_put(&instances->by_unit, slice_from(unit.unit), add_places(instances, app, &unit), NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

const Instance *instances_find(const Instances *instances, const char *unit) {
        const Instance *found = map_get(&instances->by_unit, slice_from(unit));
        static Instance absent;

        if (!found && !absent.unit)
                absent = read_instance("", NULL);
        return found ?: &absent;
}

bool instance_has_run(const Instance *instance) {
        const StateRecord *state = &instance->state;

        return instance->desired == UNIT_LOADED && !state->launched && str_equals(state->active, "activating") &&
               !str_starts_with(state->sub, "auto-restart");
}

bool instance_finishes_run(const Instance *instance) {
        return instance_has_run(instance) && instance->state.spares_runs &&
               !str_equals(instance->state.hash, instance->hash);
}

UnitVerdict instance_verdict(const Instance *instance, ServiceKind kind) {
        const StateRecord *state = &instance->state;
        const bool ends = kind != SERVICE_LASTING && !instance->is_timer;
        UnitVerdict verdict;

        if (instance->is_done)
                return verdict_of_reason(REASON_FINISHED, "");
        if (instance->desired != UNIT_LAUNCHED &&
            !(ends && kind == SERVICE_SCHEDULED && instance->desired == UNIT_LOADED))
                return verdict_of_reason(REASON_NOT_STARTED, "");
        if (*instance->waiting || !*state->hash)
                return verdict_of_reason(instance->is_unplaceable ? REASON_UNPLACEABLE : REASON_WAITS,
                                         instance->waiting);
        if (instance_finishes_run(instance))
                return verdict_of_reason(REASON_AT_WORK, "this run has an earlier version");
        if (!str_equals(state->hash, instance->hash) || instance->is_restarting) /* the earlier run goes on */
                return str_starts_with(state->progress, PROGRESS_WAITING)
                               ? verdict_of_reason(REASON_HELD, state->progress)
                               : verdict_of_reason(REASON_BEGINS, "");
        verdict = unit_verdict(state, ends);
        if (verdict.kind == VERDICT_DONE && kind == SERVICE_JOB) /* its record comes first */
                return verdict_of_reason(REASON_ENDING, "");
        return verdict;
}

bool instance_has_stopped(const Instance *instance) {
        const char *active = instance->state.active;

        return !instance->state.launched &&
               (!*active || str_equals(active, "inactive") || str_equals(active, "failed"));
}
