/*
 * Judges a unit's new file, and rolls back to the earlier one if it fails.
 *
 * A trial goes from "running" to "passed", or by way of "undoing" to "undone". Each step is one conditional write, so a
 * new leader goes on wherever the last one ended. Only the clocks begin again.
 */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/registry/stage.h"

enum { HANDOVER_SEC = 2 }; /* the API has so long to replace the text after it has written the trial's record */

static int conclude(Engine *engine, const RegistryRuns *runs, const char *machine, TrialState state, const char *why,
                    bool unit_failed) {
        TrialRecord next = runs->trial;
        _cleanup_free_ char *note = NULL;

        next.state = state;
        next.unit_failed = unit_failed;
        next.why = (char *)(uintptr_t)why;
        next.machine = (char *)(uintptr_t)machine;
        if (state == TRIAL_PASSED)
                note = str_printf("the new unit file of %s has passed its trial", runs->unit);
        else if (runs->trial.state == TRIAL_RUNNING)
                note = str_printf("the new unit file of %s has failed its trial: %s", runs->unit, why);
        if (note)
                engine->events->note(engine->userdata, note);
        return engine_count_write(engine,
                                  registry_put_trial(engine->registry, runs->unit, &next, engine_step_done, engine));
}

static int swap_text(Engine *engine, const RegistryUnit *unit, const char *hash) {
        return engine_count_write(engine, registry_swap_text(engine->registry, unit->name, unit->revised, hash,
                                                             engine_step_done, engine));
}

static int undo(Engine *engine, const RegistryRuns *runs, const RegistryUnit *unit) {
        const TrialRecord *trial = &runs->trial;
        _cleanup_free_ char *why = NULL;

        if (!str_equals(unit->hash, trial->to) || str_equals(trial->from, trial->to))
                return conclude(engine, runs, trial->machine, TRIAL_UNDONE, trial->why, trial->unit_failed);
        if (registry_text(engine->registry, trial->from)) {
                engine_expect_undo(engine, unit->name);
                return swap_text(engine, unit, trial->from);
        }
        why = str_printf("%s; the store no longer has the earlier unit file, so the new one stays", trial->why);
        return why ? conclude(engine, runs, trial->machine, TRIAL_UNDONE, why, trial->unit_failed) : -ENOMEM;
}

static TrialStep look_at(const Engine *engine, const Picture *picture, const RegistryUnit *unit, uint64_t *ret_run,
                         Buffer *why) {
        const PictureUnit *pictured = picture_unit(picture, unit->name);
        _cleanup_unitfile_ UnitFile file = {0};
        const RegistryState *state;
        TrialStep step;

        if (!pictured || unit->desired != UNIT_LAUNCHED) {
                (void)buffer_append_string(why, "it was stopped");
                return TRIAL_STEP_FAILS;
        }
        if (registry_is_done(engine->registry, unit))
                return TRIAL_STEP_PASSES;
        if (!pictured->target) {
                Decision decision = schedule_decide(picture, pictured);

                (void)schedule_describe(&decision, why);
                return schedule_is_hopeless(&decision) ? TRIAL_STEP_FAILS : TRIAL_STEP_WAITS;
        }
        /* There is no state while its machine is away, or checks its volumes. */
        state = registry_live_state(engine->registry, pictured->target->id, unit);
        if (!state || *state->record.awaits || unitfile_parse(&file, slice_from(unit->text), NULL, NULL) < 0)
                return TRIAL_STEP_WAITS;
        if (!str_equals(state->record.hash, unit->hash)) {
                (void)buffer_append_string(why, "the earlier version has not stopped");
                return TRIAL_STEP_STARTS;
        }
        *ret_run = state->record.since;
        step = state_judge_trial(&state->record, unit_is_oneshot(&file), pictured->requirements->health_check, why);
        return step == TRIAL_STEP_PASSES && pictured->requirements->once ? TRIAL_STEP_STARTS
                                                                         : step; /* its record comes first */
}

/* Whether the time has come; if not, the engine will run then. */
static bool is_due(Engine *engine, Usec at) {
        if (at > engine->now)
                engine->trials_next = min_of(engine->trials_next ?: at, at);
        return at <= engine->now;
}

static int judge(Engine *engine, const Picture *picture, RegistryRuns *runs, const RegistryUnit *unit) {
        const PictureUnit *pictured = picture_unit(picture, unit->name);
        const char *machine = pictured && pictured->target ? pictured->target->id : "";
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        const TrialRecord *trial = &runs->trial;
        TrialClock *clock = &runs->clock;
        uint64_t run = 0;
        TrialStep step = look_at(engine, picture, unit, &run, &why);

        clock->spent += clock->counts_since ? engine->now - clock->counts_since : 0;
        clock->counts_since = step == TRIAL_STEP_WAITS ? 0 : engine->now;
        clock->steady_since = step != TRIAL_STEP_RUNS                    ? 0
                              : clock->steady_since && run == clock->run ? clock->steady_since
                                                                         : engine->now;
        clock->run = run;
        if (step == TRIAL_STEP_PASSES ||
            (step == TRIAL_STEP_RUNS && is_due(engine, clock->steady_since + trial->steady)))
                return conclude(engine, runs, machine, TRIAL_PASSED, "", false);
        /* a unit that runs is given the time that it needs to be steady */
        if (step == TRIAL_STEP_STARTS && trial->timeout > 0 &&
            is_due(engine, engine->now + trial->timeout - min_of(trial->timeout, clock->spent)))
                (void)buffer_printf(&why, ", after %g s", (double)trial->timeout / USEC_PER_SEC);
        else if (step != TRIAL_STEP_FAILS && step != TRIAL_STEP_UNIT_FAILED)
                return 0;
        return buffer_string(&why) ? conclude(engine, runs, machine, TRIAL_UNDOING, buffer_string(&why),
                                              step == TRIAL_STEP_UNIT_FAILED)
                                   : -ENOMEM;
}

int engine_tend_trial(Engine *engine, const Picture *picture, RegistryRuns *runs) {
        const RegistryUnit *unit = registry_unit(engine->registry, runs->unit);
        const TrialRecord *trial = &runs->trial;

        if (!unit || !registry_unit_is_complete(unit))
                return 0;
        if (trial->state == TRIAL_UNDOING)
                return undo(engine, runs, unit);
        if (runs->clock.lease != engine->lease_created)
                runs->clock = (TrialClock){.lease = engine->lease_created, .seen = engine->now};
        if (str_equals(unit->hash, trial->to))
                return judge(engine, picture, runs, unit);
        if (unit->revised > runs->trial_index || !str_equals(unit->hash, trial->from))
                return conclude(engine, runs, "", TRIAL_UNDONE, "somebody replaced its unit file meanwhile", false);
        return is_due(engine, runs->clock.seen + HANDOVER_SEC * USEC_PER_SEC) ? swap_text(engine, unit, trial->to) : 0;
}
