#pragma once
/* One container: what it is to be, how it stands, and who waits for it. Owned by the engine. */
#include "containers/engine/attach.h"
#include "containers/engine/call.h"
#include "containers/engine/container-id.h"
#include "containers/network/network.h"
#include "containers/runtime/shim-link.h"
#include "containers/runtime/spec.h"

typedef struct Engine Engine;

typedef enum ContainerState {
        CONTAINER_CREATED,
        CONTAINER_STARTING,
        CONTAINER_RUNNING,
        CONTAINER_RESTARTING, /* waits for its next start */
        CONTAINER_EXITED,
        CONTAINER_REMOVING,
} ContainerState;

typedef enum WaitCondition {
        WAIT_NOT_RUNNING,
        WAIT_NEXT_EXIT,
        WAIT_REMOVED,
} WaitCondition;

typedef struct ContainerWait ContainerWait;
struct ContainerWait {
        ListNode link;
        WaitCondition condition;
        void (*done)(ContainerWait *wait, int status);
};

typedef struct ContainerVolume {
        char *name;   /* NULL: a bind */
        char *source; /* path on the host */
        char *pinned; /* is mounted in its place (volume-bind.h); only in memory, and may be NULL */
        char *target;
        bool read_only, anonymous, no_copy;
        char *propagation;
        Submounts submounts;
} ContainerVolume;

typedef struct Endpoint {
        char *network;              /* its id, "bridge", or "cluster:UNIT" */
        char address[ADDRESS_TEXT]; /* which it has, or had last; "": none yet */
        bool fixed;                 /* no other address will do */
        char address6[ADDRESS6_TEXT]; /* "": the network has no IPv6, or it is not in it yet */
        char mac[NETWORK_MAC_TEXT]; /* "": made of the address */
        StringList aliases;
        StringList links;     /* "container:alias": names that only this container knows */
        StringList more;      /* further addresses, with a prefix */
        json_t *ipam, *options; /* as they were asked for; NULL: not at all */
        unsigned index; /* of its link on the machine's side */
        bool internal; /* a place in the cluster network that has no way out */
        bool is_guarded; /* the place of a unit with RecoverAfter= */
        bool up;
} Endpoint;

typedef struct Container {
        Engine *engine;
        char id[CONTAINER_ID_LENGTH + 1];
        char *name;
        char *directory;
        WallUsec created;
        char *image_id, *image_name;
        json_t *config, *host_config; /* as they are shown; with all that was filled in */
        ContainerSpec spec;
        ContainerVolume *volumes;
        size_t n_volumes;

        ContainerState state;
        pid_t pid;
        int exit_code;
        bool oom_killed;
        uint64_t oom_kills;    /* of this run, as far as events have told of them */
        bool oom_is_uncounted; /* the record is from an engine that did not count them */
        char *error;
        WallUsec started, finished; /* 0: never */
        uint64_t restarts;
        bool stopped_by_hand;
        bool removing; /* goes when it has ended */
        bool intermediate; /* of a build that is under way: the next start of the engine removes it */
        bool has_blocklist;    /* see build-blocklist.h; only in memory, so only for one that is intermediate */
        bool remove_volumes;
        bool unsynced;       /* it has CONTAINER_UNSYNCED_MARK */
        bool stop_sent;      /* its next end is a stop */
        bool restart_asked;  /* its next start is a restart */
        bool restart_wanted; /* stop, then start */
        bool paused;         /* while it runs */
        bool pausing;        /* the runtime is at it */
        bool pause_is_brief; /* the last pause was one of a copy, whose end an exec waits for */
        bool woken;          /* meanwhile it got a signal that must have its effect */
        uint64_t pauses;     /* how many have begun */
        bool modifying;      /* the runtime pauses, resumes or updates it */
        struct {
                bool wanted;
                int64_t seconds;
                int signal;
        } early_stop;        /* asked for while it was starting */
        uint64_t freed;      /* bytes that its removal has given back */

        Endpoint *endpoints; /* the network of NetworkMode is the first */
        size_t n_endpoints;
        struct HealthMonitor *monitor; /* NULL: it has no check, or has not run */
        struct OomWatch *oom_watch;    /* NULL: it does not run, or has no memory cgroup */
        struct StorePort *store_port; /* NULL: it does not reach its application's keys */
        struct Resolver *resolver; /* NULL: it uses the machine's name servers */
        NetworkPort *ports;
        size_t n_ports;
        bool has_network, mounted;
        size_t readers;     /* works with it: its files stay mounted, and it is not removed, as long as there are any */
        bool remove_waits;  /* for the last of them */

        struct RecordWrite *saving; /* NULL: no container_save_then() is under way */
        ShimLink *link;
        Attachable attach;
        List create_calls, start_calls, stop_calls, remove_calls, modify_calls, waits;
        uv_timer_t timer; /* until it is killed, or started anew */
        Usec backoff;
        size_t handles; /* that libuv still has */
        size_t n_execs;
} Container;

/* ---- container-record.c ---- */

/* Beside the record of a container that goes when it ends (--rm). No such container outlives the machine, so nothing of
 * it is synced, and a record that a power cut has damaged is no loss. */
#define CONTAINER_UNSYNCED_MARK "unsynced"

/* Writes config.json; unless the container is `unsynced`, it is on disk before this returns. */
int container_save(Container *container, Error *error);

/* The same, while the loop goes on; one at a time. `saved` may come from within, and not at all if the engine stops. */
typedef void (*ContainerSaved)(Container *container, int r, const Error *error);
void container_save_then(Container *container, ContainerSaved saved);

/* If that is under way, waits for it and calls its `saved` now. */
void container_save_finish(Container *container);

/* Whether all records can be understood. -EPROTONOSUPPORT: one is of a later version, and nothing may be changed, as its
 * container may run. */
int container_check_versions(const char *state_dir, Error *error);

/* Reads the record in `directory` (which it takes). -EBADMSG with `error`. */
int container_load(Engine *engine, char *directory, Container **ret, Error *error);

/* ---- container.c ---- */

/* `directory` is taken. */
int container_new(Engine *engine, const char *id, char *directory, Container **ret);

/* Nothing may refer to it. Memory goes when the loop has run. */
void container_free(Container *container);

/* Fills spec, ports and volumes from config and host_config. */
int container_settle(Container *container, const ImageConfig *image, Error *error);

static inline bool container_is_running(const Container *container) {
        return container->state == CONTAINER_RUNNING;
}

/* Has a shim, or is about to. */
static inline bool container_is_alive(const Container *container) {
        return container->state == CONTAINER_RUNNING || container->state == CONTAINER_STARTING;
}

bool container_is_of_application(const Container *container);

/* The name of that application, or "". */
const char *container_application(const Container *container);

/* The container_name of an application's service, or "". */
const char *container_second_name(const Container *container);

/* Docker's word: "created", "running", "paused", … */
const char *container_status(const Container *container);

/* To those that wait for the end, or with `removed` to all. */
void container_tell_waits(Container *container, bool removed);
void container_stop_timer(Container *container);
