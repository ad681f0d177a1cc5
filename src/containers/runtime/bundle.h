#pragma once
/* The OCI bundle's config.json (OCI runtime-spec 1.0) of a container. Pure: everything it needs is given. */
#include <jansson.h>
#include <sys/stat.h>

#include "base/error.h"
#include "containers/runtime/spec.h"
#include "containers/runtime/ulimits.h"
#include "containers/runtime/user.h"

typedef struct BundleMount {
        const char *source, *target; /* a bind */
        const char *propagation;     /* NULL: rprivate */
        Submounts submounts;
        bool read_only, is_folder;
} BundleMount;

/* What the host is like. */
typedef struct BundleHost {
        bool cgroup_unified; /* version 2 */
        bool cgroup_namespaces;
        unsigned cgroup_abilities;          /* of CgroupAbility */
        uint64_t capability_bound;          /* of this process */
        unsigned kernel;                    /* 4.8 is 4 << 16 | 8 */
        unsigned cpus;                      /* that the kernel knows, on or off */
        const char *apparmor;               /* the profile of containers; NULL: the kernel has no AppArmor */
        const char *init_program;           /* for --init; NULL: there is none */
        UlimitCeilings ceilings;
} BundleHost;

typedef struct BundleInput {
        const ContainerSpec *spec;
        const BundleHost *host;
        const char *id;
        const char *root; /* directory with the container's files */
        const char *host_name;
        const char *cgroup;            /* path in each hierarchy */
        const char *network_namespace; /* path; NULL: the host's */
        const char *pid_namespace;     /* path of another container's; NULL: its own, or the host's */
        const char *ipc_namespace;     /* likewise */
        const char *shared_memory;     /* folder to bind at /dev/shm; NULL: a tmpfs of its own */
        const ImageUser *user;
        const BundleMount *mounts; /* binds: volumes, and /etc/hosts and the like */
        size_t n_mounts;
        const json_t *devices;              /* see host_devices_find(); NULL: none */
        const StringList *more_environment; /* weaker than the spec's own; NULL: none */
} BundleInput;

/* The caller owns the object. -EINVAL with `error`: the spec asks for what cannot be. */
int bundle_config(const BundleInput *input, json_t **ret, Error *error);

bool bundle_has_cgroup_namespace(const ContainerSpec *spec, const BundleHost *host);

/* Docker's lists of paths that a container cannot see, and cannot change. New references. */
json_t *bundle_masked_paths(void);
json_t *bundle_read_only_paths(void);

/* The limits alone, as the runtime's update takes them. NULL without memory. Memory limits are left out if the host cannot apply them:
 * the container may have been created before a reboot. */
json_t *bundle_resources(const ContainerSpec *spec, const BundleHost *host);

/* The "process" object of a command executed in the container. `environment`: in addition. */
typedef struct BundleExec {
        const StringList *command, *environment;
        const char *directory; /* NULL: the container's */
        bool tty, privileged;
} BundleExec;

int bundle_exec_process(const BundleInput *input, const BundleExec *exec, json_t **ret, Error *error);

/* The name of the profile by which the kernel confines a process of the container, from its start. NULL: there is none. */
const char *bundle_apparmor_profile(const BundleHost *host, const ContainerSpec *spec, bool privileged);
