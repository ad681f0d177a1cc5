/* Judges units by the mirror and the scheduler's picture. */
#include "fleet/api/conditions.h"

#include "fleet/registry/stage.h"

#include <errno.h>

#include "fleet/api/volume-waits.h"

const char *condition_name(Condition condition) {
        static const char *const names[CONDITIONS] = {
                [CONDITION_STOPPED] = "stopped",     [CONDITION_FINISHED] = "finished",
                [CONDITION_RUNNING] = "running",     [CONDITION_STARTING] = "starting",
                [CONDITION_WAITING] = "waiting",     [CONDITION_UNPLACED] = "unplaced",
                [CONDITION_UNHEALTHY] = "unhealthy", [CONDITION_ENDED] = "ended",
                [CONDITION_FAILED] = "failed",       [CONDITION_HELD] = "held",
        };

        return names[condition];
}

static bool is_held(const StateRecord *state) {
        return *(state->awaits ?: "") && !str_equals(state->progress ?: "", PROGRESS_NETWORK);
}

Condition condition_of_state(const StateRecord *state, bool is_oneshot) {
        const bool is_refused = str_equals(state->load, "error") || str_equals(state->load, "bad-setting") ||
                                str_equals(state->load, "masked");

        if (is_refused || str_equals(state->active, "failed") || str_starts_with(state->sub, "auto-restart"))
                return CONDITION_FAILED;
        if (is_held(state))
                return CONDITION_HELD;
        if (*(state->progress ?: "")) /* its container does not run yet */
                return state->retries > 0 || *(state->ended ?: "") ? CONDITION_FAILED : CONDITION_STARTING;
        if (str_equals(state->active, "active") || str_equals(state->active, "reloading"))
                return str_equals(state->health ?: "", "failing") ? CONDITION_UNHEALTHY : CONDITION_RUNNING;
        if (!state->launched || !str_equals(state->active, "inactive"))
                return CONDITION_STARTING;
        return is_oneshot ? CONDITION_FINISHED : CONDITION_ENDED;
}

static bool is_oneshot(const RegistryUnit *unit) {
        _cleanup_unitfile_ UnitFile file = {0};

        return unitfile_parse(&file, slice_from(unit->text), NULL, NULL) >= 0 && unit_is_oneshot(&file);
}

/* Keeps the worse of what `found` has and of what the machine reports. */
static void look_at_machine(const Registry *registry, const RegistryUnit *unit, const char *machine,
                            UnitCondition *found, const char **why) {
        const RegistryState *state = registry_state(registry, machine, unit->name);
        Condition condition = CONDITION_STARTING;

        if (state && str_equals(state->record.hash, registry_unit_hash_on(registry, unit, machine)))
                condition = condition_of_state(&state->record,
                                               str_equals(state->record.active, "inactive") && is_oneshot(unit));
        if (state && is_held(&state->record)) /* also while the earlier text runs on */
                condition = CONDITION_HELD;
        if (condition < found->condition)
                return;
        found->machines = condition == found->condition ? found->machines + 1 : 1;
        if (found->machines > 1 && strcmp(machine, found->machine) > 0)
                return;
        found->condition = condition;
        found->machine = machine;
        *why = condition == CONDITION_HELD        ? state->record.progress
               : condition < CONDITION_UNHEALTHY  ? NULL
               : condition == CONDITION_UNHEALTHY ? state->record.health_text
               : *state->record.text              ? state->record.text
                                                  : state->record.ended;
}

static int judge_homeless(const Picture *picture, const PictureUnit *unit, UnitCondition *ret) {
        const Decision decision = schedule_decide(picture, unit);
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        if (decision.machine) { /* the engine is about to place it */
                *ret = (UnitCondition){.condition = CONDITION_STARTING};
                return 0;
        }
        (void)schedule_describe(&decision, &why);
        *ret = (UnitCondition){.condition = CONDITION_UNPLACED, .why = buffer_steal_string(&why, NULL)};
        return ret->why ? 0 : -ENOMEM;
}

int unit_condition_find(const Registry *registry, const Picture *picture, const RegistryUnit *unit,
                        UnitCondition *ret) {
        const PictureUnit *pictured = picture_unit(picture, unit->name);
        _cleanup_volume_wait_ VolumeWait wait = {0};
        UnitCondition found = {.condition = CONDITION_STOPPED};
        const char *why = NULL;

        if (!pictured || unit->desired != UNIT_LAUNCHED) {
                *ret = found;
                return 0;
        }
        if (registry_is_done(registry, unit)) {
                *ret = (UnitCondition){.condition = CONDITION_FINISHED};
                return 0;
        }
        if (fleet_volume_wait(registry, picture, pictured, &wait) < 0)
                return -ENOMEM;
        if (wait.why) {
                *ret = (UnitCondition){.condition = CONDITION_WAITING, .why = take_ptr(wait.why)};
                return 0;
        }
        if (!pictured->requirements->global && (!pictured->target || !pictured->target->present))
                return judge_homeless(picture, pictured, ret);

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];

                if (machine && machine->present && machine != pictured->source && picture_occupies(pictured, machine))
                        look_at_machine(registry, unit, machine->id, &found, &why);
        }
        if (found.machines == 0) {
                found.condition = CONDITION_UNPLACED;
                why = "it is global, and no machine may run it";
        }
        found.why = strdup(why ?: "");
        *ret = found;
        return found.why ? 0 : -ENOMEM;
}
