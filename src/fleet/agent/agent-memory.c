/*
 * A server such as PHP-FPM or PostgreSQL runs on when the kernel kills one of its workers for lack of memory. The supervisor
 * sees nothing of that, so the agent follows the container engine's "oom" events. It records an event of the cluster, and the
 * unit's state has the kills of its present run.
 *
 * The agent looks at its disks every few seconds, so this needs no timer of its own.
 */
#include "fleet/agent/agent-memory.h"

#include "fleet/agent/agent-runs.h"
#include "fleet/agent/attempt.h"
#include "fleet/registry/recorder.h"

#define RETRY (2 * USEC_PER_SEC)
#define OUTLIVED (2 * USEC_PER_SEC) /* a run that goes on for this long has not ended by the kill */
#define PAUSE (20 * USEC_PER_SEC)   /* between two reports of one unit, so that it does not keep the store busy */

static bool runs(const AgentUnit *unit) {
        return unit->loaded && run_is_under_way(unit->state.active, unit->state.sub);
}

static bool is_in_unit(const MemoryKill *kill, const Attempt *attempt) {
        if (*kill->unit)
                return str_equals(kill->unit, attempt->unit->name);
        return (kill->client > 0 && kill->client == attempt->unit->state.main_pid) ||
               string_list_contains(&attempt->use.names, kill->container);
}

/* After each new connection, the engine tells of earlier kills, too. */
static void count_kill(AgentUnit *unit, WallUsec time) {
        Agent *agent = unit->agent;
        MemoryKills *kills = &unit->runs.memory;

        if (!runs(unit) || time < unit->state.since || time <= kills->last)
                return;
        if (kills->untold == 0)
                kills->due = max_of(kills->due, agent->host->now(agent->host) + OUTLIVED);
        kills->untold++;
        kills->last = time;
        agent->memory.has_untold = true;
}

static void on_kill(void *userdata, const MemoryKill *kill) {
        Agent *agent = userdata;

        if (!kill) {
                agent->memory.is_listening = false;
                return;
        }
        agent->memory.heard = max_of(agent->memory.heard, kill->time);
        list_foreach (&agent->attempts, node) {
                const Attempt *attempt = container_of(node, Attempt, link);

                if (is_in_unit(kill, attempt))
                        count_kill(attempt->unit, kill->time);
        }
}

static bool runs_container(Agent *agent) {
        list_foreach (&agent->attempts, node)
                if (runs(container_of(node, Attempt, link)->unit))
                        return true;
        return false;
}

static void listen_to_engine(Agent *agent) {
        AgentMemory *memory = &agent->memory;

        if (memory->is_listening || agent->now < memory->retry || agent->leaving || !runs_container(agent))
                return;
        memory->retry = agent->now + RETRY;
        memory->is_listening = agent->host->watch_kills(agent->host, memory->heard, on_kill, agent) >= 0;
}

static void tell(AgentUnit *unit) {
        const Event event = {.type = "unit",
                             .subject = unit->name,
                             .action = "out-of-memory",
                             .phrase = "lost a process",
                             .reason = "the kernel killed it for lack of memory"};
        MemoryKills *kills = &unit->runs.memory;

        recorder_add_failure(unit->agent->registry, &event);
        kills->told += kills->untold;
        kills->told_last = (uint64_t)kills->last / USEC_PER_SEC;
        kills->untold = 0;
        kills->due = unit->agent->now + PAUSE;
}

void agent_tend_memory(Agent *agent) {
        if (!agent->host || !agent->host->watch_kills)
                return;
        listen_to_engine(agent);
        if (!agent->memory.has_untold)
                return;
        agent->memory.has_untold = false;
        list_foreach (&agent->attempts, node) {
                AgentUnit *unit = container_of(node, Attempt, link)->unit;

                if (unit->runs.memory.untold > 0 && agent->now >= unit->runs.memory.due) {
                        tell(unit);
                        agent_touch_state(unit);
                }
                agent->memory.has_untold |= unit->runs.memory.untold > 0;
        }
}

void agent_memory_run_ended(AgentUnit *unit, bool has_failed) {
        if (unit->runs.memory.untold > 0 && !has_failed)
                tell(unit);
        unit->runs.memory = (MemoryKills){0};
}

void agent_memory_close(Agent *agent) {
        if (agent->memory.is_listening)
                agent->host->cancel_kills(agent->host);
        agent->memory.is_listening = false;
}
