#pragma once
/* What the agent's files share. */
#include "fleet/agent/agent.h"
#include "fleet/agent/crashes.h"
#include "fleet/agent/failures.h"
#include "fleet/agent/touched.h"
#include "fleet/illness/signs.h"
#include "units/supervisor/kept-state.h"

typedef struct Attempt Attempt; /* attempt.h */
typedef struct UnitFiles UnitFiles; /* agent-files.c */
typedef struct AgentContainer AgentContainer; /* agent-containers.c */

/* Why a unit that is to be launched is not started: see agent-needs.c. */
typedef struct AgentHold {
        ListNode link;  /* in agent->waiting */
        char *awaits;   /* the unit or template that it waits for; NULL: none */
        char *progress; /* the same in words */
        bool skipped;   /* it has Once=, and has finished before */
        bool remains;   /* it has RemainAfterExit= */
        bool finished;  /* it has Once=, and has finished here */
        bool restarts;  /* it is being stopped for the next round */
        bool is_paused; /* it is a timer, and its service is between two texts */
        uint64_t round; /* of its DoneRecord, that its run here belongs to */
} AgentHold;

/* See agent-network.c. */
typedef struct AgentNetwork {
        UnitNetworking keys; /* of the text that was loaded */
        bool is_exclusive;   /* it must not run on two machines */
        uint32_t address;    /* 0: it has none */
        AddressText address_text;
        uint64_t ticket;      /* that its start waits for; 0: none */
        Usec request_wait;    /* as unit_request_wait() */
        size_t open_ports;    /* so many of its published ports have accepted a connection in this run */
        bool asks_port;       /* the next one is being asked */
        Usec leased;          /* Registration.sent of its last lease; 0: this daemon has given it none, or has revoked it */
} AgentNetwork;

/* See agent-withdrawal.c. */
typedef struct Withdrawal {
        Usec begun;          /* when the agent first had to stop the unit; 0: it has not */
        bool has_substitute; /* another instance took the connections of one of its names then */
        bool is_announced;   /* its state says that it is leaving */
        bool awaits_answers;
        char *question; /* to the entrances; NULL: they are not asked */
} Withdrawal;

/* Those of one run; see agent-memory.c. */
typedef struct MemoryKills {
        uint64_t told, told_last; /* as memory_kills and memory_killed in StateRecord */
        uint64_t untold;
        WallUsec last;
        Usec due; /* the untold ones wait until then */
} MemoryKills;

/* See agent-runs.c. */
typedef struct UnitRuns {
        Crashes crashes;
        MemoryKills memory;
        Usec begun;        /* of the run that is under way, after its pause; 0: there is none */
        Usec paused_until; /* its container does not start before */
        bool is_crashing, was_cut_off; /* as in StateRecord */
} UnitRuns;

/* See agent-stops.c. */
typedef enum HandStop {
        HAND_STOP_NONE,
        HAND_STOP_STOPPED,
        HAND_STOP_REMOVED,
} HandStop;

typedef struct AgentUnit {
        Agent *agent;
        char *name;
        UnitHash hash;
        uint64_t existed;     /* an index at which the loaded unit existed. One that was submitted later only has its name */
        bool loaded;          /* the supervisor has it */
        bool start_asked;
        bool start_known;     /* false: see agent_recall_start() */
        bool held;            /* what failed is tried again at agent->held_until */
        TaskKind in_flight;
        unsigned cut_short;   /* starts that a stop or an unload came after, and whose ends are not heard yet */
        KeptState state;
        bool state_dirty;     /* to be written */
        bool state_writing;
        bool state_written;   /* the registry has one of ours */
        uint64_t state_index; /* of the last write that was taken */
        char *told;           /* what was written last */
        char *failure;        /* text of the last task that failed, or NULL */
        bool failure_is_vague; /* it only refers to the log */
        Failures failures;    /* since it was loaded */
        bool watched;         /* its health is */
        bool illness_recorded; /* there is an event since its check last passed */
        HealthState health;
        char *health_text;    /* why it is not well, or NULL */
        Usec copied_until;    /* before this time, a copy explains that its containers are paused */
        StringList volumes;   /* of the text that was loaded, which the store may no longer have */
        Attempt *attempt;     /* NULL: it uses no containers, or is not started */
        UnitFiles *files;     /* NULL: its load does not wait for bundles */
        WallUsec started_at;  /* when the agent last started it */
        bool has_begun;       /* the supervisor has run it since then */
        char *ended;          /* why it last failed or was restarted since then, or NULL */
        bool interrupted;     /* it was told to stop since then, by fleet or by somebody else */
        UnitRuns runs;
        HandStop hand_stop;   /* what somebody has done to its container */
        Usec pending_since;   /* since when its state has had a progress; 0: it has none */
        AgentHold hold;
        AgentNetwork network;
        Withdrawal withdrawal;
        Usec resting_since;   /* when it was told to give its role up; 0: it was not */
} AgentUnit;

static inline bool agent_unit_is_at_rest(const AgentUnit *unit) {
        return str_equals(unit->state.active, "inactive") || str_equals(unit->state.active, "failed");
}

typedef struct AgentVolumes {
        VolumeDisk *disk; /* NULL: the agent takes no part */
        const char *instance;
        Usec next;        /* of the next round; 0: the cluster has no volumes */
        bool changed;     /* a record, or one of our reports */
        bool withheld;    /* a report waits for units to stop */
        bool refused;     /* a unit waits for the disk: the next round looks at it again */
        size_t writing;   /* reports under way */
        uint64_t written; /* index of the last that was taken */
} AgentVolumes;

/* See agent-fence.c. */
typedef struct AgentFence {
        Fence *kernel; /* NULL: the agent takes no part */
        const Registration *registration;
        Cluster *cluster;
        bool is_in_use;     /* a guarded unit has had an address */
        bool has_changed;   /* something that a lease depends on */
        bool awaits_report; /* a unit waits until a declaration is withdrawn */
        Usec sent;          /* of the registration at the last round */
        Error problem;      /* of the last renewal */
} AgentFence;

typedef struct AgentPaths {
        Usec next;          /* of the next round; USEC_INFINITY: no unit names a path */
        StringList doubted; /* those that were lacking in the last round, although the store has them as present */
        bool refused;       /* a unit waits for a path: the next round looks at it again */
        bool writing;
} AgentPaths;

typedef struct AgentDisks {
        Disks known;  /* of the last round */
        char *full;   /* why the machine takes no new units; NULL: it does */
        Usec next;    /* of the next round */
        bool writing;
} AgentDisks;

/* See agent-containers.c. */
typedef struct AgentContainers {
        Map all; /* unit name → AgentContainer */
        bool is_enabled;
        bool is_complete; /* the engine has listed its containers once */
        bool is_provisional; /* the last listing is from the engine's files, and the engine may yet start a container late */
        bool is_dormant;  /* see ServiceListing */
        bool is_asking;
        bool has_changed;
        AgentContainer *ending;  /* whose container is being stopped or removed */
        char *problem; /* of the last question that has failed, while there is a doubt; may be NULL */
        Usec next;     /* when to ask again after a failure; 0: there was none */
} AgentContainers;

/* See agent-memory.c. */
typedef struct AgentMemory {
        bool is_listening;
        bool has_untold; /* a unit may have */
        Usec retry;      /* the engine is not asked again before */
        WallUsec heard;  /* of the latest kill; 0: there was none */
} AgentMemory;

typedef enum EngineUse {
        ENGINE_UNUSED,
        ENGINE_IN_RESERVE, /* applications run only on other machines */
        ENGINE_USED,
} EngineUse;

/* See agent-illness.c. */
typedef struct AgentIllness {
        Probes *probes; /* NULL: the machine does not judge itself */
        const Registration *registration;
        Cluster *cluster;
        bool only_reports;
        Signs signs;
        Illness verdict;
        Usec next;               /* of the next tick */
        ProbedVolumes volumes;
        bool has_changed;        /* something that `volumes` and `peers` follow from */
        EchoPeers peers;
        EngineUse engine_use;
        uint64_t presence;       /* the number of the last event of this machine's presence that was counted */
        StringList vanished;     /* volumes whose files have gone while their units ran */
        StringList unsendable;   /* volumes on a broken disk that the copier could not read */
        bool is_writing, is_restored;
} AgentIllness;

struct Agent {
        const char *machine;
        Registry *registry;
        const AgentEvents *events;
        AgentRunsGlobal runs_global;
        void *userdata;
        Supervisor *supervisor;
        Map units;       /* name → AgentUnit */
        Words words;     /* of their states */
        Touched touched; /* units that agent_run() has to look at */
        bool listed;
        bool met; /* what the supervisor has and what the store says of it have come together */
        bool leaving;
        bool hears_clients, has_missed_clients; /* see agent-stops.c */
        bool has_misplaced; /* a unit was not loaded for AgentEvents.is_misplaced, which any other unit can change */
        bool retrying;   /* a state was not taken: `retry` is to be set */
        Usec retry;      /* when to write such states again; 0: there is none */
        Usec held_until; /* 0: no unit is held */
        Usec forget;     /* when to look for old failures; 0: there are none */
        Usec now;        /* of the last run */
        Health *health;  /* NULL: nothing is asked */
        Health *ports; /* asks published ports; NULL without `health` */
        Health *roles; /* checks roles; likewise */
        AgentVolumes volumes;
        AgentMachine *host; /* NULL: nothing is healed */
        SecretService *sealing;   /* NULL: no bundles are unpacked */
        Networking *networking; /* NULL: the keys of the network have no effect */
        Usec withdrawals_next;  /* when one ends; 0: there is none */
        AgentDisks disks;
        AgentContainers containers;
        AgentMemory memory;
        AgentPaths paths;
        AgentFence fence;
        AgentIllness illness;
        List waiting;       /* AgentUnit, by hold.link */
        List attempts;      /* Attempt */
        Usec attempts_next; /* when one of them has something to do */
        bool has_unsteady;  /* a unit may count as crashing, or has a progress */
        Usec runs_next;     /* when to look at those again */
        void (*left)(void *userdata);
        size_t tasks; /* under way */
};

/* NULL when the agent has none of that name. */
AgentUnit *agent_unit(Agent *agent, const char *name);

/* The unit, which is made when there is none. NULL without memory. */
AgentUnit *agent_unit_make(Agent *agent, const char *name);

/* The text that the unit was loaded from; NULL if the store no longer has it. Borrowed. */
const char *agent_unit_text(const AgentUnit *unit);

/* Frees a unit of which nothing is left here or in the registry. */
void agent_unit_settle(AgentUnit *unit);

/* A line for the program's log. */
void agent_note(Agent *agent, const char *format, ...) _printf_(2, 3);

/* agent-tasks.c: gives a task to the supervisor; its end touches the unit. */
void agent_do(Agent *agent, const ReconcileTask *task);

/* The second half of TASK_LOAD: gives the supervisor the text, which the mirror must have. */
void agent_load_text(AgentUnit *unit);

/* Units that were held may have tasks again, once their time has come. */
void agent_release_held(Agent *agent);

/* agent-states.c: writes the unit's state if it is dirty and differs from what was told last. One write at a time for
 * each unit, so that the newest wins. */
void agent_write_state(AgentUnit *unit);

/* The state has changed: marks it as dirty, and writes it. */
void agent_touch_state(AgentUnit *unit);

/* Writes it also if it is what was told last: the store may have something else. */
void agent_tell_anew(AgentUnit *unit);

/* Everything was read anew: writes the state if the store has another one. */
void agent_meet_state(AgentUnit *unit);

/* States that the store did not take are written again, once their time has come. */
void agent_retry_states(Agent *agent);

/* Puts right what the mirror shows of the touched units. */
void agent_correct_states(Agent *agent, const Touched *touched);

/* agent-volumes.c: whether all volumes of the unit are settled here, and on the disks now. */
bool agent_has_volumes_of(Agent *agent, const RegistryUnit *unit);

/* The same for one volume. `started`: a unit runs on it already. */
bool agent_may_use_volume(Agent *agent, const char *name, bool started);

/* Whether a unit with that volume was started here, and has not been stopped. */
bool agent_runs_on_volume(const Agent *agent, const char *name);

/* Marks and reports, if anything has changed or a round is due. */
void agent_tend_volumes(Agent *agent);

/* agent-paths.c: looks and reports, if a round is due; the unit of that name (NULL: any) has changed in the registry. */
void agent_tend_paths(Agent *agent);
void agent_paths_unit_changed(Agent *agent, const char *name);
/* Whether a unit must wait for one of its paths. The reason is then the caller's, or NULL without memory. */
bool agent_paths_hold(Agent *agent, const UnitRequirements *asks, char **ret_progress);

/* attempt-retry.c: the unit gets a task; its start is over with `r`; its state has changed; an earlier run of the program has left it. */
void agent_attempt_task(AgentUnit *unit, TaskKind kind);
void agent_attempt_started(AgentUnit *unit, int r);
void agent_attempt_changed(AgentUnit *unit, const SupervisorState *before, const SupervisorState *after);
void agent_attempt_adopt(AgentUnit *unit);

/* Whether the unit is between two attempts; and whether it must now be loaded again for the next. */
bool agent_is_retrying(const AgentUnit *unit);
bool agent_attempt_needs_reload(const AgentUnit *unit);

/* Keeps a unit stopped until its next attempt, or gives the attempts up if something else is wanted. `desired` NULL: it is not wanted here. */
void agent_attempt_steer(AgentUnit *unit, ReconcileDesired *desired);

/* Adds to the supervisor's state what the agent knows better. The record borrows from the unit. */
void agent_attempt_describe(const AgentUnit *unit, StateRecord *record);

void agent_tend_attempts(Agent *agent);
void agent_drop_attempt(AgentUnit *unit);

/* agent-needs.c: keeps a unit from starting while it must not. `desired` NULL: it is not wanted here. */
void agent_hold_steer(AgentUnit *unit, const RegistryUnit *wanted, ReconcileDesired *desired);
void agent_hold_describe(const AgentUnit *unit, StateRecord *record);
void agent_release_hold(AgentUnit *unit);
/* The unit is loaded or adopted: takes over what the store knows of its run. */
void agent_recall_run(AgentUnit *unit);
/* Something about the unit of that name (NULL: any) has changed in the registry. */
void agent_hold_changed(Agent *agent, const char *name);
/* Writes the states again that units on the machine wait for, if they are too old to count there. */
void agent_answer_machine(Agent *agent, const RegistryMachine *machine);

/* agent-network.c: the unit is loaded from that text (-ENOMEM); an earlier run of the program has left it; it is unloaded. */
int agent_network_read(AgentUnit *unit, Slice text);
void agent_network_adopt(AgentUnit *unit);
void agent_network_forget(AgentUnit *unit);
/* Gives a loaded unit its address. */
void agent_network_follow(AgentUnit *unit);
/* Whether its start must wait. The reason is then the caller's, or NULL without memory. */
bool agent_network_holds(AgentUnit *unit, char **ret_progress);
void agent_network_describe(const AgentUnit *unit, StateRecord *record);
/* Touches the units whose wait may be over. */
void agent_tend_network(Agent *agent);

/* agent-withdrawal.c: whether the unit must run on for now, whatever is desired. Both may be NULL. */
bool agent_withdrawal_delays_stop(AgentUnit *unit, const RegistryUnit *wanted, const ReconcileDesired *desired);
void agent_withdrawal_describe(const AgentUnit *unit, StateRecord *record);
void agent_withdrawal_forget(AgentUnit *unit);
/* Touches the units that wait. */
void agent_tend_withdrawals(Agent *agent);

/* agent-fence.c: renews and revokes leases, if anything has changed. */
void agent_tend_fence(Agent *agent);
void agent_fence_registry_changed(Agent *agent, RegistryChange change);
void agent_fence_revoke(AgentUnit *unit);
/* Fills the zeroed `fence` for the report on a volume whose home this machine is. */
void agent_fence_declare(Agent *agent, const RegistryVolume *volume, VolumeFence *fence);
/* The same if the volume's mark cannot be found now. It declares only what was declared before. */
void agent_fence_declare_again(Agent *agent, const RegistryVolume *volume, VolumeFence *fence);
/* If the volume is being recovered elsewhere, or has been: ends its group's leases. True: none of its units can answer here. */
bool agent_fence_silences(Agent *agent, const RegistryVolume *volume);
void agent_fence_announce_leave(Agent *agent);
/* Whether the unit is guarded, and must leave this machine because its group is going to another. */
bool agent_fence_evicts(Agent *agent, const char *name);
/* Whether the volume is going to another machine, and a guarded unit of its group could still answer here. */
bool agent_fence_delays_answer(Agent *agent, const RegistryVolume *volume);
/* As agent_network_holds(). */
bool agent_fence_holds(AgentUnit *unit, char **ret_progress);

/* agent-disks.c: measures and reports, if a round is due. */
void agent_tend_disks(Agent *agent);

/* agent-health.c: begins or ends the unit's check, as the unit is active or not. */
void agent_follow_health(AgentUnit *unit);

/* agent-roles.c. `room` keeps the record's text. */
void agent_roles_attach(Agent *agent);
void agent_roles_changed(void *userdata, const char *key, HealthState state, const char *why);
void agent_roles_describe(const AgentUnit *unit, Buffer *room, StateRecord *record);

/* agent-ports.c */
void agent_follow_ports(AgentUnit *unit);
void agent_ports_changed(void *userdata, const char *name, HealthState state, const char *why);
/* The address at which the entrance reaches the unit. Borrowed. */
const char *agent_published_address(const AgentUnit *unit);
void agent_ports_adopt(AgentUnit *unit);
void agent_ports_describe(const AgentUnit *unit, StateRecord *record);

/* Makes an event of a failure. `why` is NULL if it is not known. */
void agent_record_failure(AgentUnit *unit, const char *why);

/* Remembers a failure if the unit asks for it (MoveAfterFailures=). */
void agent_count_failure(AgentUnit *unit);

/* Forgets failures that are too old to count, once their time has come. */
void agent_forget_failures(Agent *agent);
