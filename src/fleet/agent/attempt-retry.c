/*
 * Tries a unit again whose image could not be pulled, or whose engine was not up. The agent stops such a unit, so that
 * its Restart= does not hammer the registry, and starts it after a delay. To the cluster it is failed meanwhile.
 */
#include <assert.h>
#include <errno.h>
#include <time.h>

#include "base/time-text.h"
#include "fleet/agent/agent-containers.h"
#include "fleet/agent/agent-memory.h"
#include "fleet/agent/agent-runs.h"
#include "fleet/agent/attempt.h"
#include "fleet/agent/end-reason.h"
#include "fleet/registry/runs.h"

enum {
        LOG_LINES = 60,
        STOPPING_MSEC = 500, /* between two looks whether a unit has stopped for its next attempt */
        UNSEEN_SEC = 120,    /* of the log before a failure, if the agent has not seen the attempt begin */
};

void attempt_plan(Attempt *attempt, Usec *at, Usec delay) {
        Agent *agent = attempt->unit->agent;

        *at = agent->host->now(agent->host) + delay;
        agent->attempts_next = min_of(agent->attempts_next, *at);
        agent->events->wake(agent->userdata);
}

/* ---- an attempt's life ---- */

/* NULL if the unit does not use containers, unless `in_any_case`. */
static Attempt *attempt_make(AgentUnit *unit, bool in_any_case) {
        _cleanup_container_use_ ContainerUse use = {0};
        const char *text = agent_unit_text(unit);

        if (unit->attempt || !text || !str_ends_with(unit->name, ".service") ||
            container_use_read(text, unit->name, &use) < 0 || !(use.any || use.requires_engine || in_any_case))
                return unit->attempt;
        unit->attempt = calloc(1, sizeof(*unit->attempt));
        if (!unit->attempt)
                return NULL;
        *unit->attempt = (Attempt){.unit = unit, .use = use, .begun = unit->started_at};
        use = (ContainerUse){0};
        list_init(&unit->attempt->link);
        list_append(&unit->agent->attempts, &unit->attempt->link);
        return unit->attempt;
}

static void close_log(Attempt *attempt) {
        if (attempt->log)
                supervisor_log_close(attempt->unit->agent->supervisor, take_ptr(attempt->log));
}

static void end_readings(Attempt *attempt) {
        close_log(attempt);
        attempt->read_at = 0;
        attempt->undecided = false;
        attempt->deferred = 0;
}

static void forget_transients(Attempt *attempt) {
        attempt->failed = 0;
        attempt->phase = RETRY_NONE;
        free(take_ptr(attempt->cause));
        free(take_ptr(attempt->text));
}

void agent_drop_attempt(AgentUnit *unit) {
        Attempt *attempt = take_ptr(unit->attempt);

        if (!attempt)
                return;
        attempt_end_watch(attempt);
        end_readings(attempt);
        forget_transients(attempt);
        container_use_deinit(&attempt->use);
        list_unlink(&attempt->link);
        free(attempt);
        unit->state_dirty = true;
}

void agent_disable_healing(Agent *agent) {
        while (!list_is_empty(&agent->attempts))
                agent_drop_attempt(container_of(agent->attempts.next, Attempt, link)->unit);
        agent_containers_close(agent);
        agent_memory_close(agent);
        if (agent->host && agent->host->close_files)
                agent->host->close_files(agent->host);
        agent->host = NULL;
}

/* ---- success ---- */

static bool went_down_with(const AgentUnit *unit, const StringList *names) {
        _cleanup_unitfile_ UnitFile file = {0};
        const char *text = agent_unit_text(unit);

        if (!unit->start_asked || unit->in_flight != TASK_NONE || !agent_unit_is_at_rest(unit) || !text ||
            unitfile_parse(&file, slice_from(text), NULL, NULL) < 0)
                return false;
        if (unit_is_oneshot(&file) && unit->has_begun && !unitfile_next(&file, "Service", "RemainAfterExit", NULL))
                return false; /* it has had its turn */
        for (size_t i = 0; i < names->length; i++)
                if (unit_depends_on(&file, unit->name, names->items[i]))
                        return true;
        return false;
}

/* Units that require the one that has recovered were stopped with it, or were never started. */
static void revive_dependents(const AgentUnit *recovered) {
        _cleanup_string_list_ StringList names = {0};
        Agent *agent = recovered->agent;
        size_t known = 0;

        (void)string_list_add(&names, recovered->name);
        while (known < names.length) {
                known = names.length;
                map_foreach (&agent->units, entry) {
                        AgentUnit *unit = entry->value;

                        if (!went_down_with(unit, &names) || string_list_add(&names, unit->name) < 0)
                                continue;
                        unit->start_asked = false;
                        touched_add(&agent->touched, unit->name);
                }
        }
        agent->events->wake(agent->userdata);
}

void attempt_succeed(Attempt *attempt) {
        const RegistryUnit *wanted = registry_unit(attempt->unit->agent->registry, attempt->unit->name);

        attempt_end_watch(attempt);
        end_readings(attempt);
        if (attempt->failed > 0) {
                agent_note(attempt->unit->agent, "%s has started at attempt %u", attempt->unit->name,
                           attempt->failed + 1);
                revive_dependents(attempt->unit);
        }
        forget_transients(attempt);
        if (wanted && registry_state_is_dated(attempt->unit->agent->registry, wanted) &&
            str_equals(attempt->unit->state.sub, "running"))
                attempt_plan(attempt, &attempt->steady_at, VERDICT_STEADY);
        agent_follow_ports(attempt->unit);
        agent_touch_state(attempt->unit);
}

/* ---- transient failures ---- */

static char *describe_cause(TransientKind kind, const char *detail) {
        if (kind == TRANSIENT_ENGINE)
                return strdup("the container engine is not running");
        return str_printf("its image could not be pulled%s%s", *detail ? ": " : "", detail);
}

static void wait_and_retry(Attempt *attempt, TransientKind kind, const char *detail) {
        AgentUnit *unit = attempt->unit;
        Agent *agent = unit->agent;
        Usec delay = transient_delay(++attempt->failed);
        time_t seconds = (time_t)((agent->host->wall(agent->host) + (WallUsec)delay) / (WallUsec)USEC_PER_SEC);

        attempt_end_watch(attempt);
        end_readings(attempt);
        agent_forget_runs(unit); /* the program has not run */
        free(attempt->cause);
        attempt->cause = describe_cause(kind, detail);
        free(attempt->text);
        attempt->text = str_printf("%s; next attempt at %s UTC, after a pause of %u s", attempt->cause ?: "",
                                   time_text_utc(seconds, "%T").text, (unsigned)(delay / USEC_PER_SEC));
        attempt->phase = RETRY_WAITING;
        attempt_plan(attempt, &attempt->again, delay);
        agent_note(agent, "%s has failed: %s", unit->name, attempt->text ?: "");
        agent_record_failure(unit, attempt->cause);
        touched_add(&agent->touched, unit->name);
        agent_touch_state(unit);
}

void attempt_miss_engine(Attempt *attempt) {
        agent_count_failure(attempt->unit);
        wait_and_retry(attempt, TRANSIENT_ENGINE, "");
}

static void on_line(void *userdata, const SupervisorLogLine *line) {
        Attempt *attempt = userdata;

        if (line->stream != SUPERVISOR_STREAM_NOTE && line->at >= attempt->read.from &&
            (attempt->read.until == 0 || line->at < attempt->read.until))
                transient_read(&attempt->transient, &attempt->use, line->text);
}

/* The journal dates a line when it stores it. After quick restarts the words may therefore lie in any later attempt, up to
 * the one that is under way when the journal first answers. */
static bool defer_verdict(Attempt *attempt) {
        AgentMachine *host = attempt->unit->agent->host;

        if (attempt->read.until == 0)
                return false;
        if (attempt->deferred > 0)
                return attempt->read.until < attempt->deferred;
        attempt->deferred = host->wall(host);
        return true;
}

static void on_log_end(void *userdata, int r, const Error *error) {
        Attempt *attempt = userdata;
        AgentUnit *unit = attempt->unit;
        TransientKind kind = transient_judge(&attempt->transient, &attempt->use, &attempt->read.state);
        _cleanup_free_ char *why = NULL;

        close_log(attempt);
        if (kind != TRANSIENT_NONE && unit->start_asked) {
                /* the call may be in a script, where the unit file does not show it */
                attempt->use.attaches |= docker_run_has_failed(&attempt->read.state);
                wait_and_retry(attempt, kind, attempt->transient.detail);
                return;
        }
        if (r < 0)
                agent_note(unit->agent, "cannot find out why %s has failed: %s", unit->name, error->text);
        why = kind == TRANSIENT_NONE ? end_reason_describe(&attempt->read.state, &attempt->transient)
                                     : describe_cause(kind, attempt->transient.detail);
        agent_record_failure(unit, why);
        if (why && unit->ended && !str_equals(why, unit->ended)) { /* a later run of a timer may have succeeded */
                free(unit->ended);
                unit->ended = take_ptr(why);
                attempt->knows_more = true;
        }
        if (attempt->read_at) /* it has failed again meanwhile */
                attempt_plan(attempt, &attempt->read_at, 0);
        if (defer_verdict(attempt))
                return;
        attempt->deferred = 0;
        attempt->undecided = false;
        forget_transients(attempt);
        agent_touch_state(attempt->unit);
}

static void read_log(Attempt *attempt) {
        static const SupervisorLogEvents events = {.line = on_line, .end = on_log_end};
        const AgentUnit *unit = attempt->unit;
        Error error = ERROR_NONE;
        int r;

        assert(!attempt->log);
        attempt->read_at = 0;
        attempt->read = attempt->latest;
        attempt->transient = (Transient){0};
        r = supervisor_log_open(unit->agent->supervisor, unit->name, LOG_LINES, false, &events, attempt, &attempt->log,
                                &error);
        if (r < 0)
                on_log_end(attempt, r, &error);
}

/* A reading that is under way goes on, or quick restarts would put the verdict off for ever. */
static void examine_failure(Attempt *attempt, const SupervisorState *state) {
        attempt->latest = (AttemptEnd){.state = *state, .from = attempt->begun};
        attempt->undecided = true;
        attempt->knows_more = false;
        attempt_plan(attempt, &attempt->read_at, 0);
}

/* Another attempt begins, so later lines are not those of the one that has failed. */
static void close_window(AttemptEnd *end, const SupervisorState *next, AgentMachine *host) {
        if (end->until == 0)
                end->until = next->since > end->state.since ? next->since : host->wall(host);
}

/* ---- what the agent tells ---- */

static void note_beginning(AgentUnit *unit, const SupervisorState *state) {
        Attempt *attempt = unit->attempt;
        AgentMachine *host = unit->agent->host;

        unit->has_begun = true;
        free(take_ptr(unit->failure));
        agent_run_begun(unit);
        if (!unit->start_asked && !agent_is_retrying(unit)) { /* a timer or another unit has started it */
                unit->started_at = state->since > 0 ? state->since : host->wall(host);
                if (attempt)
                        attempt->begun = unit->started_at;
                return;
        }
        if (!attempt)
                return;
        if (attempt->phase == RETRY_WAITING && !unit->start_asked && unit->in_flight == TASK_NONE) {
                attempt->phase = RETRY_NONE; /* a person or another unit has started it */
                unit->start_asked = true;
        }
        if (attempt->phase != RETRY_NONE || !unit->start_asked)
                return;
        close_window(&attempt->latest, state, host);
        close_window(&attempt->read, state, host);
        attempt_begin_watch(attempt);
}

static void note_end(AgentUnit *unit, const SupervisorState *state, bool failed) {
        Attempt *attempt;

        if (unit->in_flight == TASK_STOP || unit->in_flight == TASK_UNLOAD ||
            (!unit->start_asked && (unit->interrupted || !unit->loaded || agent_is_retrying(unit))))
                return;
        agent_run_ended(unit, state);
        if (failed || str_starts_with(state->sub, "auto-restart")) {
                free(unit->ended);
                unit->ended = end_reason_describe(state, NULL);
        }
        attempt = failed ? attempt_make(unit, docker_run_has_failed(state)) : unit->attempt;
        if (failed && !attempt) /* otherwise its log may have a better reason */
                agent_record_failure(unit, unit->ended);
        if (!attempt || attempt->phase != RETRY_NONE)
                return;
        if (failed)
                examine_failure(attempt, state);
        else if (attempt->starting && str_equals(state->result, "success"))
                attempt_succeed(attempt);
        attempt_end_watch(attempt);
        attempt->begun = max_of(attempt->begun, state->since);
}

void agent_attempt_changed(AgentUnit *unit, const SupervisorState *before, const SupervisorState *after) {
        bool was = run_is_under_way(before->active, before->sub) || str_equals(before->active, "deactivating");
        bool is = run_is_under_way(after->active, after->sub);

        if (!unit->agent->host)
                return;
        if (is && !was)
                note_beginning(unit, after);
        else if (!is && was && !str_equals(after->active, "deactivating"))
                note_end(unit, after, !str_equals(after->result, "success"));
        else if (!is && !was && !unit->ended && failures_are_more(before, after))
                note_end(unit, after, true); /* it ended before the supervisor told of its beginning */
        /* Of the runs that fleet has not started, only the last one counts. */
        if (!unit->start_asked && !agent_is_retrying(unit) && str_equals(after->active, "inactive")) {
                free(take_ptr(unit->ended));
                agent_forget_runs(unit);
        }
}

void agent_attempt_task(AgentUnit *unit, TaskKind kind) {
        Attempt *attempt = unit->attempt;
        AgentMachine *host = unit->agent->host;

        if (!host)
                return;
        agent_forget_runs(unit);
        if (kind == TASK_LOAD && attempt && attempt->phase == RETRY_DUE)
                attempt->phase = RETRY_RELOADED;
        if (kind != TASK_START) {
                if (!agent_is_retrying(unit))
                        agent_drop_attempt(unit);
                free(take_ptr(unit->ended));
                return;
        }
        free(take_ptr(unit->ended));
        unit->has_begun = false;
        unit->started_at = host->wall(host);
        attempt = attempt_make(unit, false);
        if (!attempt)
                return;
        attempt->begun = unit->started_at;
        attempt->phase = RETRY_NONE;
        free(attempt->text);
        attempt->text = attempt->cause ? str_printf("attempt %u is under way; the last one failed because %s",
                                                    attempt->failed + 1, attempt->cause)
                                       : NULL;
}

void agent_attempt_started(AgentUnit *unit, int r) {
        Attempt *attempt = unit->attempt;
        AgentMachine *host = unit->agent->host;

        if (!host || !unit->start_asked || unit->has_begun || !agent_unit_is_at_rest(unit) || unit->ended)
                return;
        if (r >= 0) {
                unit->ended = unit->state.exit_code == 0 ? strdup(ENDED_BY_CONDITION) : NULL;
        } else if (attempt && attempt->use.requires_engine && !host->engine_is_up(host)) {
                attempt_miss_engine(attempt);
                return;
        } else if (r != -ECANCELED) {
                agent_record_failure(unit, unit->failure);
        }
        if (attempt)
                forget_transients(attempt);
}

/* A timer's run may have ended while no agent was there. */
static void adopt_unlaunched(AgentUnit *unit, const StateRecord *told) {
        SupervisorState now;

        kept_state_fill(&unit->state, &now);
        if (str_equals(now.active, "inactive"))
                return;
        agent_adopt_runs(unit, told);
        if (*told->ended) {
                unit->ended = strdup(told->ended);
        } else if (str_equals(now.active, "failed") && !str_equals(told->active, "failed")) {
                unit->ended = end_reason_describe(&now, NULL);
                agent_record_failure(unit, unit->ended);
        }
}

void agent_attempt_adopt(AgentUnit *unit) {
        const RegistryState *state = registry_state(unit->agent->registry, unit->agent->machine, unit->name);
        Attempt *attempt;
        SupervisorState now;

        if (!unit->agent->host || !unit->loaded || !state || (*state->record.awaits && !unit->start_asked))
                return;
        if (!state->record.launched) {
                adopt_unlaunched(unit, &state->record);
                return;
        }
        agent_adopt_runs(unit, &state->record);
        unit->has_begun = true;
        unit->ended = *state->record.ended ? strdup(state->record.ended) : NULL;
        attempt = attempt_make(unit, state->record.retries > 0);
        kept_state_fill(&unit->state, &now);
        if (!attempt && str_equals(now.active, "failed") && !str_equals(state->record.active, "failed")) {
                _cleanup_free_ char *why = end_reason_describe(&now, NULL);

                agent_record_failure(unit, why); /* it failed while no agent was there */
        }
        if (!attempt)
                return;
        attempt->begun = now.since;
        attempt->failed = (unsigned)min_of(state->record.retries, (uint64_t)INT32_MAX);
        if (run_is_under_way(now.active, now.sub)) {
                if (*state->record.progress || state->record.young ||
                    (state->record.since > 0 && state->record.since != (uint64_t)now.since / USEC_PER_SEC))
                        attempt_begin_watch(attempt);
        } else if (attempt->failed > 0) {
                attempt->text = strdup(state->record.text);
                attempt->phase = RETRY_WAITING;
                attempt_plan(attempt, &attempt->again, 0);
        } else if (str_equals(now.active, "failed") &&
                   (*state->record.progress || !str_equals(state->record.active, "failed"))) {
                attempt->begun =
                        now.since - (WallUsec)(UNSEEN_SEC * USEC_PER_SEC); /* it failed while no agent was there */
                examine_failure(attempt, &now);
        }
}

/* ---- what the agent asks ---- */

bool agent_is_retrying(const AgentUnit *unit) {
        return unit->attempt && unit->attempt->phase != RETRY_NONE;
}

bool agent_attempt_needs_reload(const AgentUnit *unit) {
        return unit->attempt && unit->attempt->phase == RETRY_DUE;
}

void agent_attempt_steer(AgentUnit *unit, ReconcileDesired *desired) {
        if (!agent_is_retrying(unit))
                return;
        if (!desired || desired->state != UNIT_LAUNCHED || !unit_hash_equals(&desired->hash, &unit->hash))
                agent_drop_attempt(unit);
        else if (unit->attempt->phase == RETRY_WAITING)
                desired->state = UNIT_LOADED;
        else if (unit->attempt->phase == RETRY_RELOADED && unit->start_asked) /* the supervisor has refused the file */
                agent_drop_attempt(unit);
}

void agent_attempt_describe(const AgentUnit *unit, StateRecord *record) {
        const Attempt *attempt = unit->attempt;

        record->ended = unit->ended;
        /* systemd gives no reason, and a start that has failed only refers to the log */
        if (unit->ended &&
            (!*record->text || (unit->failure && unit->failure_is_vague) || (attempt && attempt->knows_more)) &&
            !run_is_under_way(record->active, record->sub) && !str_equals(record->active, "inactive"))
                record->text = unit->ended;
        if (!attempt)
                return;
        record->retries = attempt->failed;
        record->young = attempt->steady_at > 0;
        if (attempt->phase != RETRY_NONE) {
                record->load = "loaded";
                /* Once the next attempt is due, "failed" would pass for its outcome. */
                record->active = attempt->phase == RETRY_WAITING ? "failed" : "activating";
                record->sub = attempt->phase == RETRY_WAITING ? "failed" : "auto-restart";
                record->launched = true;
                record->interrupted = false;
                record->text = attempt->text ?: "";
                record->ended = attempt->cause;
                return;
        }
        if (attempt->undecided)
                record->progress = PROGRESS_READING_LOG;
        else if (attempt->starting)
                record->progress = attempt->progress ?: attempt->use.attaches ? "starting its container" : "starting";
        if (!attempt->text || !record->progress)
                return;
        record->text = attempt->text;
        if (str_equals(record->active, "active")) { /* only the client runs, as it did in the attempts before */
                record->active = "activating";
                record->sub = "start";
        }
}

static void tend(Attempt *attempt, Usec now) {
        AgentUnit *unit = attempt->unit;

        if (attempt->look_at && attempt->look_at <= now)
                attempt_look(attempt);
        if (attempt->steady_at && attempt->steady_at <= now) {
                attempt->steady_at = 0;
                agent_touch_state(unit);
        }
        if (attempt->read_at && attempt->read_at <= now && !attempt->log)
                read_log(attempt);
        if (attempt->phase != RETRY_WAITING || attempt->again > now)
                return;
        if (unit->start_asked || unit->in_flight != TASK_NONE) {
                attempt_plan(attempt, &attempt->again, STOPPING_MSEC * USEC_PER_MSEC);
                return;
        }
        attempt->phase = RETRY_DUE;
        touched_add(&unit->agent->touched, unit->name);
}

void agent_tend_attempts(Agent *agent) {
        if (agent->now < agent->attempts_next)
                return;
        agent->attempts_next = USEC_INFINITY;
        list_foreach (&agent->attempts, node) {
                Attempt *attempt = container_of(node, Attempt, link);

                tend(attempt, agent->now);
                agent->attempts_next = min_of(agent->attempts_next, attempt->look_at ?: USEC_INFINITY);
                agent->attempts_next = min_of(agent->attempts_next, attempt->steady_at ?: USEC_INFINITY);
                if (!attempt->log)
                        agent->attempts_next = min_of(agent->attempts_next, attempt->read_at ?: USEC_INFINITY);
                if (attempt->phase == RETRY_WAITING)
                        agent->attempts_next = min_of(agent->attempts_next, attempt->again);
        }
}
