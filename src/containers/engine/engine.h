#pragma once
/*
 * The engine: all containers of this machine and what can be done with them. Knows nothing of HTTP. Everything is on
 * the loop's thread; actions that take time end with a call's `done`, which may come before the function returns.
 */
#include "base/map.h"
#include "containers/engine/cgroup-gate.h"
#include "containers/engine/container.h"
#include "containers/engine/exec.h"
#include "containers/engine/start-trial.h"
#include "containers/image/image-pull.h"
#include "containers/image/image-store.h"
#include "containers/network/cluster.h"
#include "containers/network/mender.h"
#include "containers/runtime/bundle.h"
#include "os/cgroup.h"

enum {
        ENGINE_CONTAINERS_MAX = 65536,
        ENGINE_STOP_SEC = 10,        /* from the stop signal to the kill, as Docker's */
        ENGINE_LAST_SEC = 9,         /* the same when the machine goes down: all is over within ten */
        ENGINE_EVENTS_MAX = 256,     /* kept for who asks for the past */
};

typedef struct EngineEvent {
        WallUsec at;
        char action[32];
        char id[CONTAINER_ID_LENGTH + 1];
        char *json; /* one line */
} EngineEvent;

typedef struct EngineListener {
        ListNode link;
        void (*event)(struct EngineListener *listener, const EngineEvent *event);
} EngineListener;

/* All is borrowed for the engine's life. */
typedef struct EngineSettings {
        const char *state_dir, *run_dir;
        const char *runtime; /* name or path; NULL: crun, or runc where crun does not work */
        const char *shim;    /* path of faering-shim */
        const char *bridge_address; /* NULL: a free range */
        bool store_at_gateway; /* for containers */
        bool no_network; /* no bridge: containers can have host and none */
        unsigned mtu;    /* of the first bridge; 0: the kernel's */
        json_t *defaults; /* members of HostConfig for new containers that do not give them; may be NULL */
        void (*note)(const char *text);
        PeerCertificates certificates; /* for fetching images from other machines */
} EngineSettings;

struct Engine {
        uv_loop_t *loop;
        const EngineSettings *settings;
        ImageStore *images;
        ContainerNetwork *network; /* NULL with no_network */
        ClusterNetwork *cluster;   /* likewise */
        Mender *mender;            /* likewise, and until the recovery has ended */
        BundleHost host;
        char *runtime, *runtime_name, *runtime_version, *init_program;
        char *hide; /* mount that the runtime must not see */
        char *runtime_root;
        char *checks_folder; /* of health checks; in memory, so that they also run while the disk is full */
        CgroupRoot cgroups;
        CgroupGate cgroup_gate;
        StartTrial trial;
        Cgroup shim_group;
        int shim_fds[CGROUP_PARTS];
        size_t n_shim_fds;
        Map networks; /* that people made, by id */
        Map by_id, by_name, execs;
        EngineEvent events[ENGINE_EVENTS_MAX]; /* a ring */
        size_t n_events;
        uint64_t events_total, health_checks, health_checks_failed; /* since it began */
        List listeners;
        List sessions; /* of attached clients, all of them */
        size_t unsettled; /* shims not yet heard of, and clearings under way */
        bool recovered;   /* engine_end_recovery() was called */
        bool stopping;
        bool ending; /* the machine goes down: containers are ended, and none is started again */
        void (*one_ended)(Engine *engine); /* comes while `ending`; may be NULL */
        char id[CONTAINER_ID_LENGTH + 1];
};

/* Blocks: looks at the host, chooses the runtime, makes the network, reads the records, and clears what a crash left.
 * `images` stays the caller's. After it returns the loop must run until engine_is_settled(): shims that run are
 * asked. */
int container_engine_new(uv_loop_t *loop, const EngineSettings *settings, ImageStore *images, Engine **ret, Error *error);

/* All containers of earlier runs are known as what they are. */
bool engine_is_settled(const Engine *engine);

/* Call it once, when the engine has settled. Restart policies wait for this, because until then it is not known which
 * addresses and ports are in use. */
void engine_end_recovery(Engine *engine);

/* Containers that run go on; but when the machine goes down, each gets its stop signal, and ENGINE_LAST_SEC later it is
 * killed. The loop must have run between close and free. */
void engine_close(Engine *engine);
Engine *container_engine_free(Engine *engine);

/* Whether that begins the container's ID. Programs take their host name for the ID, so that of an instance counts, too. */
bool container_has_id(const Container *container, const char *start);

/* By name, id, or an unambiguous beginning of an id. -ENOENT, -ENOTUNIQ with Docker's texts. */
int engine_find(Engine *engine, const char *name, Container **ret, Error *error);

/* `body`: Docker's create object, which stays the caller's. `name` and `platform` ("linux/arm64") may be NULL. -ENOENT: no
 * such image, or not for that platform (and nothing else); -EEXIST: the name is in use; -EINVAL. */
int engine_create(Engine *engine, const char *name, const char *platform, const json_t *body, Container **ret,
                  Error *error);

/* Before API 1.44, read-only meant only the topmost file system of a bind. Call it before engine_save_new(). */
void container_leave_submounts_writable(Container *container);

/* Must follow engine_create(). `call` (may be NULL) is done when the record is on disk and new volumes have the image's
 * files, or when the container has been removed because that failed. */
void engine_save_new(Container *container, EngineCall *call);

/* A container for one step of a build, which removes it; else the engine's next start does. */
int engine_create_intermediate(Engine *engine, const json_t *body, Container **ret, Error *error);
int engine_rename(Container *container, const char *name, Error *error);

/* -EALREADY: it runs. -ENOENT and -EACCES: the command is not there, or may not be executed; -EADDRINUSE: a port. */
void engine_start(Container *container, EngineCall *call);

/* `seconds` until the kill; below zero: no kill; STOP_TIMEOUT_UNSET: as the container says, or ENGINE_STOP_SEC.
 * `signal` 0: as the container says. -EALREADY: it does not run. */
void engine_stop(Container *container, int64_t seconds, int signal, EngineCall *call);

/* The same, but the container of an application does not count as stopped by hand. */
void engine_stop_for_unit(Container *container, int64_t seconds, int signal, EngineCall *call);
void engine_restart(Container *container, int64_t seconds, int signal, EngineCall *call);

/* -ENOTCONN with Docker's text: it does not run. */
int engine_kill(Container *container, int signal, Error *error);

/* Holds its processes, or lets them go on. -ENOTCONN: it does not run; -EBUSY: it is so already. A signal wakes it. */
void engine_pause(Container *container, bool paused, EngineCall *call);

/* A pause that the caller ends within a bound. An exec waits for that, and is not refused. */
void engine_pause_briefly(Container *container, EngineCall *call);

/* `body`: members of HostConfig that are to change, as Docker's update has them. */
void engine_update(Container *container, const json_t *body, EngineCall *call);

/* -EBUSY: it runs, and `force` is not given. */
void engine_remove(Container *container, bool force, bool volumes, EngineCall *call);

/* A container other than `except` that has the volume, whether it runs or not; NULL: none. */
const Container *engine_find_volume_user(const Engine *engine, const char *name, const Container *except);

/* `done` may be called at once. */
void engine_wait(Container *container, ContainerWait *wait);

/* Events. `type`: "container", "image", "network" or "volume". `attributes` is an object of strings, and is taken. */
void engine_emit_event(Engine *engine, const char *type, const char *action, const char *id, json_t *attributes);
void engine_emit_with(const Container *container, const char *action, json_t *attributes);

/* With one attribute, or with none when `name` is NULL. */
void engine_emit(const Container *container, const char *action, const char *name, const char *value);
void engine_emit_prune(Engine *engine, const char *type, uint64_t bytes);
void engine_listen(Engine *engine, EngineListener *listener);

/* ---- inside the engine ---- */

/* engine-host.c: what the host is like, and the runtime that works on it. */
int engine_look_at_host(Engine *engine, Error *error);

/* names.c */
char *engine_make_name(const Engine *engine); /* NULL: none could be made */
int engine_check_name(const Engine *engine, const char *name, Error *error);

/* launch.c: mounts its files; then, with them, makes network and bundle and starts the shim, which is heard by `events`;
 * takes all of it down. */
int container_mount(Container *container, Error *error); /* they may be mounted already */
void container_unmount(Container *container);              /* unless someone reads them */

/* The folders below its own changes, for rootfs_mount(). The caller frees. */
int container_find_layers(const Container *container, char **ret, Error *error);

/* The container of --network container:NAME, whose host name and name servers it shares; else itself. */
const Container *container_network_owner(const Container *container);

/* Its control group, "/faering-containers/ID", below the top of each hierarchy. NULL without memory. */
char *container_group(const Container *container);

/* The same as folders. -ENOMEM. */
int container_group_open(const Container *container, Cgroup *ret);

/* Makes the shims' control group again if somebody has removed it. */
int engine_renew_shim_group(Engine *engine, Error *error);

int container_prepare(Container *container, Error *error);
int container_start_shim(Container *container, const ShimLinkEvents *events, Error *error);
void container_release(Container *container);

/* engine-clear.c: what the runtime keeps of a container whose shim is gone goes; it is killed if it still runs. Then
 * `cleared` comes, not when the engine stops meanwhile. */
void engine_clear_runtime(Container *container, const ShimExit *exit,
                          void (*cleared)(Container *container, const ShimExit *exit));

/* life.c: the stop signal, and the kill after `seconds` (see engine_stop()). It runs. */
void container_send_stop(Container *container, int64_t seconds, int signal);

/* modify.c: after a signal. */
void container_wake(Container *container);

/* modify.c: takes from the kernel whether a running container is paused. That can change while the engine is down. */
void container_find_paused(Container *container);

/* life.c: with its event. The container has a shim. */
int container_signal(Container *container, int signal);

/* remove.c: of one that does not run. */
void container_remove_now(Container *container);

/* One reader less; the last one lets the container go. */
void container_let_go(Container *container);

/* life.c */
extern const ShimLinkEvents container_link_events;
void container_ended(Container *container, const ShimExit *exit);
void container_start_restart_timer(Container *container);
void container_start_failed(Container *container, int r, const Error *error);

/* engine-recover.c */
int engine_recover(Engine *engine, Error *error);

/* volumes.c: the folder of all volumes is root's alone: what containers leave in them, set-uid programs included, is for
 * no user of the host. */
int engine_close_volumes(const Engine *engine, Error *error);

/* Paths of binds and volumes are settled at create; volumes are made. */
int container_make_volumes(Container *container, Error *error);
void container_remove_volumes(Container *container);
void container_emit_volumes(const Container *container, bool mounted);

/* links.c: that the other containers are there, at create; -EINVAL. */
/* Takes the name `alias` of another container away from this one; it counts from its next start on. -ENODEV. */
int container_remove_link(Container *container, const char *alias, Error *error);
int container_check_links(Container *container, Error *error);

/* What they are, at start: lines for /etc/hosts as "names:address", and variables. -EBUSY: one does not run. */
int container_resolve_links(Container *container, StringList *hosts, StringList *environment, Error *error);

/* Adds what the containers of --volumes-from have mounted. */
int container_take_volumes(Container *container, Error *error);
