/* Finds the service of a timer, socket or path, and judges its last run. */
#include "fleet/api/triggered.h"

#include <errno.h>

#include "base/human.h"
#include "unitfile/trigger-options.h"

enum { OVERRUN_SEC_MIN = 600 }; /* a run may well be longer than a short interval */

/* The machine's time zone is not known here. Any two due times are far enough apart in another zone, too. */
static bool has_missed_two_runs(const TriggerOptions *options, WallUsec begun, WallUsec now) {
        for (size_t i = 0; i < options->n_timers; i++) {
                const TimerValue *timer = &options->timers[i];
                WallUsec first, second;

                if (timer->base == TIMER_ON_CALENDAR && calendar_next(&timer->calendar, NULL, begun, &first) == 0 &&
                    calendar_next(&timer->calendar, NULL, first, &second) == 0 && second < now)
                        return true;
        }
        return false;
}

static char *describe_overrun(Usec length) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_append_string(&text, "its run has not ended, so later runs are left out. Time so far: ");
        human_duration(length, &text);
        return buffer_steal_string(&text, NULL);
}

static int judge_service(const TriggerOptions *options, const StateRecord *state, UnitCondition *ret) {
        const WallUsec now = clock_wall(),
                       begun = (WallUsec)(min_of(state->triggered, (uint64_t)UINT32_MAX) * USEC_PER_SEC);
        const bool is_up = str_equals(state->active, "active") && options->kind != TRIGGER_TIMER;

        if (begun > 0 && now - begun >= (WallUsec)(OVERRUN_SEC_MIN * USEC_PER_SEC) &&
            has_missed_two_runs(options, begun, now)) {
                ret->condition = CONDITION_UNHEALTHY;
                ret->why = describe_overrun((Usec)(now - begun));
                return ret->why ? 1 : -ENOMEM;
        }
        /* A server that its socket has started again is well. A job is not, until one of its runs has succeeded. */
        if (!*state->ended || (is_up && !state->is_crashing))
                return 0;
        ret->condition = CONDITION_FAILED;
        ret->why = strdup(state->ended);
        return ret->why ? 1 : -ENOMEM;
}

int triggered_find_trouble(const Registry *registry, const RegistryUnit *trigger, const char *machine,
                           UnitCondition *ret) {
        const SpecifierFacts facts = {.unit = trigger->name};
        const SpecifierSource source = specifier_source(&facts);
        _cleanup_trigger_options_ TriggerOptions options = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        const RegistryUnit *service;
        const RegistryState *state;
        TriggerKind kind;
        int r;

        if (!trigger_kind_of(trigger->name, &kind))
                return 0;
        r = unitfile_parse(&file, slice_from(trigger->text), NULL, NULL);
        if (r >= 0)
                r = trigger_options_read(&file, trigger->name, &source, &options, NULL);
        if (r < 0) /* systemd takes some files that are not understood here */
                return r == -ENOMEM ? r : 0;
        service = registry_unit(registry, options.unit);
        state = registry_state(registry, machine, options.unit);
        if (!service || !state || service->desired != UNIT_LOADED || state->record.launched)
                return 0;
        r = judge_service(&options, &state->record, ret);
        if (r > 0)
                ret->service = service->name;
        return r < 0 ? r : 0;
}
