/*
 * The keys of Compose that a deploy key may write. Add one only after you have made sure that it gives nothing outside of the
 * application, or that uses.c sees what it gives. Keys that have no effect today are left out if their meaning would.
 */
#include <stdio.h>

#include "app/deploy-key/internal.h"
#include "base/json.h"
#include "fleet/unit/volume-name.h"

#define COPY_WORDS "copy_every copy_keep copy_pause copy_to machines mirror publish recover_after redirect"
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
         COPY_WORDS " apart before_copy data docker_socket once roles same_data schedule several_writers shared store"},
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

typedef struct ProjectCheck {
        const ComposeProject *project;
        const char *archive;
        bool is_preview;
        KeyRefusals *refusals;
} ProjectCheck;

/* `cure` begins the advice. No grant allows these things, so an administrator would have to make each such deploy. */
static void refuse(const ProjectCheck *check, const json_t *node, const char *key, const char *text, const char *cure) {
        Error placed = ERROR_NONE, advice = ERROR_NONE;

        (void)compose_refuse(check->project, node, key, &placed, "%s", text);
        if (check->is_preview)
                (void)error_set(&advice, 0, "%s", cure);
        else
                (void)error_set(&advice, 0,
                                "%s, or let an administrator deploy this file with \"faering deploy --name %s\"", cure,
                                check->project->name);
        key_refusals_add(check->refusals, GRAVITY_UNCHECKED, NULL, placed.text, advice.text);
}

static void refuse_key(const ProjectCheck *check, const json_t *node, const char *key) {
        Error text = ERROR_NONE;

        (void)error_set(&text, 0, "%s is not on the list of what a deploy key may use", key);
        refuse(check, node, key, text.text, "Remove it");
}

// NOLINTNEXTLINE(misc-no-recursion): it goes no deeper than the table
static void check_keys(const ProjectCheck *check, json_t *node, const char *path) {
        char below[PATH_TEXT];
        const char *key;
        size_t row = 0, i;
        json_t *value;

        while (row < ARRAY_SIZE(allowed) && !str_equals(allowed[row].path, path))
                row++;
        if (row == ARRAY_SIZE(allowed))
                return;
        (void)snprintf(below, sizeof(below), "%s.*", path);
        json_array_foreach (node, i, value)
                check_keys(check, value, below);
        json_object_foreach (node, key, value) {
                if (allowed[row].keys && !is_listed(allowed[row].keys, slice_from(key))) {
                        if (!str_starts_with(key, "x-")) /* that is a template, or for another program */
                                refuse_key(check, node, key);
                        continue;
                }
                if (allowed[row].keys)
                        (void)snprintf(below, sizeof(below), "%s.%s", path, key);
                check_keys(check, value, below);
        }
}

/* ---- paths. The kernel keeps the deploy inside of the archive, so these checks only say why something is missing ---- */

static void check_inside(const ProjectCheck *check, const json_t *node, const char *key) {
        Error text = ERROR_NONE;

        if (!json_object_get(node, key) || volume_contains(check->archive, json_text(node, key)) ||
            compose_is_shipped(check->project, json_text(node, key)))
                return;
        (void)error_set(&text, 0, "this %s lies outside of the archive, and a deploy key reads nothing else", key);
        refuse(check, node, key, text.text, "Put it into the archive");
}

static void check_service(const ProjectCheck *check, const json_t *service) {
        const json_t *build = json_object_get(service, "build"), *mount;
        size_t i;

        json_array_foreach (json_object_get(service, "volumes"), i, mount) {
                if (compose_bind_is_relative(check->project, mount))
                        check_inside(check, mount, "source");
                else if (str_starts_with(json_text(mount, "source"), "/@")) /* it would pass for APP_IN_BUNDLE */
                        refuse(check, mount, NULL, "a deploy key cannot mount a path that begins with /@", "Remove it");
        }
        if (*json_text(build, "network") && !is_listed("default none", slice_from(json_text(build, "network"))))
                refuse(check, build, "network", "the build of a deploy key cannot choose its network", "Remove this");
        check_inside(check, build, "context");
}

void key_check_project(const ComposeProject *project, const char *archive, const DeployKey *key,
                       KeyRefusals *refusals) {
        static const char *const kinds[] = {"configs", "secrets"};
        const ProjectCheck check = {project, archive, deploy_key_is_for_previews(key), refusals};
        const json_t *value;
        const char *name;

        check_keys(&check, project->model, "");
        json_object_foreach (json_object_get(project->model, "services"), name, value)
                check_service(&check, value);
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                json_object_foreach (json_object_get(project->model, kinds[i]), name, value)
                        check_inside(&check, value, "file");
}
