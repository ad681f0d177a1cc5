/* Finds the service of a timer, socket or path, and judges its last run. */
#include "fleet/api/triggered.h"

#include <errno.h>

#include "base/human.h"

enum { OVERRUN_SEC_MIN = 600 }; /* a run may well be longer than a short interval */

/* The machine's time zone is not known here. Any two due times are far enough apart in another zone, too. */
static bool has_missed_two_runs(const TriggerOptions *options, WallUsec begun, WallUsec now) {
        for (size_t i = 0; i < options->n_timers; i++) {
                const TimerValue *timer = &options->timers[i];
                WallUsec first, second;

                if (timer->base == TIMER_ON_UNIT_ACTIVE && (Usec)(now - begun) / 2 > timer->span)
                        return true;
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

static bool is_always_restarted(const char *text) {
        _cleanup_unitfile_ UnitFile file = {0};
        bool is_always = false;

        if (!text || unitfile_parse(&file, slice_from(text), NULL, NULL) < 0)
                return false;
        for (const UnitOption *option = NULL; (option = unitfile_next(&file, "Service", "Restart", option));)
                is_always = str_equals(option->value, "always");
        return is_always;
}

/* A server that runs again is well, and it may never end. A job is not well until one of its runs has succeeded. */
static bool has_recovered(const TriggerOptions *options, const char *text, const StateRecord *state) {
        if (state->is_crashing)
                return false;
        if (str_equals(state->ended, ENDED_CLEANLY)) /* its Restart= starts it afresh */
                return !str_equals(state->active, "failed");
        return str_equals(state->active, "active") && (options->kind != TRIGGER_TIMER || is_always_restarted(text));
}

int triggered_judge(const TriggerOptions *options, const char *text, const StateRecord *state, WallUsec now,
                    UnitCondition *ret) {
        const WallUsec begun = (WallUsec)(min_of(state->triggered, (uint64_t)UINT32_MAX) * USEC_PER_SEC);

        if (begun > 0 && now - begun >= (WallUsec)(OVERRUN_SEC_MIN * USEC_PER_SEC) &&
            has_missed_two_runs(options, begun, now)) {
                ret->condition = CONDITION_UNHEALTHY;
                ret->why = describe_overrun((Usec)(now - begun));
                return ret->why ? 0 : -ENOMEM;
        }
        if (!*state->ended || has_recovered(options, text, state))
                return 0;
        ret->condition = CONDITION_FAILED;
        ret->is_crashing = state->is_crashing;
        ret->restarts = state->restarts;
        ret->why = strdup(state->ended);
        return ret->why ? 0 : -ENOMEM;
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
        r = triggered_judge(&options, service->text, &state->record, clock_wall(), ret);
        if (ret->why)
                ret->service = service->name;
        return r;
}
