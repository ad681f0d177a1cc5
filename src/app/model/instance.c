/* Reads fleet's list of instances. */
#include "app/model/instance.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"

AppName instance_service_of(const char *app, const char *unit, unsigned *ret_number) {
        const char *service = unit + min_of(strlen(app) + 1, strlen(unit));
        const size_t length = strcspn(service, "@");
        AppName name;

        (void)snprintf(name.text, sizeof(name.text), "%.*s", (int)length, service);
        if (ret_number)
                *ret_number = service[length] ? (unsigned)strtoul(service + length + 1, NULL, 10) : 0;
        return name;
}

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
        instance.is_one_off = instance.number == 0 || instance.number > APP_REPLICAS_MAX;
        return instance;
}

void instances_deinit(Instances *instances) {
        map_deinit(&instances->by_unit);
        free(instances->items);
        json_decref(instances->rows);
        *instances = (Instances){0};
}

int instances_read(Instances *instances, const char *app, json_t *rows) {
        instances_deinit(instances);
        instances->rows = json_incref(rows);
        instances->items = calloc(json_array_size(rows) + 1, sizeof(*instances->items));
        if (!instances->items)
                return -ENOMEM;
        for (; instances->length < json_array_size(rows); instances->length++) {
                Instance *instance = &instances->items[instances->length];

                *instance = read_instance(app, json_array_get(rows, instances->length));
                if (map_put(&instances->by_unit, slice_from(instance->unit), instance, NULL) < 0)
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
