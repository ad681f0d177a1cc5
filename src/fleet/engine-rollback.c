/*
 * Judges a unit's new file, and rolls back to the earlier one if it fails.
 *
 * A trial goes from "running" to "passed", or by way of "undoing" to "undone". Each step is one conditional write, so a
 * new leader goes on wherever the last one ended. Only the clocks begin again.
 */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/registry/recorder.h"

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

/* `room` keeps the text of a verdict that no state has given. */
static UnitVerdict look_at(const Engine *engine, const Picture *picture, const PictureUnit *pictured,
                           const RegistryUnit *unit, Buffer *room) {
        const RegistryState *state;
        UnitVerdict verdict;

        if (registry_is_done(engine->registry, unit))
                return verdict_of_reason(REASON_FINISHED, "");
        if (!pictured->target) {
                Decision decision = schedule_decide(picture, pictured);

                (void)schedule_describe(&decision, room);
                return verdict_of_reason(cluster_is_hopeless(engine->registry, picture, pictured, &decision)
                                                 ? REASON_UNPLACEABLE
                                                 : REASON_WAITS,
                                         buffer_string(room) ?: "");
        }
        /* There is no state while its machine is away, or checks its volumes. */
        state = registry_live_state(engine->registry, pictured->target->id, unit);
        if (!state || *state->record.awaits)
                return verdict_of_reason(REASON_WAITS, "");
        if (!str_equals(state->record.hash, unit->hash))
                return verdict_of_reason(REASON_BEGINS, "the earlier version has not stopped");
        verdict = registry_verdict(unit, &state->record);
        if (verdict.kind == VERDICT_DONE && pictured->requirements->once) /* its record comes first */
                return verdict_of_reason(REASON_ENDING, "");
        return verdict;
}

/* Whether the time has come; if not, the engine will run then. */
static bool is_due(Engine *engine, Usec at) {
        if (at > engine->now)
                engine_look_again_at(engine, at);
        return at <= engine->now;
}

static int judge(Engine *engine, const Picture *picture, RegistryRuns *runs, const RegistryUnit *unit) {
        const PictureUnit *pictured = picture_unit(picture, unit->name);
        const char *machine = pictured && pictured->target ? pictured->target->id : "";
        _cleanup_buffer_ Buffer why = BUFFER_INIT, room = BUFFER_INIT;
        WatchTerms terms = runs->trial.terms;
        Watch *watch = &runs->clock.watch;
        WatchOutcome outcome;
        UnitVerdict verdict;

        if (!pictured || unit->desired != UNIT_LAUNCHED)
                return conclude(engine, runs, machine, TRIAL_UNDOING, "it was stopped", false);
        terms.has_check = pictured->requirements->health_check;
        terms.check_is_final = str_starts_with(pictured->requirements->health_check ?: "", "container:");
        terms.may_cycle = *recorder_application_of(unit->text).text && pictured->requirements->n_ports == 0 &&
                          pictured->requirements->networking.n_published == 0;
        verdict = look_at(engine, picture, pictured, unit, &room);
        outcome = verdict_watch(watch, &terms, &verdict, engine->now, &why);
        if (outcome == WATCH_OPEN) {
                if (watch->next > 0)
                        (void)is_due(engine, watch->next);
                return 0;
        }
        if (!buffer_string(&why))
                return -ENOMEM;
        runs->trial.is_too_slow = outcome == WATCH_TOO_SLOW;
        return conclude(engine, runs, machine, outcome == WATCH_PASSED ? TRIAL_PASSED : TRIAL_UNDOING,
                        buffer_string(&why), verdict.reason == REASON_FAILED || verdict.reason == REASON_RETRYING);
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
