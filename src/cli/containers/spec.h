#pragma once
/* What docker run and docker create say of a container, as the body of POST /containers/create. */
#include <jansson.h>

#include "base/options.h"

#define CONTAINERS_SPEC_OPTIONS 111
#define CONTAINERS_PLAIN_FLAGS 29

/* Targets of the options; owns its strings. */
typedef struct ContainersSpec {
        char *name, *host_name, *user, *directory, *entrypoint, *restart, *stop_signal, *pull, *cid_file, *ipc,
                *pid_mode, *address, *mac, *cgroup_parent, *log_driver, *health_command;
        Usec health_interval, health_timeout, health_start, health_start_interval;
        char *domain, *address6, *platform, *detach_keys, *stop_timeout, *from;
        StringList networks, mounts, label_files, link_local, plain[CONTAINERS_PLAIN_FLAGS];
        bool quiet, passes_signals, no_oom_kill;
        uint64_t health_retries;
        bool no_health;
        bool exists; /* start and attach: they fail with 1, where run has codes of its own */
        StringList aliases, log_options;
        StringList environment, environment_files, volumes, ports, expose, labels, cap_add, cap_drop, tmpfs, dns, hosts,
                attach, groups, security, ulimits, links;
        uint64_t memory, shm_size, cpu_shares;
        char *pids_limit, *cpus;
        bool detach, interactive, tty, remove, privileged, read_only, init, publish_all, unused_switch, has_entrypoint;
} ContainersSpec;

void containers_spec_deinit(ContainersSpec *spec);
#define _cleanup_containers_spec_ _cleanup_(containers_spec_deinit)

/* The option table for these targets; valid until the next call. */
const Option *containers_spec_options(ContainersSpec *spec, bool is_docker);

/* -EINVAL with `error`: an option's value cannot be read. The object is the caller's. */
int containers_spec_build(const ContainersSpec *spec, const char *image, const StringList *arguments,
                          size_t first_argument, json_t **ret, Error *error);

/* --env-file and --env as Docker's list. *ret is the caller's, also after a failure. */
int containers_environment_build(const StringList *files, const StringList *variables, json_t **ret, Error *error);

/* ---- spec-plain.c ---- */

/* Writes CONTAINERS_PLAIN_FLAGS rows. */
void containers_plain_options(ContainersSpec *spec, Option *options);
int containers_plain_build(const ContainersSpec *spec, json_t *host, Error *error);

/* It may be negative. -EINVAL. */
int containers_parse_number(Slice text, bool is_size, json_int_t *ret);

/* Borrowed; made when it is missing. */
json_t *containers_member(json_t *object, const char *key, json_t *(*make)(void));

/* "NAME=VALUE", "NAME" */
int containers_add_pair(json_t *object, const char *pair);

/* ---- spec-fields.c ---- */

int containers_mounts_build(const ContainersSpec *spec, json_t *host, Error *error);
int containers_networks_build(const ContainersSpec *spec, json_t *root, json_t *host, Error *error);

/* Fills `secret` with the members id, type, src and env of a value of --secret. */
int containers_secret_parse(const char *text, json_t *secret, Error *error);

/* The endpoint settings of flags such as --ip and --network-alias. A new reference. */
json_t *containers_endpoint_build(const ContainersSpec *spec);
