/*
 * The keys of Compose that a deploy key may write. Add one only after you have made sure that it gives nothing outside of the
 * application, or that uses.c sees what it gives. Keys that have no effect today are left out if their meaning would.
 */
#include <errno.h>
#include <stdio.h>

#include "app/deploy-key/internal.h"
#include "base/json.h"
#include "fleet/unit/volume-name.h"

#define COPY_WORDS "copy_every copy_keep copy_pause copy_to machines publish recover_after redirect"
#define FILE_USE "gid mode source target uid"
#define UPDATE "delay failure_action max_failure_ratio monitor order parallelism"

enum { PATH_TEXT = 128 };

/* In a path, * stands for any name, and for the items of a list. What has no row is a scalar, or has names that are free. */
static const struct {
        const char *path, *keys;
} allowed[] = {
        {"", "configs name networks secrets services volumes x-faering"},
        {".x-faering", COPY_WORDS " dns"},
        {".configs", NULL},
        {".configs.*", "content environment file labels name"},
        {".secrets", NULL},
        {".secrets.*", "environment file labels name"},
        {".volumes", NULL},
        {".volumes.*", "driver driver_opts external labels name"},
        {".networks", NULL},
        {".networks.*", "attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels name"},
        {".networks.*.ipam", "config driver"},
        {".networks.*.ipam.config", NULL},
        {".networks.*.ipam.config.*", "aux_addresses gateway ip_range subnet"},
        {".services", NULL},
        {".services.*",
         "annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command configs container_name "
         "cpu_count cpu_percent cpu_period cpu_quota cpu_shares cpus cpuset depends_on deploy develop "
         "device_cgroup_rules devices dns "
         "dns_opt "
         "dns_search domainname entrypoint env_file environment expose external_links extra_hosts group_add "
         "healthcheck "
         "hostname image init ipc isolation label_file labels links logging mac_address mem_limit mem_reservation "
         "mem_swappiness memswap_limit network_mode networks oom_kill_disable oom_score_adj pid pids_limit platform "
         "ports privileged profiles pull_policy read_only restart runtime scale secrets security_opt shm_size "
         "stdin_open stop_grace_period stop_signal sysctls tmpfs tty ulimits user userns_mode uts volumes volumes_from "
         "working_dir x-faering"},
        {".services.*.x-faering",
         COPY_WORDS " apart before_copy data docker_socket once roles schedule several_writers shared store"},
        {".services.*.blkio_config",
         "device_read_bps device_read_iops device_write_bps device_write_iops weight weight_device"},
        {".services.*.build",
         "args context dockerfile dockerfile_inline extra_hosts labels network no_cache platforms provenance pull sbom "
         "secrets shm_size tags target ulimits"},
        {".services.*.build.secrets", NULL},
        {".services.*.build.secrets.*", FILE_USE},
        {".services.*.configs", NULL},
        {".services.*.configs.*", FILE_USE},
        {".services.*.secrets", NULL},
        {".services.*.secrets.*", FILE_USE},
        {".services.*.depends_on", NULL},
        {".services.*.depends_on.*", "condition required restart"},
        {".services.*.deploy",
         "endpoint_mode labels mode placement replicas resources restart_policy rollback_config update_config"},
        {".services.*.deploy.placement", "constraints max_replicas_per_node preferences"},
        {".services.*.deploy.resources", "limits reservations"},
        {".services.*.deploy.resources.limits", "cpus memory pids"},
        {".services.*.deploy.resources.reservations", "cpus memory"},
        {".services.*.deploy.restart_policy", "condition delay max_attempts window"},
        {".services.*.deploy.rollback_config", UPDATE},
        {".services.*.deploy.update_config", UPDATE},
        {".services.*.devices", NULL},
        {".services.*.devices.*", "permissions source target"},
        {".services.*.healthcheck", "disable interval retries start_interval start_period test timeout"},
        {".services.*.logging", "driver options"},
        {".services.*.networks", NULL},
        {".services.*.networks.*",
         "aliases driver_opts gw_priority ipv4_address ipv6_address link_local_ips mac_address priority"},
        {".services.*.ports", NULL},
        {".services.*.ports.*", "app_protocol host_ip mode name protocol published target"},
        {".services.*.volumes", NULL},
        {".services.*.volumes.*", "bind consistency read_only source target tmpfs type volume"},
        {".services.*.volumes.*.bind", "create_host_path propagation recursive selinux"},
        {".services.*.volumes.*.tmpfs", "mode size"},
        {".services.*.volumes.*.volume", "labels nocopy subpath"},
};

// NOLINTNEXTLINE(misc-no-recursion): it goes no deeper than the table
static int check_keys(const ComposeProject *project, json_t *node, const char *path, Error *error) {
        char below[PATH_TEXT];
        const char *key;
        size_t row = 0, i;
        json_t *value;

        while (row < ARRAY_SIZE(allowed) && !str_equals(allowed[row].path, path))
                row++;
        if (row == ARRAY_SIZE(allowed))
                return 0;
        (void)snprintf(below, sizeof(below), "%s.*", path);
        json_array_foreach (node, i, value)
                if (check_keys(project, value, below, error) < 0)
                        return -EPERM;
        json_object_foreach (node, key, value) {
                if (allowed[row].keys && !is_listed(allowed[row].keys, slice_from(key))) {
                        if (str_starts_with(key, "x-")) /* it is a template, or for another program */
                                continue;
                        (void)compose_refuse(project, node, key, error,
                                             "%s is not on the list of what a deploy key may use. Nothing was changed. "
                                             "Remove it, or let an administrator deploy this file with \"faering "
                                             "deploy --name %s\"",
                                             key, project->name);
                        return -EPERM;
                }
                if (allowed[row].keys)
                        (void)snprintf(below, sizeof(below), "%s.%s", path, key);
                if (check_keys(project, value, below, error) < 0)
                        return -EPERM;
        }
        return 0;
}

/* ---- paths. The kernel keeps the deploy inside of the archive, so these checks only say why something is missing ---- */

static int check_inside(const ComposeProject *project, const json_t *node, const char *key, const char *archive,
                        Error *error) {
        if (!json_object_get(node, key) || volume_contains(archive, json_text(node, key)))
                return 0;
        (void)compose_refuse(project, node, key, error,
                             "this %s lies outside of the archive, and a deploy key reads nothing else. Nothing was "
                             "changed. Put it into the archive, or let an administrator deploy with \"faering deploy "
                             "--name %s\"",
                             key, project->name);
        return -EPERM;
}

static int check_service(const ComposeProject *project, const json_t *service, const char *archive, Error *error) {
        const json_t *build = json_object_get(service, "build"), *mount;
        size_t i;

        json_array_foreach (json_object_get(service, "volumes"), i, mount) {
                const bool is_relative = compose_bind_is_relative(project, mount);

                if (is_relative && check_inside(project, mount, "source", archive, error) < 0)
                        return -EPERM;
                /* It would pass for a file of the project, as APP_IN_BUNDLE does. */
                if (!is_relative && str_starts_with(json_text(mount, "source"), "/@")) {
                        (void)compose_refuse(project, mount, NULL, error,
                                             "a deploy key cannot mount a path that begins with /@");
                        return -EPERM;
                }
        }
        if (*json_text(build, "network") && !is_listed("default none", slice_from(json_text(build, "network")))) {
                (void)compose_refuse(project, build, "network", error,
                                     "the build of a deploy key cannot choose its network. Nothing was changed. Remove "
                                     "this, or let an administrator deploy with \"faering deploy --name %s\"",
                                     project->name);
                return -EPERM;
        }
        return check_inside(project, build, "context", archive, error);
}

int key_check_project(const ComposeProject *project, const char *archive, Error *error) {
        static const char *const kinds[] = {"configs", "secrets"};
        const json_t *value;
        const char *name;

        if (check_keys(project, project->model, "", error) < 0)
                return -EPERM;
        json_object_foreach (json_object_get(project->model, "services"), name, value)
                if (check_service(project, value, archive, error) < 0)
                        return -EPERM;
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                json_object_foreach (json_object_get(project->model, kinds[i]), name, value)
                        if (check_inside(project, value, "file", archive, error) < 0)
                                return -EPERM;
        return 0;
}
