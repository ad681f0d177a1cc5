#pragma once
/*
 * What a container is to be: read from the JSON of Docker's "create" (its Config and HostConfig), with what the image
 * says filled in. Owns everything.
 */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"
#include "containers/image/image-config.h"

enum {
        SPEC_MOUNTS_MAX = 4096,
        SPEC_LIMITS_MAX = 32,
        SPEC_DEVICES_MAX = 4096,
};

#define STOP_TIMEOUT_UNSET INT64_MIN

typedef enum MountKind {
        MOUNT_BIND,
        MOUNT_VOLUME,
        MOUNT_TMPFS,
} MountKind;

/* What becomes of the file systems that are mounted below a bind's source. */
typedef enum Submounts {
        SUBMOUNTS_ALIKE,     /* read-only if the bind is, where the kernel can do that */
        SUBMOUNTS_WRITABLE,  /* as they are on the host */
        SUBMOUNTS_READ_ONLY, /* or else the container does not start */
        SUBMOUNTS_LEFT_OUT,
} Submounts;

typedef struct SpecMount {
        MountKind kind;
        char *source;      /* path of a bind; name of a volume, NULL: one of its own; NULL of a tmpfs */
        char *target;      /* in the container, begins with '/' */
        char *options;     /* of a tmpfs: "size=64m,mode=1777"; else NULL */
        char *propagation; /* NULL: rprivate */
        json_t *labels;    /* of a volume that is made for it; NULL: none */
        json_t *driver_options; /* likewise */
        char *subpath;          /* of a volume; NULL: all of it */
        char *mode;             /* as -v gave it, for inspect; NULL: none */
        Submounts submounts;
        bool read_only;
        bool no_copy;    /* a new volume stays empty, whatever the image has there */
        bool must_exist; /* --mount type=bind: a missing source is an error */
} SpecMount;

typedef struct SpecPort {
        uint16_t container, host; /* host 0: chosen */
        uint16_t host_last;       /* above `host`: the first free one up to this */
        char protocol[4];         /* "tcp", "udp" */
        char address[46];         /* of the host; "0.0.0.0": all */
        bool both;                /* all, of IPv6, too */
} SpecPort;

typedef struct SpecLimit {
        char *name;         /* "nofile" */
        int64_t soft, hard; /* -1: none */
} SpecLimit;

typedef struct SpecDevice {
        char *source, *target, *access;
} SpecDevice;

/* --device-cgroup-rule: which nodes of devices may be used, whoever makes them */
typedef struct SpecDeviceRule {
        char type;        /* 'a', 'b', 'c' */
        int major, minor; /* -1: all */
        char access[4];   /* of "rwm" */
} SpecDeviceRule;

/* A rate limit or weight for one block device. */
typedef struct SpecBlockLimit {
        char *path;
        const char *list, *member; /* where the value goes in OCI's "blockIO"; static */
        int64_t value;
} SpecBlockLimit;

typedef enum NetworkMode {
        NETWORK_BRIDGE,
        NETWORK_HOST,
        NETWORK_NONE,
        NETWORK_CONTAINER, /* that of another container */
} NetworkMode;

typedef enum RestartPolicy {
        RESTART_NO,
        RESTART_ALWAYS,
        RESTART_ON_FAILURE,
        RESTART_UNLESS_STOPPED,
} RestartPolicy;

typedef struct ContainerSpec {
        char *image;              /* as it was asked for */
        char *host_name, *domain; /* NULL: made of the id */
        char *user, *directory;
        StringList command; /* entry point and arguments together */
        StringList environment;
        bool tty, open_stdin, stdin_once;
        int stop_signal;
        int64_t stop_timeout; /* seconds; -1: no limit; STOP_TIMEOUT_UNSET: the engine's */

        NetworkMode network;
        char *network_container;
        char *network_name; /* of NETWORK_BRIDGE: one that people made; NULL: the first one */
        SpecPort *ports;
        size_t n_ports;
        bool publish_all;
        StringList exposed; /* "80/tcp" */
        StringList dns, dns_search, dns_options, extra_hosts;
        StringList links, volumes_from; /* of other containers: "name:alias", "name:ro" */

        SpecMount *mounts;
        size_t n_mounts;
        bool read_only;
        int64_t shm_size;

        bool privileged, init, no_new_privileges, no_seccomp;
        char *apparmor;      /* a profile, or "unconfined"; NULL: the engine's */
        char *seccomp;       /* a profile in Docker's form, as JSON; NULL: the engine's */
        char *cgroup_parent; /* NULL: the engine's */
        StringList masked, read_only_paths;
        bool has_masked, has_read_only_paths; /* given, if only as none; else the engine's */
        bool pid_host, ipc_host, uts_host, cgroup_host, cgroup_private;
        char *pid_container; /* whose processes it sees, too; NULL: its own */
        char *ipc_container; /* whose IPC namespace and /dev/shm it has; NULL: its own */
        bool ipc_shareable, no_shm;
        bool no_oom_kill;
        StringList cap_add, cap_drop, group_add;
        SpecDevice *devices;
        size_t n_devices;
        SpecDeviceRule *device_rules;
        size_t n_device_rules;
        SpecLimit *limits;
        size_t n_limits;
        StringList sysctls; /* "name=value" */
        int64_t oom_score;
        json_t *annotations; /* for the runtime; NULL: none */

        int64_t memory, memory_swap, memory_reservation;            /* bytes; 0: no limit; swap -1: unlimited */
        int64_t swappiness; /* 0 to 100; -1: the machine's */
        int64_t nano_cpus, cpu_shares, cpu_period, cpu_quota, pids; /* pids 0 and -1: no limit */
        char *cpus, *memory_nodes;
        int64_t block_weight; /* 0: the default */
        SpecBlockLimit *block_limits;
        size_t n_block_limits;

        bool auto_remove;
        RestartPolicy restart;
        int64_t restart_max;
        uint64_t log_bytes, log_files;
        bool log_compress;
} ContainerSpec;

void container_spec_deinit(ContainerSpec *spec);
#define _cleanup_container_spec_ _cleanup_(container_spec_deinit)

/*
 * `config`: the object that Docker calls Config; `host_config` may be NULL; `image` may be NULL. -EINVAL with a text
 * that names what is wrong; -EOPNOTSUPP: what is asked is not done here.
 */
int container_spec_parse(const json_t *config, const json_t *host_config, const ImageConfig *image, ContainerSpec *ret,
                         Error *error);

/* spec-check.c: that nothing is asked for that is not carried out, in Docker's create object. -EOPNOTSUPP names it. Not for
 * containers that are there: they stay as they are. */
int spec_check_supported(const json_t *body, Error *error);

/* Values that no start could carry out, likewise. -EINVAL. */
int spec_check_values(const ContainerSpec *spec, Error *error);

/* dockerd reads names without regard to case: this spells those of the create object and its HostConfig the usual way.
 * It also moves docker-py's "Runtime" into HostConfig. */
void spec_respell(json_t *body);

/* "SIGTERM", "TERM", "15". -EINVAL. */
int signal_parse(const char *text, int *ret);

/* ---- spec-validate.c: for new requests only, so stored containers always load. -EINVAL with dockerd's text. ---- */

/* Docker's create object. */
int spec_validate(const json_t *body, Error *error);

/* The limits and restart policy of a HostConfig, or of an update. */
int spec_validate_limits(const json_t *host, Error *error);

/* ---- spec-defaults.c ---- */

/* Adds the missing members that Docker always shows, with their empty values. */
void spec_defaults_add_config(json_t *config);
void spec_defaults_add_host(json_t *host_config);

/* Removes what spec_defaults_add_host() would add. Docker's client sends 60 members, most of them empty. */
void spec_defaults_drop_host(json_t *host_config);

/* ---- spec-block-io.c ---- */

int spec_block_io_parse(const json_t *host_config, ContainerSpec *spec, Error *error);

/* ---- spec-discard.c ---- */

/* What the kernel's control groups can do. */
typedef enum CgroupAbility {
        CGROUP_CAN_MEMORY = 1 << 0,
        CGROUP_CAN_SWAP = 1 << 1,
        CGROUP_CAN_SWAPPINESS = 1 << 2,
        CGROUP_CAN_SPARE_OOM = 1 << 3, /* --oom-kill-disable */
        CGROUP_CAN_PIDS = 1 << 4,
        CGROUP_CAN_CPU = 1 << 5,
        CGROUP_CAN_CPUSET = 1 << 6,
        CGROUP_CAN_IO_WEIGHT = 1 << 7,
        CGROUP_CAN_IO_RATE = 1 << 8,
} CgroupAbility;

/* Raspberry Pi OS boots with the memory controller switched off. */
#define ADVICE_MEMORY_CGROUP \
        "Add cgroup_enable=memory to the kernel's command line (on a Raspberry Pi, in /boot/firmware/cmdline.txt), and reboot."

/* Removes the limits that need more than `abilities` from a HostConfig, or from an update, and adds a warning for each. */
void spec_discard_limits(json_t *host_config, unsigned abilities, StringList *warnings);

/* ---- spec-ports.c ---- */

/* "80/tcp", "53/udp", "80". -EINVAL with `error`. */
int spec_port_parse(const char *text, uint16_t *ret_port, char ret_protocol[static 4], Error *error);

/* HostConfig's PortBindings: {"80/tcp":[{"HostIp":"127.0.0.1","HostPort":"18080"}]} */
int spec_ports_parse(const json_t *host_config, ContainerSpec *spec, Error *error);

/* Config's ExposedPorts, and those of `image`, which may be NULL. */
int spec_exposed_parse(const json_t *config, const ImageConfig *image, ContainerSpec *spec, Error *error);

/* ---- spec-mounts.c ---- */

/* A volume's name becomes that of a directory. */
bool spec_volume_name_is_valid(Slice name);

/* Binds, Tmpfs, Mounts, and the volumes of config and image. */
int spec_mounts_parse(const json_t *config, const json_t *host_config, const ImageConfig *image, ContainerSpec *spec,
                      Error *error);
