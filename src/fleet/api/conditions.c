/* Judges units by the mirror and the scheduler's picture. */
#include "fleet/api/conditions.h"

#include <errno.h>

#include "fleet/api/volume-waits.h"
#include "fleet/registry/runs.h"

enum { PORT_SEC = 180 }; /* a published port that is still closed then is a trouble */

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

/* Of a unit that is to run, on one machine. */
static Condition condition_of_verdict(const UnitVerdict *verdict) {
        switch (verdict->reason) {
        case REASON_HELD:
                return CONDITION_HELD;
        case REASON_UNHEALTHY:
                return CONDITION_UNHEALTHY;
        case REASON_UNCHECKED:
                return CONDITION_RUNNING;
        case REASON_PORT_CLOSED:
                return verdict->run > 0 && (uint64_t)clock_wall() / USEC_PER_SEC >= verdict->run + PORT_SEC
                               ? CONDITION_UNHEALTHY
                               : CONDITION_STARTING;
        case REASON_AT_WORK:
        case REASON_NOT_STARTED:
                return CONDITION_STARTING;
        case REASON_FINISHED:
                return verdict->is_up ? CONDITION_RUNNING : CONDITION_FINISHED;
        case REASON_EXITED:
        case REASON_INTERRUPTED:
        case REASON_NOT_RUN:
                return CONDITION_ENDED;
        default:
                break;
        }
        if (verdict->kind == VERDICT_STARTING) /* it may be between two attempts */
                return *verdict->crash ? CONDITION_FAILED : CONDITION_STARTING;
        return verdict->kind == VERDICT_WORKS ? CONDITION_RUNNING : CONDITION_FAILED;
}

/* Keeps the worse of what `found` has and of what the machine reports. */
static void look_at_machine(const Registry *registry, const RegistryUnit *unit, const char *machine,
                            UnitCondition *found, const char **why) {
        const RegistryState *state = registry_state(registry, machine, unit->name);
        UnitVerdict verdict = state ? registry_verdict(unit, &state->record) : verdict_of_reason(REASON_BEGINS, "");
        Condition condition;

        /* A unit is held also while its earlier text runs on. */
        if (state && verdict.reason != REASON_HELD &&
            !str_equals(state->record.hash, registry_unit_hash_on(registry, unit, machine)))
                verdict = verdict_of_reason(REASON_BEGINS, "");
        condition = condition_of_verdict(&verdict);
        if (condition < found->condition)
                return;
        found->machines = condition == found->condition ? found->machines + 1 : 1;
        if (found->machines > 1 && strcmp(machine, found->machine) > 0)
                return;
        found->condition = condition;
        found->machine = machine;
        if (condition < CONDITION_HELD)
                *why = NULL;
        else if (verdict.reason == REASON_PORT_CLOSED)
                *why = "nothing accepts connections at a port that it publishes";
        else if (state && verdict.kind == VERDICT_STARTING && condition == CONDITION_FAILED)
                *why = *state->record.text ? state->record.text : verdict.crash;
        else
                *why = verdict.why;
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
