#include "containers/runtime/bundle.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "containers/runtime/capability.h"
#include "containers/runtime/seccomp.h"

#define PATH_DEFAULT "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

enum { CPU_PERIOD = 100000, KERNEL_WITH_RECURSIVE_RO = 5 << 16 | 12 };

/* The init program lies here in a container with --init. */
#define INIT_TARGET "/sbin/faering-container-init"

static json_t *constant_array(const char *const *items, size_t count) {
        json_t *array = json_array();

        for (size_t i = 0; i < count; i++)
                (void)json_array_append_new(array, json_string(items[i]));
        return array;
}

/* ---- process ---- */

static bool has_variable(const StringList *list, const char *name) {
        size_t length = strlen(name);

        for (size_t i = 0; list && i < list->length; i++)
                if (strncmp(list->items[i], name, length) == 0 && list->items[i][length] == '=')
                        return true;
        return false;
}

/* "NAME" without "=" takes a variable away, as Docker has it. */
static void append_variables(json_t *array, const StringList *list) {
        for (size_t i = 0; list && i < list->length; i++)
                if (strchr(list->items[i], '='))
                        (void)json_array_append_new(array, json_string(list->items[i]));
}

static json_t *process_environment(const BundleInput *input, const StringList *more, bool tty) {
        const StringList *own = &input->spec->environment;
        json_t *array = json_array();

        if (!has_variable(own, "PATH"))
                (void)json_array_append_new(array, json_string(PATH_DEFAULT));
        if (!string_list_contains(own, "HOSTNAME"))
                (void)json_array_append_new(array, json_sprintf("HOSTNAME=%s", input->host_name));
        if (tty && !has_variable(own, "TERM") && !has_variable(more, "TERM"))
                (void)json_array_append_new(array, json_string("TERM=xterm"));
        append_variables(array, input->more_environment);
        append_variables(array, own);
        append_variables(array, more);
        if (!has_variable(own, "HOME") && !has_variable(more, "HOME"))
                (void)json_array_append_new(array, json_sprintf("HOME=%s", input->user->home));
        return array;
}

static json_t *process_user(const ImageUser *user) {
        json_t *groups = json_pack("[I]", (json_int_t)user->gid);

        /* the first group is among the others, too: else a program that changes it sheds a group that files may deny
         * something (CVE-2022-36109) */
        for (size_t i = 0; i < user->n_groups; i++)
                if (user->groups[i] != user->gid)
                        (void)json_array_append_new(groups, json_integer(user->groups[i]));
        return json_pack("{s:I, s:I, s:o}", "uid", (json_int_t)user->uid, "gid", (json_int_t)user->gid,
                         "additionalGids", groups);
}

/* execve() takes them from a user other than root, except those that the program's file has. With no-new-privileges it
 * gives only what was permitted before. */
static json_t *process_capabilities(uint64_t chosen) {
        json_auto_t *all = json_array();

        for (unsigned i = 0; i < CAPABILITY_COUNT; i++)
                if (chosen >> i & 1)
                        (void)json_array_append_new(all, json_string(capability_name(i)));
        return json_pack("{s:O, s:O, s:O}", "bounding", all, "effective", all, "permitted", all);
}

static json_t *process_arguments(const BundleInput *input) {
        json_t *array = json_array();

        if (input->spec->init) {
                (void)json_array_append_new(array, json_string(INIT_TARGET));
                (void)json_array_append_new(array, json_string("--"));
        }
        for (size_t i = 0; i < input->spec->command.length; i++)
                (void)json_array_append_new(array, json_string(input->spec->command.items[i]));
        return array;
}

const char *bundle_apparmor_profile(const BundleHost *host, const ContainerSpec *spec, bool privileged) {
        if (!host->apparmor)
                return NULL;
        if (spec->apparmor)
                return str_equals(spec->apparmor, "unconfined") ? NULL : spec->apparmor;
        return privileged ? NULL : host->apparmor;
}

static void set_apparmor(const BundleInput *input, bool privileged, json_t *process) {
        const char *profile = bundle_apparmor_profile(input->host, input->spec, privileged);

        if (profile)
                (void)json_object_set_new(process, "apparmorProfile", json_string(profile));
}

static int make_process(const BundleInput *input, uint64_t capabilities, json_t **ret, Error *error) {
        const ContainerSpec *spec = input->spec;
        json_auto_t *limits = NULL;
        json_t *process;
        int r = ulimits_to_oci(spec, &input->host->ceilings, &limits, error);

        if (r < 0)
                return r;
        process = json_pack("{s:b, s:o, s:o, s:o, s:s, s:o, s:O, s:b}", "terminal", spec->tty, "user",
                            process_user(input->user), "args", process_arguments(input), "env",
                            process_environment(input, NULL, spec->tty), "cwd", spec->directory ?: "/", "capabilities",
                            process_capabilities(capabilities), "rlimits", limits, "noNewPrivileges",
                            spec->no_new_privileges);
        if (!process)
                return -ENOMEM;
        set_apparmor(input, spec->privileged, process);
        if (spec->oom_score != 0)
                (void)json_object_set_new(process, "oomScoreAdj", json_integer(spec->oom_score));
        *ret = process;
        return 0;
}

int bundle_exec_process(const BundleInput *input, const BundleExec *exec, json_t **ret, Error *error) {
        const ContainerSpec *spec = input->spec;
        bool privileged = spec->privileged || exec->privileged;
        json_auto_t *limits = NULL;
        uint64_t capabilities;
        int r = capability_choose(&spec->cap_add, &spec->cap_drop, privileged, input->host->capability_bound,
                                  &capabilities, error);

        if (r >= 0)
                r = ulimits_to_oci(spec, &input->host->ceilings, &limits, error);
        if (r < 0)
                return r;
        *ret = json_pack("{s:b, s:o, s:o, s:o, s:s, s:o, s:O, s:b}", "terminal", exec->tty, "user",
                         process_user(input->user), "args", json_from_list(exec->command), "env",
                         process_environment(input, exec->environment, exec->tty), "cwd",
                         exec->directory ?: spec->directory ?: "/", "capabilities",
                         process_capabilities(capabilities), "rlimits", limits, "noNewPrivileges",
                         spec->no_new_privileges);
        if (!*ret)
                return -ENOMEM;
        set_apparmor(input, privileged, *ret);
        return 0;
}

/* ---- mounts ---- */

static void add_mount(json_t *mounts, const char *target, const char *type, const char *source, json_t *options) {
        (void)json_array_append_new(mounts, json_pack("{s:s, s:s, s:s, s:o}", "destination", target, "type", type,
                                                      "source", source, "options", options));
}

static void add_system_mounts(const BundleInput *input, json_t *mounts) {
        const ContainerSpec *spec = input->spec;
        const char *mode = spec->privileged ? "rw" : "ro";
        char size[48];

        (void)snprintf(size, sizeof(size), "size=%lld", (long long)spec->shm_size);
        add_mount(mounts, "/proc", "proc", "proc", json_pack("[s,s,s]", "nosuid", "noexec", "nodev"));
        add_mount(mounts, "/dev", "tmpfs", "tmpfs",
                  json_pack("[s,s,s,s]", "nosuid", "strictatime", "mode=755", "size=65536k"));
        add_mount(mounts, "/dev/pts", "devpts", "devpts",
                  json_pack("[s,s,s,s,s,s]", "nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"));
        /* new ones also with the host's network: of a bound /sys only the topmost mount would be read-only, and all control
         * groups of the host lie below it */
        add_mount(mounts, "/sys", "sysfs", "sysfs", json_pack("[s,s,s,s]", "nosuid", "noexec", "nodev", mode));
        add_mount(mounts, "/sys/fs/cgroup", "cgroup", "cgroup",
                  json_pack("[s,s,s,s]", mode, "nosuid", "noexec", "nodev"));
        /* it shows the queues of the IPC namespace, so also the host's */
        add_mount(mounts, "/dev/mqueue", "mqueue", "mqueue", json_pack("[s,s,s]", "nosuid", "noexec", "nodev"));
        if (spec->ipc_host)
                add_mount(mounts, "/dev/shm", "bind", "/dev/shm",
                          json_pack("[s,s,s,s]", "rbind", "nosuid", "noexec", "nodev"));
        else if (input->shared_memory)
                add_mount(mounts, "/dev/shm", "bind", input->shared_memory,
                          json_pack("[s,s,s,s]", "bind", "nosuid", "noexec", "nodev"));
        else if (!spec->no_shm)
                add_mount(mounts, "/dev/shm", "tmpfs", "shm",
                          json_pack("[s,s,s,s,s]", "nosuid", "noexec", "nodev", "mode=1777", size));
}

static void add_tmpfs(json_t *mounts, const SpecMount *mount) {
        json_t *options = json_pack("[s,s,s]", "noexec", "nosuid", "nodev");
        Slice rest = slice_from(mount->options ?: ""), part;

        if (rest.length > 0)
                while (slice_split(&rest, ',', &part)) {
                        /* what is said takes the place of the default */
                        if (slice_equals(part, slice_from("exec")))
                                (void)json_array_remove(options, 0);
                        if (part.length > 0)
                                (void)json_array_append_new(options, json_stringn(part.data, part.length));
                }
        if (mount->read_only)
                (void)json_array_append_new(options, json_string("ro"));
        add_mount(mounts, mount->target, "tmpfs", "tmpfs", options);
}

static void add_bind(json_t *mounts, const BundleMount *mount, const BundleHost *host) {
        const bool alone = mount->submounts == SUBMOUNTS_LEFT_OUT;
        const char *propagation = mount->propagation ?: "rprivate";
        /* crun 1.8 binds recursively if the propagation is recursive, and fails on "rro" for a file */
        json_t *options = json_pack("[s,s,s]", alone ? "bind" : "rbind", mount->read_only ? "ro" : "rw",
                                    propagation + (alone && propagation[0] == 'r'));

        if (mount->read_only && mount->is_folder && host->kernel >= KERNEL_WITH_RECURSIVE_RO &&
            (mount->submounts == SUBMOUNTS_ALIKE || mount->submounts == SUBMOUNTS_READ_ONLY))
                (void)json_array_append_new(options, json_string("rro"));
        add_mount(mounts, mount->target, "bind", mount->source, options);
}

static size_t depth_of(const json_t *mount) {
        const char *path = json_text(mount, "destination");
        size_t depth = 0;

        for (; *path; path++)
                depth += *path == '/' && path[1] != '/' && path[1] != '\0';
        return depth;
}

/* Outer ones first, in whatever order they were given: a later one would hide what is mounted inside it. */
static void append_by_depth(json_t *mounts, json_t *more) {
        size_t left = json_array_size(more);

        for (size_t depth = 0; left > 0; depth++) {
                json_t *mount;
                size_t i;

                json_array_foreach (more, i, mount)
                        if (depth_of(mount) == depth) {
                                (void)json_array_append(mounts, mount);
                                left--;
                        }
        }
}

static json_t *make_mounts(const BundleInput *input) {
        json_auto_t *own = json_array();
        json_t *mounts = json_array();

        add_system_mounts(input, mounts);
        for (size_t i = 0; i < input->spec->n_mounts; i++)
                if (input->spec->mounts[i].kind == MOUNT_TMPFS)
                        add_tmpfs(own, &input->spec->mounts[i]);
        for (size_t i = 0; i < input->n_mounts; i++)
                add_bind(own, &input->mounts[i], input->host);
        append_by_depth(mounts, own);
        if (input->spec->init)
                add_mount(mounts, INIT_TARGET, "bind", input->host->init_program,
                          json_pack("[s,s,s]", "bind", "ro", "rprivate"));
        return mounts;
}

/* ---- linux ---- */

static void add_namespace(json_t *list, const char *type, const char *path) {
        (void)json_array_append_new(list, path ? json_pack("{s:s, s:s}", "type", type, "path", path)
                                               : json_pack("{s:s}", "type", type));
}

/* As Docker: with version 2 unless it asks for the host's, with version 1 only if it asks. */
bool bundle_has_cgroup_namespace(const ContainerSpec *spec, const BundleHost *host) {
        return host->cgroup_namespaces && (spec->cgroup_private || (host->cgroup_unified && !spec->cgroup_host));
}

static json_t *make_namespaces(const BundleInput *input) {
        const ContainerSpec *spec = input->spec;
        json_t *list = json_array();

        add_namespace(list, "mount", NULL);
        if (!spec->pid_host)
                add_namespace(list, "pid", input->pid_namespace);
        if (!spec->ipc_host)
                add_namespace(list, "ipc", input->ipc_namespace);
        if (!spec->uts_host)
                add_namespace(list, "uts", NULL);
        /* an engine without a bridge makes none for "none" */
        if (input->network_namespace || spec->network == NETWORK_NONE)
                add_namespace(list, "network", input->network_namespace);
        if (bundle_has_cgroup_namespace(spec, input->host))
                add_namespace(list, "cgroup", NULL);
        return list;
}

static void set_memory(const ContainerSpec *spec, json_t *resources) {
        json_t *memory = json_object();
        int64_t swap = spec->memory_swap;

        if (spec->memory > 0) {
                (void)json_object_set_new(memory, "limit", json_integer(spec->memory));
                /* memory and swap together; Docker allows as much swap again when nothing is said */
                if (swap == 0 && __builtin_mul_overflow(spec->memory, (int64_t)2, &swap))
                        swap = -1;
                (void)json_object_set_new(memory, "swap", json_integer(swap));
        }
        if (spec->memory_reservation > 0)
                (void)json_object_set_new(memory, "reservation", json_integer(spec->memory_reservation));
        if (spec->no_oom_kill)
                (void)json_object_set_new(memory, "disableOOMKiller", json_true());
        if (spec->swappiness >= 0)
                (void)json_object_set_new(memory, "swappiness", json_integer(spec->swappiness));
        (void)json_object_set_new(resources, "memory", memory);
}

static void set_cpu(const ContainerSpec *spec, json_t *resources) {
        json_t *cpu = json_object();
        int64_t quota = spec->cpu_quota, period = spec->cpu_period;

        if (spec->nano_cpus > 0) {
                period = CPU_PERIOD;
                quota = spec->nano_cpus / (1000000000 / CPU_PERIOD);
        }
        if (spec->cpu_shares > 0)
                (void)json_object_set_new(cpu, "shares", json_integer(spec->cpu_shares));
        if (quota > 0)
                (void)json_object_set_new(cpu, "quota", json_integer(quota));
        if (period > 0)
                (void)json_object_set_new(cpu, "period", json_integer(period));
        if (spec->cpus)
                (void)json_object_set_new(cpu, "cpus", json_string(spec->cpus));
        if (spec->memory_nodes)
                (void)json_object_set_new(cpu, "mems", json_string(spec->memory_nodes));
        if (json_object_size(cpu) > 0)
                (void)json_object_set_new(resources, "cpu", cpu);
        else
                json_decref(cpu);
}

json_t *bundle_resources(const ContainerSpec *spec, const BundleHost *host) {
        json_t *resources = json_object();

        if (host->cgroup_abilities & CGROUP_CAN_MEMORY)
                set_memory(spec, resources);
        set_cpu(spec, resources);
        if (spec->block_weight > 0)
                (void)json_object_set_new(resources, "blockIO", json_pack("{s:i}", "weight", (int)spec->block_weight));
        if (spec->pids > 0)
                (void)json_object_set_new(resources, "pids", json_pack("{s:I}", "limit", (json_int_t)spec->pids));
        return resources;
}

static json_t *device_rule(bool allow, const char *type, int major, int minor, const char *access) {
        json_t *rule = json_pack("{s:b, s:s, s:s}", "allow", allow, "access", access, "type", type);

        if (major >= 0)
                (void)json_object_set_new(rule, "major", json_integer(major));
        if (minor >= 0)
                (void)json_object_set_new(rule, "minor", json_integer(minor));
        return rule;
}

/* None but the harmless ones, which have these numbers on every Linux (admin-guide/devices.txt); a node may be made
 * of any. */
static json_t *make_device_rules(bool privileged) {
        static const int allowed[][2] = {{1, 3}, {1, 5}, {1, 7}, {1, 8}, {1, 9}, {5, 0}, {5, 1}, {5, 2}, {136, -1}};
        json_t *rules = json_array();

        if (privileged) {
                (void)json_array_append_new(rules, json_pack("{s:b, s:s}", "allow", 1, "access", "rwm"));
                return rules;
        }
        (void)json_array_append_new(rules, json_pack("{s:b, s:s}", "allow", 0, "access", "rwm"));
        (void)json_array_append_new(rules, device_rule(true, "c", -1, -1, "m"));
        (void)json_array_append_new(rules, device_rule(true, "b", -1, -1, "m"));
        for (size_t i = 0; i < ARRAY_SIZE(allowed); i++)
                (void)json_array_append_new(rules, device_rule(true, "c", allowed[i][0], allowed[i][1], "rwm"));
        return rules;
}

static void add_devices(const BundleInput *input, json_t *devices, json_t *rules) {
        const json_t *nodes = json_object_get(input->devices, "nodes");

        for (size_t i = 0; i < json_array_size(nodes); i++) {
                json_t *device = json_deep_copy(json_array_get(nodes, i));

                if (json_object_get(device, "access"))
                        (void)json_array_append_new(
                                rules, device_rule(true, json_text(device, "type"),
                                                   (int)json_integer_value(json_object_get(device, "major")),
                                                   (int)json_integer_value(json_object_get(device, "minor")),
                                                   json_text(device, "access")));
                (void)json_object_del(device, "access");
                (void)json_array_append_new(devices, device);
        }
}

static void add_block_limits(const BundleInput *input, json_t *resources) {
        json_auto_t *block_io = json_copy(json_object_get(input->devices, "blockIO"));

        (void)json_object_update(block_io, json_object_get(resources, "blockIO"));
        if (json_object_size(block_io) > 0)
                (void)json_object_set(resources, "blockIO", block_io);
}

static void add_device_rules(const ContainerSpec *spec, json_t *rules) {
        for (size_t i = 0; i < spec->n_device_rules; i++) {
                const SpecDeviceRule *rule = &spec->device_rules[i];
                const char type[] = {rule->type, '\0'};

                (void)json_array_append_new(rules, device_rule(true, type, rule->major, rule->minor, rule->access));
        }
}

/* As Docker: in a network of its own every user may listen at every port, and send pings. */
static json_t *make_sysctls(const ContainerSpec *spec) {
        json_t *object = json_object();

        if (spec->network == NETWORK_BRIDGE || spec->network == NETWORK_NONE) {
                (void)json_object_set_new(object, "net.ipv4.ip_unprivileged_port_start", json_string("0"));
                (void)json_object_set_new(object, "net.ipv4.ping_group_range", json_string("0 2147483647"));
        }
        if (spec->domain && !spec->uts_host)
                (void)json_object_set_new(object, "kernel.domainname", json_string(spec->domain));
        for (size_t i = 0; i < spec->sysctls.length; i++) {
                const char *equals = strchr(spec->sysctls.items[i], '=');
                _cleanup_free_ char *name =
                        slice_dup((Slice){spec->sysctls.items[i], (size_t)(equals - spec->sysctls.items[i])});

                if (name)
                        (void)json_object_set_new(object, name, json_string(equals + 1));
        }
        return object;
}

/* Interrupts, and how hot a processor runs, tell of what others do on it. */
static void mask_side_channels(unsigned cpus, json_t *masked) {
        (void)json_array_insert_new(masked, 2, json_string("/proc/interrupts"));
        for (unsigned i = 0; i < cpus; i++)
                (void)json_array_append_new(masked,
                                            json_sprintf("/sys/devices/system/cpu/cpu%u/thermal_throttle", i));
}

/* A mount can only pass on mounts if the container's root does. */
static void set_root_propagation(const BundleInput *input, json_t *linux_part) {
        const char *mode = NULL;

        for (size_t i = 0; i < input->n_mounts; i++)
                if (str_ends_with(input->mounts[i].propagation ?: "", "shared"))
                        mode = "shared";
                else if (!mode && str_ends_with(input->mounts[i].propagation ?: "", "slave"))
                        mode = "rslave";
        if (mode)
                (void)json_object_set_new(linux_part, "rootfsPropagation", json_string(mode));
}

json_t *bundle_masked_paths(void) {
        static const char *const masked[] = {"/proc/asound",
                                             "/proc/acpi",
                                             "/proc/kcore",
                                             "/proc/keys",
                                             "/proc/latency_stats",
                                             "/proc/timer_list",
                                             "/proc/timer_stats",
                                             "/proc/sched_debug",
                                             "/proc/scsi",
                                             "/sys/firmware",
                                             "/sys/devices/virtual/powercap"};

        return constant_array(masked, ARRAY_SIZE(masked));
}

json_t *bundle_read_only_paths(void) {
        static const char *const read_only[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                                "/proc/sysrq-trigger"};

        return constant_array(read_only, ARRAY_SIZE(read_only));
}

static int make_linux(const BundleInput *input, uint64_t capabilities, json_t **ret) {
        const ContainerSpec *spec = input->spec;
        json_t *rules = make_device_rules(spec->privileged), *devices = json_array(), *resources;
        json_auto_t *linux_part = NULL;

        resources = json_pack("{s:o}", "devices", rules);
        (void)json_object_update_new(resources, bundle_resources(spec, input->host));
        linux_part = json_pack("{s:s, s:o, s:o, s:o, s:o}", "cgroupsPath", input->cgroup, "namespaces",
                               make_namespaces(input), "resources", resources, "devices", devices, "sysctl",
                               make_sysctls(spec));
        if (!linux_part)
                return -ENOMEM;
        add_devices(input, devices, rules);
        add_device_rules(spec, rules);
        add_block_limits(input, resources);
        set_root_propagation(input, linux_part);
        if (!spec->privileged) {
                json_t *hidden = spec->has_masked ? json_from_list(&spec->masked) : bundle_masked_paths();

                if (!spec->has_masked)
                        mask_side_channels(input->host->cpus, hidden);
                (void)json_object_set_new(linux_part, "maskedPaths", hidden);
                (void)json_object_set_new(linux_part, "readonlyPaths",
                                          spec->has_read_only_paths ? json_from_list(&spec->read_only_paths)
                                                                    : bundle_read_only_paths());
                if (!spec->no_seccomp)
                        (void)json_object_set_new(linux_part, "seccomp",
                                                  spec->seccomp ? seccomp_custom(spec->seccomp, capabilities, input->host->kernel)
                                                                : seccomp_default(capabilities));
        }
        *ret = take_ptr(linux_part);
        return 0;
}

int bundle_config(const BundleInput *input, json_t **ret, Error *error) {
        const ContainerSpec *spec = input->spec;
        json_auto_t *process = NULL, *linux_part = NULL;
        uint64_t capabilities;
        int r;

        if (spec->init && !input->host->init_program)
                return error_set(
                        error, -EINVAL,
                        "--init needs an init program, and none is installed: install tini, dumb-init or catatonit");
        for (size_t i = 0; i < input->n_mounts; i++)
                if (input->mounts[i].submounts == SUBMOUNTS_READ_ONLY && input->host->kernel < KERNEL_WITH_RECURSIVE_RO)
                        return error_set(error, -EINVAL, "bind-recursive=readonly at %.256s needs Linux 5.12 or later",
                                         input->mounts[i].target);
        r = capability_choose(&spec->cap_add, &spec->cap_drop, spec->privileged, input->host->capability_bound,
                              &capabilities, error);
        if (r >= 0)
                r = make_process(input, capabilities, &process, error);
        if (r >= 0)
                r = make_linux(input, capabilities, &linux_part);
        if (r < 0)
                return r;
        *ret = json_pack("{s:s, s:O, s:{s:s, s:b}, s:o, s:O}", "ociVersion", "1.0.2", "process", process, "root",
                         "path", input->root, "readonly", spec->read_only, "mounts", make_mounts(input), "linux",
                         linux_part);
        if (!*ret)
                return -ENOMEM;
        if (!spec->uts_host)
                (void)json_object_set_new(*ret, "hostname", json_string(input->host_name));
        if (spec->annotations)
                (void)json_object_set(*ret, "annotations", spec->annotations);
        return 0;
}
