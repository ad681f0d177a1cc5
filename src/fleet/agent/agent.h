#pragma once
/*
 * The agent: makes this machine run what is scheduled for it, and tells the registry how its units do.
 *
 * It compares what should be here with what the supervisor has, gives the difference to the supervisor as tasks, and
 * does so again whenever either side changes. No unit waits for another.
 */
#include "fleet/agent/health.h"
#include "fleet/agent/machine.h"
#include "fleet/agent/reconcile.h"
#include "fleet/illness/probes.h"
#include "fleet/network/networking.h"
#include "fleet/recovery/fence.h"
#include "fleet/recovery/lease.h"
#include "fleet/registry/cluster.h"
#include "fleet/registry/registry.h"
#include "fleet/volume/disk.h"
#include "units/supervisor/supervisor.h"

typedef struct Agent Agent;
typedef struct SecretService SecretService; /* fleet/secrets/service/service.h */

typedef struct AgentEvents {
        /* What it did or could not do, for the program's log. */
        void (*note)(void *userdata, const char *text);
        /* Something has changed: call agent_run() soon. */
        void (*wake)(void *userdata);
        /* May be NULL. Whether a unit that is to run here must rest now, as this machine has lost the store and the
         * unit does not want to run on two machines (OnPartition=stop). */
        bool (*rests)(void *userdata, const RegistryUnit *unit);
        /* May be NULL. Whether this machine has lost the store for so long that others may take it for dead. Touch all units
         * when that changes. */
        bool (*is_cut_off)(void *userdata);
        /* May be NULL. A member of the unit's group that still runs on a machine which it has left, or NULL. Borrowed. */
        const char *(*lingers)(void *userdata, const char *unit);
        /* May be NULL. Whether the unit's present text forbids this machine, so that the engine will take it away. */
        bool (*is_misplaced)(void *userdata, const char *unit);
        /* May be NULL. One of these ports that the entrance has on this machine, or 0. Touch all units when that changes. */
        uint16_t (*find_entrance_port)(void *userdata, const UnitPort *wanted);
} AgentEvents;

/* Failures of one unit that are remembered; MoveAfterFailures= counts no further. */
#define AGENT_FAILURES_MAX 32

/* Whether a global unit runs on this machine, where it is or not: the program asks its picture. */
typedef bool (*AgentRunsGlobal)(void *userdata, const char *unit, bool is_here);

/* All is borrowed. The supervisor's events must be agent_supervisor_events with the agent as userdata. -ENOMEM. */
int agent_new(const char *machine, Registry *registry, const AgentEvents *events, AgentRunsGlobal runs_global,
              void *userdata, Agent **ret_agent);
Agent *agent_free(Agent *agent);

/* Carries out the checks that units ask for (HealthCheck=) from now on; without it there are none. -ENOMEM. */
int agent_enable_health(Agent *agent, const HealthProbeOps *ops, void *prober);

/* The unit's check rests while a copy has paused it. */
void agent_suspend_health(Agent *agent, const char *unit, bool suspended, Usec now);

/* Whether a copy pauses the unit, or has done so a moment ago. */
bool agent_is_copying(Agent *agent, const char *name, Usec now);

/* Cancels those under way: no more are begun. */
void agent_disable_health(Agent *agent);

/* How often the disks are looked at, in a cluster that has volumes. */
#define AGENT_VOLUME_ROUND (3 * USEC_PER_SEC)

/* Takes part in volumes from now on; without it no unit with Volume= is loaded. `instance` is that of this machine's record. Borrows both. */
void agent_enable_volumes(Agent *agent, VolumeDisk *disk, const char *instance);

/* The disk gives other answers than at the last round. */
void agent_touch_volumes(Agent *agent);

/* Whether a unit with that volume is loaded here, or that is not known yet. */
bool agent_has_unit_on_volume(const Agent *agent, const char *name);

/* That, or a container of such a unit may still run. An agent that leaves never learns that none does. */
bool agent_uses_volume(const Agent *agent, const char *name);

/* Unpacks the bundles of units from now on; without it Files= has no effect. Borrows `sealing`. */
void agent_enable_files(Agent *agent, SecretService *sealing);

/* Takes part in the cluster network from now on, and runs `networking`, which it borrows. Call it before agent_start(). */
void agent_enable_network(Agent *agent, Networking *networking);

/* After volumes and the network: renews the leases of units with RecoverAfter=, which do not start without. Borrows all. */
void agent_enable_fence(Agent *agent, Fence *fence, const Registration *registration, Cluster *cluster);

/* Judges the machine's health from now on, and tells the cluster. With `only_reports`, no work leaves because of it. Borrows all. */
void agent_enable_illness(Agent *agent, Probes *probes, const Registration *registration, Cluster *cluster, bool only_reports);

/* The copier has failed to read the volume's files. */
void agent_note_unreadable(Agent *agent, const char *volume);

/* Whether an instance of the application was told to give its role up, and has had its time. It must renew no lock then. */
bool agent_locks_out(const Agent *agent, const char *application, Usec now);

/* Looks after the machine from now on: a nearly full disk keeps new units away, and units are tried again whose image or
 * engine was not there. Borrows `host`. */
void agent_enable_healing(Agent *agent, AgentMachine *host);

/* After that, and before agent_start(): also ends the containers of applications with their units. Only one daemon of a
 * machine may do this. */
void agent_enable_containers(Agent *agent);

/* Cancels what is under way for both. Call it before the supervisor is closed. */
void agent_disable_healing(Agent *agent);

/* The machine's file systems as they are now. There are none without agent_enable_healing(). */
void agent_list_disks(const Agent *agent, Disks *ret);

/* Asks for the containers of a unit that runs here, as AgentMachine.look does. NULL: it has none. */
ContainerLook *agent_look_for_containers(Agent *agent, const char *name, ContainersFound found, void *userdata);
void agent_cancel_look(Agent *agent, ContainerLook *look);

extern const SupervisorEvents agent_supervisor_events;

/* Takes over what the supervisor has from an earlier run, and begins. */
void agent_start(Agent *agent, Supervisor *supervisor);

/* Compares and acts. Does nothing until the registry is loaded. */
void agent_run(Agent *agent, Usec now);

/* When agent_run() is to be called at the latest: something that the store did not take is to be written again, or a
 * check is due. */
Usec agent_next(const Agent *agent);

/* A change of the registry (RegistryEvents). The picture that AgentRunsGlobal asks must have taken it over before. */
void agent_registry_changed(Agent *agent, RegistryChange change, const char *subject);

/* Something else has changed that units depend on: what AgentEvents.rests or AgentRunsGlobal say. */
void agent_touch_all(Agent *agent);

/* A leave for good: unloads everything. `left` is called when nothing runs any more. */
void agent_leave(Agent *agent, void (*left)(void *userdata));

/* No unit is loaded, and nothing is under way with the supervisor. */
bool agent_is_idle(const Agent *agent);
