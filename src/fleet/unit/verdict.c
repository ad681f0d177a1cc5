/*
 * Reads a unit's state as its agent has written it. The order of the questions matters, because systemd's own words are
 * not enough. A unit is "active" as soon as the client of its container runs. It is "inactive" with the result
 * "success" both after its program has finished, and after a server that ends cleanly was told to stop.
 * units/supervisor/test-sequences.c has the states that systemd really passes through.
 */
#include "fleet/unit/verdict.h"

#include "base/str.h"

/* After a crash, a program must run for longer before it counts as working. */
#define STEADY_AFTER_CRASH (5 * USEC_PER_SEC)

static VerdictKind kind_of(VerdictReason reason) {
        if (reason >= REASON_UNHEALTHY)
                return VERDICT_FAILED;
        if (reason >= REASON_FINISHED)
                return VERDICT_DONE;
        if (reason >= REASON_RUNS)
                return VERDICT_WORKS;
        return reason >= REASON_NOT_LOADED ? VERDICT_STARTING : VERDICT_STOPPED;
}

UnitVerdict verdict_of_reason(VerdictReason reason, const char *why) {
        return (UnitVerdict){.kind = kind_of(reason), .reason = reason, .why = why, .crash = "", .is_launched = true};
}

static bool is_up(const StateRecord *state) {
        return str_equals(state->active, "active") || str_equals(state->active, "reloading");
}

static UnitVerdict judge_up(const StateRecord *state, bool is_oneshot) {
        if (str_equals(state->health, "failing"))
                return verdict_of_reason(REASON_UNHEALTHY, state->health_text);
        if (str_equals(state->health, "pending"))
                return verdict_of_reason(REASON_UNCHECKED, "");
        if (state->closed_port > 0)
                return verdict_of_reason(REASON_PORT_CLOSED, "");
        if (is_oneshot || str_equals(state->sub, "exited"))
                return verdict_of_reason(REASON_FINISHED, "");
        return verdict_of_reason(*state->health ? REASON_HEALTHY : REASON_RUNS, "");
}

static UnitVerdict judge_inactive(const StateRecord *state, bool is_oneshot) {
        if (!state->launched)
                return verdict_of_reason(REASON_NOT_STARTED, state->text);
        if (*state->text || (!is_oneshot && str_equals(state->ended, ENDED_BY_CONDITION)))
                return verdict_of_reason(REASON_NOT_RUN, *state->text ? state->text : state->ended);
        return verdict_of_reason(is_oneshot ? REASON_FINISHED : REASON_EXITED, "");
}

static UnitVerdict judge(const StateRecord *state, bool is_oneshot) {
        const char *reason = *state->text ? state->text : state->ended;

        if (str_equals(state->load, "error") || str_equals(state->load, "bad-setting") ||
            str_equals(state->load, "masked"))
                return verdict_of_reason(REASON_UNLOADABLE, reason);
        if (*state->awaits && !str_equals(state->progress, PROGRESS_NETWORK))
                return verdict_of_reason(REASON_HELD, state->progress);
        if (state->interrupted)
                return verdict_of_reason(REASON_INTERRUPTED,
                                         str_equals(state->sub, SUB_BY_HAND) ? state->text : "it was told to stop");
        if (str_equals(state->active, "failed") && str_equals(state->progress, PROGRESS_READING_LOG))
                return verdict_of_reason(REASON_ENDING, "");
        if (str_equals(state->active, "failed"))
                return verdict_of_reason(state->retries > 0 ? REASON_RETRYING : REASON_FAILED, reason);
        if (str_starts_with(state->sub, "auto-restart"))
                return verdict_of_reason(REASON_RESTARTING, *state->ended ? state->ended : state->text);
        if (!str_equals(state->load, "loaded"))
                return verdict_of_reason(REASON_NOT_LOADED, state->progress);
        if (str_starts_with(state->progress, PROGRESS_WAITING) || str_starts_with(state->progress, PROGRESS_PULLING))
                return verdict_of_reason(REASON_WAITS, state->progress);
        if (str_equals(state->active, "deactivating"))
                return verdict_of_reason(REASON_ENDING, "");
        if (*state->progress)
                return verdict_of_reason(REASON_BEGINS, state->progress);
        if (is_up(state))
                return judge_up(state, is_oneshot);
        if (str_equals(state->active, "inactive"))
                return judge_inactive(state, is_oneshot);
        return verdict_of_reason(is_oneshot && str_equals(state->sub, "start") ? REASON_AT_WORK : REASON_BEGINS, "");
}

UnitVerdict unit_verdict(const StateRecord *state, bool is_oneshot) {
        UnitVerdict verdict = judge(state, is_oneshot);

        verdict.crash = state->ended;
        verdict.is_up = is_up(state);
        verdict.is_launched = state->launched;
        verdict.is_young = state->young;
        verdict.is_crashing = state->is_crashing;
        verdict.was_cut_off = state->was_cut_off;
        verdict.restarts = state->restarts;
        verdict.port = state->closed_port;
        verdict.run = state->since;
        return verdict;
}

bool verdict_is_running(const UnitVerdict *verdict) {
        return verdict->kind == VERDICT_WORKS || verdict->reason == REASON_AT_WORK ||
               verdict->reason == REASON_UNCHECKED || verdict->reason == REASON_PORT_CLOSED ||
               verdict->reason == REASON_UNHEALTHY;
}

bool verdict_is_ready(const UnitVerdict *verdict) {
        return verdict->kind == VERDICT_WORKS || verdict->kind == VERDICT_DONE || verdict->reason == REASON_PORT_CLOSED;
}

bool verdict_is_between_runs(const UnitVerdict *verdict) {
        return verdict->restarts > 0 && str_equals(verdict->crash, ENDED_CLEANLY) &&
               (verdict->reason == REASON_RESTARTING || verdict->reason == REASON_BEGINS ||
                verdict->reason == REASON_ENDING);
}

void verdict_describe(const UnitVerdict *verdict, Buffer *to) {
        static const char *const phrases[] = {
                [REASON_NOT_STARTED] = "it has not been started",
                [REASON_NOT_LOADED] = "it has not been loaded",
                [REASON_BEGINS] = "it is still starting",
                [REASON_ENDING] = "it is ending",
                [REASON_AT_WORK] = "it has not finished",
                [REASON_UNCHECKED] = "its health check has not passed yet",
                [REASON_RUNS] = "it runs",
                [REASON_HEALTHY] = "it is healthy",
                [REASON_FINISHED] = "it has finished",
                [REASON_EXITED] = "it has ended by itself, with status 0",
                [REASON_UNHEALTHY] = "it is unhealthy",
                [REASON_RESTARTING] = "it ended",
                [REASON_RETRYING] = "it failed",
                [REASON_UNLOADABLE] = "its unit file cannot be loaded",
                [REASON_NOT_RUN] = "it did not start",
                [REASON_FAILED] = "it failed",
        };
        const char *phrase = phrases[verdict->reason];

        if (verdict->reason == REASON_PORT_CLOSED)
                (void)buffer_printf(to, "nothing accepts connections at its published port %u", verdict->port);
        else
                (void)buffer_printf(to, "%s%s%s", phrase ?: "", phrase && *verdict->why ? ": " : "", verdict->why);
}

/* ---- a start over time ---- */

static Usec since_when(Usec since, bool holds, Usec now) {
        if (!holds)
                return 0;
        return since > 0 ? since : now;
}

static void advance_clocks(Watch *watch, const WatchTerms *terms, const UnitVerdict *verdict, Usec now) {
        const bool runs = verdict->is_launched && verdict_is_running(verdict);
        const bool waits = verdict->reason == REASON_HELD || verdict->reason == REASON_WAITS;

        if (verdict->run != watch->run)
                watch->running_since = watch->works_since = 0;
        watch->run = verdict->run;
        watch->spent += watch->counts_since > 0 ? now - watch->counts_since : 0;
        watch->counts_since = waits || (runs && terms->patience > 0) ? 0 : now;
        watch->running_since = since_when(watch->running_since, runs, now);
        watch->works_since = since_when(watch->works_since, runs && verdict->kind == VERDICT_WORKS, now);
        watch->first_crash = since_when(watch->first_crash, verdict->is_launched && *verdict->crash, now);
        watch->next = 0;
}

static bool is_due(Watch *watch, Usec at, Usec now) {
        if (at > now)
                watch->next = at;
        return at <= now;
}

/* For a unit that has neither worked nor failed so far. */
static WatchOutcome check_time(Watch *watch, const WatchTerms *terms, const UnitVerdict *verdict, Usec now,
                               Buffer *why) {
        Usec limit = terms->timeout, begun = now - watch->spent;

        if (watch->running_since > 0 && terms->patience > 0) {
                limit = verdict->reason == REASON_UNCHECKED ? max_of(terms->patience, terms->undecided)
                                                            : terms->patience;
                begun = watch->running_since;
        } else if (watch->counts_since == 0 || limit == 0) {
                return WATCH_OPEN;
        }
        if (!is_due(watch, begun + limit, now))
                return WATCH_OPEN;
        if (verdict->reason == REASON_UNHEALTHY || verdict->reason == REASON_UNCHECKED)
                (void)buffer_printf(why, "it has not become healthy%s%s", *verdict->why ? ": " : "", verdict->why);
        else
                verdict_describe(verdict, why);
        (void)buffer_printf(why, ", after %g s", (double)limit / USEC_PER_SEC);
        return WATCH_TOO_SLOW;
}

static bool is_failure(const Watch *watch, const WatchTerms *terms, const UnitVerdict *verdict, Usec now) {
        if (verdict->reason == REASON_UNHEALTHY)
                return terms->check_is_final && terms->patience == 0;
        if (verdict->reason == REASON_RESTARTING)
                return terms->crashing == 0 || (watch->first_crash > 0 && now >= watch->first_crash + terms->crashing);
        return verdict->kind == VERDICT_FAILED || (verdict->reason == REASON_EXITED && terms->lasts);
}

WatchOutcome verdict_watch(Watch *watch, const WatchTerms *terms, const UnitVerdict *told, Usec now, Buffer *why) {
        UnitVerdict verdict = *told;

        if (verdict.reason == REASON_RUNS && terms->has_check) { /* its agent has not begun to check it */
                verdict.kind = VERDICT_STARTING;
                verdict.reason = REASON_UNCHECKED;
        }
        /* A run that has ended well is all that such a program can show, unless it has a health check. */
        if (terms->may_cycle && verdict.is_launched && str_equals(verdict.crash, ENDED_CLEANLY)) {
                if (!terms->has_check && (verdict_is_between_runs(&verdict) || verdict.reason == REASON_RUNS))
                        return WATCH_PASSED;
                if (verdict.reason == REASON_RESTARTING)
                        verdict = verdict_of_reason(REASON_BEGINS, "");
                verdict.crash = "";
        }
        advance_clocks(watch, terms, &verdict, now);
        if (!verdict.is_launched && verdict.reason != REASON_UNLOADABLE && verdict.reason != REASON_NOT_LOADED)
                verdict = verdict_of_reason(REASON_NOT_STARTED, "");
        /* The restart may have been quicker than the look. A unit that is ending has a better reason in a moment. */
        if (*verdict.crash && terms->crashing == 0 && verdict.reason < REASON_RETRYING &&
            verdict.reason != REASON_ENDING && verdict.reason != REASON_INTERRUPTED)
                verdict = verdict_of_reason(REASON_RESTARTING, verdict.crash);
        if (verdict.reason == REASON_RETRYING && *verdict.crash) /* the other text promises a next attempt */
                verdict.why = verdict.crash;
        if (is_failure(watch, terms, &verdict, now)) {
                verdict_describe(&verdict, why);
                return WATCH_FAILED;
        }
        if (verdict.kind == VERDICT_DONE || verdict.reason == REASON_HEALTHY)
                return WATCH_PASSED;
        if (verdict.kind != VERDICT_WORKS)
                return check_time(watch, terms, &verdict, now, why);
        if (verdict.is_young &&
            terms->steady >= VERDICT_STEADY) /* the silence of a machine that has died proves nothing */
                return WATCH_OPEN;
        if (is_due(watch, watch->works_since + max_of(terms->steady, *verdict.crash ? STEADY_AFTER_CRASH : 0), now))
                return WATCH_PASSED;
        return WATCH_OPEN;
}
