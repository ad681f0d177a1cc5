/* Judges units by the mirror and the scheduler's picture. */
#include "fleet/api/conditions.h"

#include <errno.h>

#include "fleet/api/triggered.h"
#include "fleet/api/volume-waits.h"
#include "fleet/registry/recorder.h"
#include "fleet/registry/runs.h"
#include "fleet/schedule/global.h"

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

/* Compose has no key for a service that prepares something and ends. One that serves nobody is taken for such. */
static bool has_finished_setup(const RegistryUnit *unit, const UnitRequirements *asks, const UnitVerdict *verdict) {
        return verdict->reason == REASON_EXITED && !verdict->was_cut_off && *recorder_application_of(unit->text).text &&
               asks->n_ports == 0 && asks->networking.n_published == 0 && !asks->health_check;
}

/* Other starts have a time limit of their own, or are the work of a oneshot. */
static bool is_stuck(const RegistryState *state, const UnitVerdict *verdict) {
        return state && state->record.is_slow &&
               (verdict->reason == REASON_WAITS || verdict->reason == REASON_NOT_LOADED ||
                verdict->reason == REASON_ENDING);
}

static const char *find_reason(const RegistryState *state, const UnitVerdict *verdict, Condition condition) {
        if (state && condition == CONDITION_WAITING)
                return state->record.progress;
        if (condition < CONDITION_HELD)
                return "";
        if (verdict->is_crashing)
                return verdict->crash;
        if (verdict->reason == REASON_PORT_CLOSED)
                return "nothing accepts connections at a port that it publishes";
        if (state && verdict->kind == VERDICT_STARTING && condition == CONDITION_FAILED)
                return *state->record.text ? state->record.text : verdict->crash;
        return verdict->why;
}

static int judge_on_machine(const Registry *registry, const RegistryUnit *unit, const UnitRequirements *asks,
                            const char *machine, UnitCondition *ret) {
        const RegistryState *state = registry_state(registry, machine, unit->name);
        UnitVerdict verdict = state ? registry_verdict(unit, &state->record) : verdict_of_reason(REASON_BEGINS, "");

        /* A unit is held also while its earlier text runs on. */
        if (state && verdict.reason != REASON_HELD &&
            !str_equals(state->record.hash, registry_unit_hash_on(registry, unit, machine)))
                verdict = verdict_of_reason(REASON_BEGINS, "");
        *ret = (UnitCondition){.condition = condition_of_verdict(&verdict),
                               .machine = machine,
                               .machines = 1,
                               .restarts = verdict.restarts,
                               .is_crashing = verdict.is_crashing};
        if (verdict.is_crashing)
                ret->condition = CONDITION_FAILED;
        else if (has_finished_setup(unit, asks, &verdict))
                ret->condition = CONDITION_FINISHED;
        else if (ret->condition == CONDITION_STARTING && is_stuck(state, &verdict))
                ret->condition = CONDITION_WAITING;
        else if (verdict_is_between_runs(&verdict))
                ret->condition = CONDITION_STARTING;
        if (ret->condition == CONDITION_RUNNING && triggered_find_trouble(registry, unit, machine, ret) < 0)
                return -ENOMEM;
        if (!ret->why)
                ret->why = strdup(find_reason(state, &verdict, ret->condition));
        return ret->why ? 0 : -ENOMEM;
}

/* Keeps the worse of the two in `found`, or of equal ones that of the first machine. */
static void keep_worse(UnitCondition *found, UnitCondition *other) {
        const size_t machines = other->condition == found->condition ? found->machines + 1 : 1;

        if (other->condition < found->condition)
                return;
        if (machines == 1 || strcmp(other->machine, found->machine) < 0) {
                unit_condition_deinit(found);
                *found = *other;
                other->why = NULL;
        }
        found->machines = machines;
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

/* An application's global service is missed on a machine where another unit has its port. Others may give way on purpose. */
static int find_blocked(const Picture *picture, const PictureUnit *unit, UnitCondition *found) {
        for (size_t slot = 0; slot < picture->n_slots && found->condition < CONDITION_UNPLACED; slot++) {
                const PictureMachine *machine = picture->slots[slot];
                _cleanup_buffer_ Buffer why = BUFFER_INIT;

                if (!machine || schedule_global_place(unit, machine, &why) != GLOBAL_BLOCKED)
                        continue;
                unit_condition_deinit(found);
                *found = (UnitCondition){.condition = CONDITION_UNPLACED, .why = buffer_steal_string(&why, NULL)};
                return found->why ? 0 : -ENOMEM;
        }
        return 0;
}

int unit_condition_find(const Registry *registry, const Picture *picture, const RegistryUnit *unit,
                        UnitCondition *ret) {
        const PictureUnit *pictured = picture_unit(picture, unit->name);
        _cleanup_volume_wait_ VolumeWait wait = {0};
        _cleanup_(unit_condition_deinit) UnitCondition found = {.condition = CONDITION_STOPPED};

        if (!pictured || unit->desired != UNIT_LAUNCHED) {
                *ret = (UnitCondition){.condition = CONDITION_STOPPED};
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
                _cleanup_(unit_condition_deinit) UnitCondition there = {0};

                if (!machine || !machine->present || machine == pictured->source ||
                    !picture_occupies(pictured, machine))
                        continue;
                if (judge_on_machine(registry, unit, pictured->requirements, machine->id, &there) < 0)
                        return -ENOMEM;
                keep_worse(&found, &there);
        }
        if (found.machines == 0)
                found = (UnitCondition){.condition = CONDITION_UNPLACED,
                                        .why = strdup("it is global, and no machine may run it")};
        if (pictured->requirements->global && *recorder_application_of(unit->text).text &&
            find_blocked(picture, pictured, &found) < 0)
                return -ENOMEM;
        *ret = found;
        return take_ptr(found.why) ? 0 : -ENOMEM;
}
