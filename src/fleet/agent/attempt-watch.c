/* Follows a unit from its start until its container runs, and says what it does meanwhile. */
#include "fleet/agent/agent-runs.h"
#include "fleet/agent/attempt.h"

enum {
        LOOK_MSEC_MIN = 100,
        LOOK_MSEC_MAX = 1000,
        SLOWDOWN = 8,    /* a look waits this part of the time that the start has taken so far */
        PULL_MSEC = 500, /* a client that has no container after this time is pulling */
        CLIENT_SEC = 10, /* a shell may do other things first, or never get to its "docker run" */
        ENGINE_SEC = 30, /* our client would wait for the engine for ever, and the unit would pass for active */
};

void attempt_end_watch(Attempt *attempt) {
        if (attempt->look)
                attempt->unit->agent->host->cancel(take_ptr(attempt->look));
        free(take_ptr(attempt->progress));
        attempt->starting = attempt->seen_running = false;
        attempt->look_at = attempt->steady_at = attempt->absent_since = attempt->engine_missed = 0;
}

void attempt_begin_watch(Attempt *attempt) {
        attempt_end_watch(attempt);
        attempt->starting = true;
        attempt->watched_since = attempt->client_seen = 0;
        attempt_plan(attempt, &attempt->look_at, 0);
}

/* Takes `progress`. */
static void go_on(Attempt *attempt, char *progress) {
        Usec delay = (attempt->unit->agent->now - attempt->watched_since) / SLOWDOWN;

        free(attempt->progress);
        attempt->progress = progress;
        delay = min_of(delay, LOOK_MSEC_MAX * USEC_PER_MSEC);
        attempt_plan(attempt, &attempt->look_at,
                     attempt->seen_running ? LOOK_MSEC_MIN * USEC_PER_MSEC
                                           : max_of(delay, LOOK_MSEC_MIN * USEC_PER_MSEC));
        agent_touch_state(attempt->unit);
}

static char *describe_wait(void) {
        return strdup(PROGRESS_WAITING "the container engine");
}

static char *describe_pull(const char *image) {
        return *image ? str_printf(PROGRESS_PULLING "%s", image) : NULL;
}

/* No client was found, or none whose engine can be asked. */
static void miss_client(Attempt *attempt) {
        const AgentUnit *unit = attempt->unit;
        bool may_come = attempt->use.attaches && unit->state.main_pid > 0 &&
                        unit->agent->now - attempt->client_seen < CLIENT_SEC * USEC_PER_SEC;
        /* systemd reports the result of a failure a moment before the unit leaves the state "active" */
        bool has_failed = supervisor_result_is_failure(unit->state.result);

        if (may_come || has_failed || !str_equals(unit->state.active, "active"))
                go_on(attempt, NULL);
        else
                attempt_succeed(attempt);
}

static void on_found(void *userdata, const UnitContainer *containers, size_t count) {
        Attempt *attempt = userdata;
        Usec now = attempt->unit->agent->now;
        const UnitContainer *last = NULL; /* the one that is furthest behind */
        const Usec pause = agent_run_pause(attempt->unit);
        bool ran = attempt->seen_running;

        attempt->look = NULL;
        for (size_t i = 0; i < count; i++)
                if (containers[i].phase != CONTAINER_UNKNOWN && (!last || containers[i].phase < last->phase))
                        last = &containers[i];
        if (!last) {
                miss_client(attempt);
                return;
        }
        attempt->client_seen = now;
        if (pause > 0 && last->phase != CONTAINER_RUNS) {
                go_on(attempt, str_printf("pausing for %u s before its restart",
                                          (unsigned)((pause + USEC_PER_SEC / 2) / USEC_PER_SEC)));
                return;
        }
        attempt->absent_since = last->phase == CONTAINER_ABSENT ? attempt->absent_since ?: now : 0;
        attempt->engine_missed = last->phase == CONTAINER_NO_ENGINE ? attempt->engine_missed ?: now : 0;
        attempt->seen_running = last->phase == CONTAINER_RUNS;
        /* One look is not enough: the container may end at once, or be an old one whose name is in the way. */
        if (ran && attempt->seen_running)
                attempt_succeed(attempt);
        else if (attempt->engine_missed && now - attempt->engine_missed >= ENGINE_SEC * USEC_PER_SEC)
                attempt_miss_engine(attempt);
        else if (attempt->engine_missed)
                go_on(attempt, describe_wait());
        else if (attempt->absent_since && now - attempt->absent_since >= PULL_MSEC * USEC_PER_MSEC)
                go_on(attempt,
                      describe_pull(*last->image ? last->image : "for its container")); /* "run --from" names none */
        else
                go_on(attempt, NULL);
}

void attempt_look(Attempt *attempt) {
        const AgentUnit *unit = attempt->unit;
        AgentMachine *host = unit->agent->host;
        Usec now = unit->agent->now;

        attempt->look_at = 0;
        attempt->watched_since = attempt->watched_since ?: now;
        if (!attempt->client_seen || !str_equals(unit->state.active, "active"))
                attempt->client_seen = now;
        if (str_equals(unit->state.sub, "start-pre")) {
                go_on(attempt, host->engine_is_up(host) ? describe_pull(attempt->use.pulled ?: "") : describe_wait());
                return;
        }
        attempt->look = host->look(host, unit->state.main_pid, NULL, on_found, attempt);
        if (!attempt->look)
                miss_client(attempt);
}

ContainerLook *agent_look_for_containers(Agent *agent, const char *name, ContainersFound found, void *userdata) {
        _cleanup_container_use_ ContainerUse use = {0};
        const AgentUnit *unit = agent_unit(agent, name);
        const char *text = unit ? agent_unit_text(unit) : NULL;

        if (!agent->host || !text || (unit->state.main_pid == 0 && !str_equals(unit->state.active, "active")))
                return NULL;
        (void)container_use_read(text, name, &use); /* the names are for containers that no client is attached to */
        return agent->host->look(agent->host, unit->state.main_pid, &use.names, found, userdata);
}

void agent_cancel_look(Agent *agent, ContainerLook *look) {
        agent->host->cancel(look);
}
