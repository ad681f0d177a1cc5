#pragma once
/* The seam for what the agent asks of its machine, apart from the supervisor. local-machine.h is the real one. */
#include "base/error.h"
#include "fleet/disk/disk-room.h"
#include "fleet/unit/host-name.h"

typedef enum ContainerPhase {
        CONTAINER_UNKNOWN,   /* the engine that has it cannot be asked */
        CONTAINER_NO_ENGINE, /* the client waits for the engine */
        CONTAINER_ABSENT,    /* the client has not created it yet */
        CONTAINER_STOPPED,
        CONTAINER_RUNS,
} ContainerPhase;

enum { CONTAINER_ID_SIZE = 65, CONTAINER_IMAGE_SIZE = 256 };

/* A container that a unit runs, or is about to run. */
typedef struct UnitContainer {
        ContainerPhase phase;
        char image[CONTAINER_IMAGE_SIZE]; /* as its client names it; may be empty */
        char id[CONTAINER_ID_SIZE];       /* may be empty */
        pid_t pid;                        /* of its first process; 0: not known */
        bool is_paused;
} UnitContainer;

typedef struct AgentMachine AgentMachine;
typedef struct ContainerLook ContainerLook;

/* `containers` is borrowed. A container that was found in two ways is listed twice. The look is over. */
typedef void (*ContainersFound)(void *userdata, const UnitContainer *containers, size_t count);

/* The container of an instance of an application's service. */
typedef struct ServiceContainer {
        const char *unit, *id;
        bool runs;
        InstanceHost host;
} ServiceContainer;

/* All is borrowed. */
typedef struct ServiceListing {
        const ServiceContainer *containers;
        size_t count;
        bool is_whole;       /* false: nothing is known */
        const char *problem; /* why the engine could end none of them; NULL: it has answered */
        bool is_dormant;     /* with a problem: no engine has run since the boot, so no container does */
} ServiceListing;

typedef void (*ServicesListed)(void *userdata, const ServiceListing *listing);
typedef void (*ServiceEnded)(void *userdata, const char *problem); /* NULL: it is done */

/* The kernel has killed a process of a container for lack of memory. All is borrowed. */
typedef struct MemoryKill {
        const char *container; /* its name */
        const char *unit;      /* of an application's container; otherwise "" */
        pid_t client;          /* that has created a container without a name; otherwise 0 */
        WallUsec time;
} MemoryKill;

typedef void (*MemoryKillHeard)(void *userdata, const MemoryKill *kill); /* NULL: the watch has ended */

typedef void (*FilesTouched)(void *userdata, const char *unit);

struct AgentMachine {
        /* Lists each file system that the store, the container engine or fleet writes to. Leaves `nearly_full` unset. */
        void (*disks)(AgentMachine *machine, Disks *ret);

        /* The clock of agent_run(), which may have been seconds ago when the supervisor calls back. Never 0. */
        Usec (*now)(AgentMachine *machine);

        /* The time in which the supervisor stamps states and lines of logs. */
        WallUsec (*wall)(AgentMachine *machine);

        /* Notes that the unit is being unloaded, so that its log stays readable. */
        int (*remember)(AgentMachine *machine, const char *unit, Error *error);

        /* Whether a container engine takes connections. */
        bool (*engine_is_up)(AgentMachine *machine);

        /* Asks for the containers to which `main_pid` (may be 0) and its descendants are attached, and for those in
         * `names` (may be NULL). Returns NULL if there is nothing to ask for. Otherwise `found` is called once, never
         * from within, unless the look is cancelled. */
        ContainerLook *(*look)(AgentMachine *machine, pid_t main_pid, const StringList *names, ContainersFound found,
                               void *userdata);
        void (*cancel)(ContainerLook *look);

        /* Lists the containers of all applications, also the stopped ones. Stops one, or removes one that is stopped.
         * One of these questions is under way at a time. Its callback comes once, never from within, unless it is
         * cancelled. -ENOMEM. */
        int (*list_services)(AgentMachine *machine, ServicesListed listed, void *userdata);
        int (*end_service)(AgentMachine *machine, const char *id, bool removes, ServiceEnded ended, void *userdata);
        void (*cancel_services)(AgentMachine *machine);

        /* May be NULL. Reports the kills since `after` that the engine remembers, and then each new one, until the engine
         * goes away or the watch is cancelled. There is one watch at a time. No report comes from within. -ENOMEM. */
        int (*watch_kills)(AgentMachine *machine, WallUsec after, MemoryKillHeard heard, void *userdata);
        void (*cancel_kills)(AgentMachine *machine);

        /* May be NULL. Reports each directory of a unit's files that is touched, until close_files(). It succeeds once. */
        int (*watch_files)(AgentMachine *machine, FilesTouched touched, void *userdata);
        void (*close_files)(AgentMachine *machine);
};
