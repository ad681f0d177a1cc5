/*
 * Starts, replaces or restarts one unit, and follows it until it works or has failed.
 *
 * A unit that works is replaced by a trial, which fleet judges and undoes by itself. The rollout then only reads the
 * result. It judges all other starts with the same function as fleet does, on the same terms.
 */
#include "app/rollout/internal.h"
#include "base/text.h"

#define MARGIN (120 * USEC_PER_SEC)  /* for stopping the old container, creating the new one, and opening its port */
#define CRASHING (30 * USEC_PER_SEC) /* many programs crash until their database answers */
#define FAILOVER (45 * USEC_PER_SEC) /* until a unit without data has another machine */
#define TO_ASK (30 * USEC_PER_SEC)   /* fleet's trial lasts so much longer than the command waits before it asks */
#define LONG_STOP (10 * USEC_PER_SEC)
#define FOR_EVER ((Usec)INT32_MAX * USEC_PER_MSEC)
#define CLOCKS_APART (7 * USEC_PER_SEC)

static bool is_stand_in(const Unit *unit) {
        return unit == &unit->part->extra;
}

/* A service that prepares something may end, and then stays as it is. */
static bool has_ended_amiss(const RolloutRequest *request, const Service *service, const UnitVerdict *verdict) {
        const bool serves = service->ports.length > 0 || service->publish.keys.length > 0 || service->health_msec > 0;

        return verdict->reason == REASON_EXITED && (verdict->was_cut_off || (serves && request->verb == CHANGE_START));
}

bool rollout_restarts(const RolloutRequest *request, const Service *service, const Instance *instance) {
        const UnitVerdict verdict = instance_verdict(instance, service->kind);

        if (instance->desired != UNIT_LAUNCHED || instance_is_away(instance))
                return false;
        if (str_equals(instance->state.sub, SUB_CONTAINER)) /* its unit is over, and nothing else would start it */
                return true;
        if (verdict.reason == REASON_INTERRUPTED || has_ended_amiss(request, service, &verdict) ||
            (verdict.is_launched && verdict.reason > REASON_RESTARTING && verdict.reason != REASON_UNPLACEABLE))
                return true;
        return list_has(request->restarts, service->name);
}

static bool is_left_alone(const Rollout *run, const Unit *unit) {
        return list_has(run->request.unselected, unit->part->service->name) && unit_has_its_text(run, unit) &&
               unit_instance(run, unit)->desired != UNIT_LAUNCHED;
}

bool unit_needs_change(const Rollout *run, const Unit *unit) {
        const Instance *instance = unit_instance(run, unit);

        if (is_left_alone(run, unit))
                return false;
        if (!unit_has_its_text(run, unit) || instance->desired != unit_desired(unit))
                return true;
        return unit->place ? global_restarts(run, unit)
                           : rollout_restarts(&run->request, unit->part->service, instance);
}

/* ---- the outcome ---- */

/* On the way back, a lost machine gets its earlier unit when it returns. */
static bool fails_rollout(const Rollout *run, const Unit *unit) {
        if (is_stand_in(unit))
                return !run->goes_back;
        return unit_counts(unit) && !(run->goes_back && unit->stranded_since > 0);
}

/* More time helps a slow start, but not these two mistakes, which look the same. */
static void advise_on_port(Rollout *run, const Unit *unit) {
        if (unit->closed_port == 0)
                return;
        rollout_tell(
                run, ROLLOUT_COMPLAIN,
                "if %s has finished starting, check that it listens on port %u, and on 0.0.0.0 rather than localhost",
                unit->part->service->name, unit->closed_port);
}

void unit_fail(Rollout *run, Unit *unit, const char *why, const char *machine) {
        const bool counts = unit_counts(unit);
        char *text = str_printf("%s of %s %s: %s", unit_label(unit).text, run->app->name,
                                counts ? "has failed" : "has not changed, and does not work", why);

        unit->phase = PHASE_BAD;
        run->lacks_memory |= !text;
        rollout_act(run, ROLLOUT_COMPLAIN, unit->name.text, text)->machine = machine;
        if (!run->failure.text[0] || (!run->has_failed && counts))
                (void)error_set(&run->failure, -1, "service %s: %s", unit->part->service->name, why);
        run->has_failed |= fails_rollout(run, unit);
}

/* If this command has slept, another one may have got the lock. Then the service is not at fault, and nothing is undone. */
static void fail_as_changed(Rollout *run, Unit *unit) {
        (void)rollout_act(run, ROLLOUT_CHECK_LOCK, NULL, NULL);
        run->has_acted = true; /* so the step ends before it goes back */
        unit_fail(run, unit, "somebody else has changed its unit meanwhile", "");
}

static void succeed(Rollout *run, Unit *unit, const UnitVerdict *verdict) {
        const Service *service = unit->part->service;
        const bool is_news = unit->is_touched && !unit->has_passed;

        unit->phase = PHASE_GOOD;
        unit->has_passed = true;
        unit->watch.spent = unit->watch.counts_since = 0;
        if (is_news && instance_finishes_run(unit_instance(run, unit)))
                unit_say(run, unit, "its run goes on with the earlier version, and the next one gets the new", "");
        if (!is_news || unit_desired(unit) != UNIT_LAUNCHED)
                return;
        if (unit->is_timer)
                unit_say(run, unit, "scheduled: ", service->schedule);
        else if (verdict->reason == REASON_EXITED)
                unit_say(run, unit, "done",
                         ". It runs again after each boot, unless you give it \"x-faering: {once: true}\"");
        else if (verdict->kind == VERDICT_DONE)
                unit_say(run, unit, "done", unit->is_spared ? " earlier, and not run again" : "");
        else
                unit_say(run, unit, verdict->reason == REASON_HEALTHY ? "healthy" : "running", "");
}

/* ---- the beginning ---- */

static WatchTerms terms_for(const Rollout *run, const Unit *unit, const UnitVerdict *before) {
        const Service *service = unit->part->service;
        const Usec health = service->health_msec * USEC_PER_MSEC;
        WatchTerms terms = {.crashing = is_stand_in(unit) ? 0 : CRASHING};

        if (service->kind != SERVICE_LASTING)
                return terms;
        terms.steady = VERDICT_STEADY;
        terms.timeout = min_of(health + MARGIN, FOR_EVER);
        terms.has_check = terms.check_is_final = health > 0;
        terms.lasts = service->publish.keys.length > 0 || (!run->goes_back && verdict_is_running(before));
        terms.may_cycle = service->publish.keys.length == 0 && service->ports.length == 0;
        if (!unit_counts(unit)) /* it may recover through the change of another, but only at its next check */
                terms.patience = run->touched > 0 ? health / 2 : 0;
        else if (run->request.wait > 0)
                terms.patience = run->request.wait;
        else if (service->writes_data)
                terms.patience = ROLLOUT_PATIENCE;
        if (run->request.wait == 0 && terms.patience > 0) /* a long start_period is the file's way to ask for time */
                terms.undecided = health;
        return terms;
}

/* Raises the limit by the time that the earlier container has to stop, and returns that time. */
static Usec add_stop_time(const Rollout *run, const Unit *unit, WatchTerms *terms) {
        const Usec extra = rollout_extra_stop_time(run, unit->part->service->name);
        const Usec added = terms->timeout > 0 ? min_of(extra, FOR_EVER - terms->timeout) : 0;

        terms->timeout += added;
        return added;
}

/* fleet must not undo a trial at the moment at which the command asks about it. */
static WatchTerms trial_terms(const Rollout *run, const Unit *unit) {
        WatchTerms terms = unit->terms;

        if (terms.patience > 0 && run->request.no_rollback) {
                terms.patience = FOR_EVER;
        } else if (terms.patience > 0 && run->request.can_ask) {
                terms.patience = min_of(terms.patience + TO_ASK, FOR_EVER);
                terms.undecided = min_of(terms.undecided + TO_ASK, FOR_EVER);
        }
        return terms;
}

/* An unchanged unit that has been running for long need not be watched as if it had just begun. */
static void credit_age(const Rollout *run, Unit *unit, const UnitVerdict *verdict) {
        const Usec since = verdict->run * USEC_PER_SEC + CLOCKS_APART;
        const Usec age = verdict->run > 0 && (Usec)run->wall > since ? (Usec)run->wall - since : 0;

        if (!*verdict->crash)
                unit->terms.steady = 0;
        unit->watch = (Watch){.run = verdict->run, .spent = min_of(age, run->now - 1)};
        unit->watch.works_since = run->now - unit->watch.spent;
}

/*
 * An earlier command has left a trial of another text to fleet. Its verdict is awaited while its program runs, which may be
 * in the middle of a migration. Returns whether the unit may be changed now.
 */
static bool passes_other_trial(Rollout *run, Unit *unit, const UnitVerdict *verdict) {
        const Instance *instance = unit_instance(run, unit);

        if (!str_equals(instance->hash, instance->trial.to)) /* fleet is about to replace the text itself */
                return false;
        if (run->goes_back || !verdict_is_running(verdict))
                return true;
        if (!unit->has_renewed) {
                unit->has_renewed = true;
                unit_say(run, unit, "waiting: ", "the version of an earlier command is still on trial");
                rollout_act(run, ROLLOUT_RENEW_TRIAL, unit->name.text, NULL)->terms = terms_for(run, unit, verdict);
        }
        return false;
}

static void restart(Rollout *run, Unit *unit) {
        unit_say(run, unit, "restarting", "");
        if (unit_instance(run, unit)->is_restartable) {
                rollout_restart(run, unit->name.text);
                return;
        }
        unit->phase = PHASE_STOPPING;
        rollout_put(run, unit->name.text, NULL, UNIT_LOADED);
        if (unit->part->service->kind == SERVICE_JOB)
                (void)rollout_act(run, ROLLOUT_FORGET_RUN, unit->name.text, NULL);
}

static void change(Rollout *run, Unit *unit, const UnitVerdict *before) {
        const Instance *instance = unit_instance(run, unit);
        const bool is_same = unit_has_its_text(run, unit),
                   runs = unit_desired(unit) == UNIT_LAUNCHED && !unit->is_timer;
        char *text;

        run->touched++;
        if (is_same && instance->desired == unit_desired(unit)) {
                restart(run, unit);
                return;
        }
        unit->is_spared = instance_has_finished(instance, unit->part->hashes[unit->is_timer]);
        if (runs && !unit->is_spared)
                unit_say(run, unit, unit->is_alone ? "replacing" : "starting", "");
        if (unit->place && instance->desired == UNIT_LAUNCHED) {
                global_roll(run, unit);
                return;
        }
        if (is_same || !runs || run->goes_back || run->request.no_rollback || instance->desired != UNIT_LAUNCHED ||
            instance->trial.state == INSTANCE_TRIAL_RUNS || !verdict_is_ready(before)) {
                rollout_put(run, unit->name.text, is_same ? NULL : unit_text(unit), unit_desired(unit));
                return;
        }
        text = strdup(unit_text(unit));
        run->lacks_memory |= !text;
        unit->phase = PHASE_TRIAL;
        unit->terms.crashing = 0;
        rollout_act(run, ROLLOUT_BEGIN_TRIAL, unit->name.text, text)->terms = trial_terms(run, unit);
}

void unit_begin(Rollout *run, Unit *unit) {
        const Instance *instance = unit_instance(run, unit);
        const UnitVerdict before = unit_verdict_now(run, unit);
        const bool is_on_trial = instance->trial.state == INSTANCE_TRIAL_RUNS;
        const bool is_own_trial = is_on_trial && str_equals(instance->trial.to, unit->part->hashes[unit->is_timer]);
        const bool changes = !is_own_trial && unit_needs_change(run, unit);

        if (is_left_alone(run, unit)) {
                unit->phase = PHASE_GOOD;
                return;
        }
        if (is_on_trial && !is_own_trial && !passes_other_trial(run, unit, &before))
                return;
        if (schedule_holds_unit_back(run, unit))
                return;
        unit->began = run->now;
        unit->phase = is_own_trial ? PHASE_TRIAL : PHASE_WATCHED;
        /* A restart or a start would only wait. A new text is still given on the way back. */
        unit->is_touched = is_own_trial || (changes && (!unit->part->obstacle || !unit_has_its_text(run, unit)));
        unit->is_alone = unit->is_touched && before.kind != VERDICT_STOPPED;
        unit->terms = terms_for(run, unit, is_own_trial || changes ? &before : &(UnitVerdict){0});
        if (changes || is_own_trial || instance_is_still_stopping(instance))
                unit->stop_time = add_stop_time(run, unit, &unit->terms);
        if (changes && unit->part->obstacle && !(run->goes_back && unit->is_touched)) {
                _cleanup_free_ char *why = str_printf("it depends on %s, which does not work", unit->part->obstacle);

                unit_fail(run, unit, why ?: "", "");
        } else if (changes) {
                change(run, unit, &before);
        } else if (is_own_trial) {
                rollout_act(run, ROLLOUT_RENEW_TRIAL, unit->name.text, NULL)->terms = trial_terms(run, unit);
        } else {
                if (!unit->is_new)
                        credit_age(run, unit, &before);
                unit_follow(run, unit);
        }
}

void unit_begin_stand_in(Rollout *run, Unit *unit) {
        const UnitVerdict old = verdict_of_reason(REASON_RUNS, "");

        unit->began = run->now;
        unit->phase = PHASE_WATCHED;
        unit->is_touched = true;
        unit->terms = terms_for(run, unit, &old);
        run->touched++;
        unit_say(run, unit, "starting an additional instance first", "");
        rollout_put(run, unit->name.text, unit_text(unit), UNIT_LAUNCHED);
}

/* ---- following ---- */

static void tell_wait(Rollout *run, Unit *unit, const UnitVerdict *verdict) {
        const bool is_restarting = verdict->reason == REASON_RESTARTING;
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        if (verdict->reason == REASON_UNCHECKED || verdict->reason == REASON_PORT_CLOSED ||
            verdict->reason == REASON_UNHEALTHY)
                verdict_describe(verdict, &why);
        else if (verdict->kind != VERDICT_STOPPED)
                (void)buffer_append_string(&why, verdict->why);
        if (buffer_length(&why) == 0 || str_equals(unit->told ?: "", text_of(&why)) ||
            (!is_restarting && *verdict->crash))
                return;
        if (!is_restarting && run->now < unit->began + TELL) {
                rollout_look_again(run, unit->began + TELL + USEC_PER_SEC);
                return;
        }
        unit_say(run, unit, is_restarting ? "has ended, and starts again: " : "waiting: ", text_of(&why));
        free(unit->told);
        unit->told = buffer_steal_string(&why, NULL);
}

/* The watch does not count such time, so it has a limit of its own. That is long enough for a reboot. Returns whether it is over. */
static bool check_stranded(Rollout *run, Unit *unit, const UnitVerdict *verdict) {
        const Instance *instance = unit_instance(run, unit);
        const char *obstacle =
                verdict->reason == REASON_HELD || verdict->reason == REASON_WAITS ? unit->part->obstacle : NULL;
        Usec limit = max_of(run->request.wait, ROLLOUT_PATIENCE);
        _cleanup_free_ char *why = NULL;

        if (verdict->kind == VERDICT_DONE || instance->needs_decision ||
            (instance->is_present && !obstacle && verdict->reason != REASON_INTERRUPTED)) {
                unit->stranded_since = 0;
                return false;
        }
        if (!unit_counts(unit) || run->goes_back)
                limit = obstacle || application_why_away(run->app, run->version, unit->part->service->name) ? 0
                                                                                                            : FAILOVER;
        unit->stranded_since = unit->stranded_since ?: run->now;
        rollout_look_again(run, unit->stranded_since + limit);
        if (run->now < unit->stranded_since + limit)
                return false;
        why = obstacle ? str_printf("it depends on %s, which does not work", obstacle)
                       : strdup(*verdict->why ? verdict->why : "it has no machine");
        unit_fail(run, unit, why ?: "", "");
        return true;
}

static void ask_for_time(Rollout *run, Unit *unit, const char *why) {
        char *text = str_printf("%s of %s runs, but does not work yet: %s", unit_label(unit).text, run->app->name, why);

        run->asked = unit;
        if (unit->phase == PHASE_TRIAL) {
                WatchTerms *terms = &rollout_act(run, ROLLOUT_RENEW_TRIAL, unit->name.text, NULL)->terms;

                *terms = unit->terms;
                terms->patience = FOR_EVER;
        }
        run->lacks_memory |= !text;
        rollout_act(run, ROLLOUT_COMPLAIN, unit->name.text, text)->machine = unit_instance(run, unit)->machine;
        advise_on_port(run, unit);
        rollout_tell(run, ROLLOUT_ASK, "Wait for it for another %g s?", (double)unit->terms.patience / USEC_PER_SEC);
}

void rollout_answer(Rollout *rollout, bool yes) {
        Unit *unit = take_ptr(rollout->asked);

        unit->was_refused_time = !yes;
        unit->has_more_time = yes;
        if (yes)
                unit->watch = (Watch){0};
}

static void fail_for(Rollout *run, Unit *unit, const UnitVerdict *verdict, const char *why) {
        const Instance *instance = unit_instance(run, unit);

        if (verdict->reason == REASON_EXITED)
                why = "it has ended at once, with status 0. If it is meant to, give it \"x-faering: {once: true}\"";
        else if (verdict->kind == VERDICT_FAILED && *verdict->why && !run->was_too_slow &&
                 verdict->reason != REASON_UNHEALTHY)
                why = verdict->why;
        unit_fail(run, unit, why, instance->is_present ? instance->machine : "");
}

static void handle_slowness(Rollout *run, Unit *unit, const UnitVerdict *verdict, const char *why) {
        const bool is_busy = verdict_is_running(verdict) && unit_counts(unit);

        if (is_busy && unit->terms.patience > 0 && run->request.can_ask && !unit->was_refused_time) {
                if (!run->asked)
                        ask_for_time(run, unit, why);
                return;
        }
        if (unit->phase == PHASE_TRIAL && !unit->was_refused_time &&
            !run->request.no_rollback) /* fleet's clock decides */
                return;
        run->was_too_slow |= is_busy;
        fail_for(run, unit, verdict, why);
        advise_on_port(run, unit);
}

static void note_use_of_data(Unit *unit, const UnitVerdict *verdict) {
        const Service *service = unit->part->service;

        unit->part->has_run_on_data |= (unit->is_new || is_stand_in(unit)) &&
                                       (service->writes_data || service->kind == SERVICE_JOB) &&
                                       (verdict_is_running(verdict) || verdict->kind == VERDICT_DONE ||
                                        (*verdict->crash && verdict->reason != REASON_RETRYING));
}

/* Returns whether the unit's own state is what counts now. */
static bool follow_trial(Rollout *run, Unit *unit) {
        const Instance *instance = unit_instance(run, unit);

        if (!str_equals(instance->trial.to, unit->part->hashes[unit->is_timer])) {
                fail_as_changed(run, unit);
        } else if (instance->trial.state == INSTANCE_TRIAL_UNDONE) {
                note_use_of_data(unit, &(UnitVerdict){.kind = *instance->trial.machine ? VERDICT_DONE : VERDICT_STOPPED,
                                                      .crash = ""});
                run->was_too_slow |= instance->trial.is_too_slow;
                unit_fail(run, unit, instance->trial.why, instance->trial.machine);
                if (instance->trial.is_too_slow)
                        advise_on_port(run, unit);
        } else if (instance->trial.state == INSTANCE_TRIAL_PASSED) {
                unit->phase = PHASE_WATCHED;
        } else if (unit->has_more_time) {
                unit->has_more_time = false;
                rollout_act(run, ROLLOUT_RENEW_TRIAL, unit->name.text, NULL)->terms = trial_terms(run, unit);
        }
        return unit->phase != PHASE_BAD && (unit->phase != PHASE_TRIAL || unit_has_its_text(run, unit));
}

/* Says why nothing happens during a long stop. Afterwards the start gets its usual limit, in fleet's trial as well. */
static void follow_stop(Rollout *run, Unit *unit) {
        static const char why[] = "the earlier container has a long stop_grace_period, and has not ended yet";
        const Instance *instance = unit_instance(run, unit);

        if (unit->stop_time == 0 || !*instance->state.hash)
                return;
        if (instance_is_still_stopping(instance)) {
                rollout_look_again(run, unit->began + LONG_STOP);
                if (!unit->told && run->now >= unit->began + LONG_STOP) {
                        unit->told = strdup(why);
                        unit_say(run, unit, "waiting: ", why);
                }
                return;
        }
        unit->terms.timeout -= unit->stop_time;
        unit->stop_time = unit->watch.spent = unit->watch.counts_since = 0;
        if (unit->phase == PHASE_TRIAL)
                rollout_act(run, ROLLOUT_RENEW_TRIAL, unit->name.text, NULL)->terms = trial_terms(run, unit);
}

static void follow_start(Rollout *run, Unit *unit) {
        const Instance *instance = unit_instance(run, unit);
        const UnitVerdict verdict = unit_verdict_now(run, unit);
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        WatchOutcome outcome;

        if (is_stand_in(unit) && instance->is_unplaceable) {
                unit->phase = PHASE_BAD;
                unit_say(run, unit,
                         "stops first, since there is no room for an additional instance: ", instance->waiting);
                return;
        }
        if (check_stranded(run, unit, &verdict))
                return;
        if (instance->is_present && *instance->waiting && !instance->needs_decision && !instance->is_done)
                run->without_data = instance;
        if (unit_desired(unit) == UNIT_LOADED &&
            (str_equals(instance->state.hash, instance->hash) || instance_finishes_run(instance))) {
                succeed(run, unit, &verdict); /* how its runs go is up to its timer */
                return;
        }
        if (str_equals(instance->state.sub, SUB_PAUSED) && str_equals(instance->state.hash, instance->hash)) {
                succeed(run, unit, &verdict); /* its agent starts the timer after the run under way */
                return;
        }
        follow_stop(run, unit);
        note_use_of_data(unit, &verdict);
        if (verdict_is_running(&verdict)) /* otherwise fleet may be ending a trial that took too long */
                unit->closed_port = verdict.reason == REASON_PORT_CLOSED ? verdict.port : 0;
        outcome = verdict_watch(&unit->watch, &unit->terms, &verdict, run->now, &why);
        rollout_look_again(run, unit->watch.next);
        if (outcome == WATCH_TOO_SLOW) {
                handle_slowness(run, unit, &verdict, text_of(&why));
        } else if (unit->phase != PHASE_TRIAL && outcome == WATCH_FAILED) {
                fail_for(run, unit, &verdict, text_of(&why));
        } else if (unit->phase != PHASE_TRIAL && outcome == WATCH_PASSED &&
                   instance->trial.state != INSTANCE_TRIAL_RUNS) {
                succeed(run, unit, &verdict);
        } else {
                unit->phase = min_of(unit->phase, (Phase)PHASE_WATCHED);
                tell_wait(run, unit, &verdict);
                if (instance->needs_decision)
                        (void)rollout_act(run, ROLLOUT_SETTLE_VOLUMES, unit->name.text, NULL);
        }
}

/*
 * The rollout goes on without an unchanged unit that does not work, and that may mend meanwhile, as when its data recovers.
 * It is watched anew only once, so that units which fail in turns cannot keep the rollout from ending.
 */
static void notice_recovery(Rollout *run, Unit *unit) {
        const UnitVerdict verdict = unit_verdict_now(run, unit);

        if (unit_counts(unit) || unit->has_recovered || run->has_failed || unit_needs_change(run, unit))
                return;
        if (!verdict_is_ready(&verdict) || *verdict.crash)
                return;
        unit->has_recovered = true;
        unit->phase = PHASE_WATCHED;
        unit->watch = (Watch){0};
        unit_say(run, unit, "works again", "");
}

void unit_follow(Rollout *run, Unit *unit) {
        const Instance *instance = unit_instance(run, unit);

        if (unit->phase == PHASE_BAD)
                notice_recovery(run, unit);
        if (unit->phase == PHASE_BAD || unit->began == 0 || (unit->phase == PHASE_TRIAL && !follow_trial(run, unit)))
                return;
        rollout_await(run, instance);
        if (unit->phase == PHASE_STOPPING) {
                if (instance_has_stopped(instances_find(&run->app->instances, unit->name.text))) { /* everywhere */
                        unit->phase = PHASE_WATCHED;
                        rollout_put(run, unit->name.text, NULL, UNIT_LAUNCHED);
                }
        } else if (!unit_has_its_text(run, unit) || instance->desired != unit_desired(unit)) {
                if (unit->phase != PHASE_TRIAL)
                        fail_as_changed(run, unit);
        } else {
                follow_start(run, unit);
        }
}
