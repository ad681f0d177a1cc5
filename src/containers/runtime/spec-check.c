/*
 * What is asked for and not carried out is refused by name: who asks for a stronger wall, a device or a limit must not get
 * a container without. Values that ask for nothing, which Docker's clients always send, pass.
 */
#include <errno.h>

#include "base/json.h"
#include "containers/runtime/capability.h"
#include "containers/runtime/log-driver.h"
#include "containers/runtime/spec.h"

/* Of HostConfig; all others are refused unless they ask for nothing. */
static const char *const carried_out[] = {
        "Annotations",
        "AutoRemove",
        "Binds",
        "BlkioDeviceReadBps",
        "BlkioDeviceReadIOps",
        "BlkioDeviceWriteBps",
        "BlkioDeviceWriteIOps",
        "BlkioWeight",
        "BlkioWeightDevice",
        "CapAdd",
        "CapDrop",
        "CgroupParent",
        "CgroupnsMode",
        "ConsoleSize",
        "ContainerIDFile",
        "CpuPeriod",
        "CpuQuota",
        "CpuShares",
        "CpusetCpus",
        "CpusetMems",
        "Devices",
        "Dns",
        "DeviceCgroupRules",
        "MemorySwappiness",
        "DnsOptions",
        "DnsSearch",
        "ExtraHosts",
        "GroupAdd",
        "Init",
        "IpcMode",
        "Links",
        "LogConfig",
        "MaskedPaths",
        "Memory",
        "MemoryReservation",
        "MemorySwap",
        "Mounts",
        "NanoCpus",
        "NetworkMode",
        "OomKillDisable",
        "OomScoreAdj",
        "PidMode",
        "PidsLimit",
        "PortBindings",
        "Privileged",
        "PublishAllPorts",
        "ReadonlyPaths",
        "ReadonlyRootfs",
        "RestartPolicy",
        "SecurityOpt",
        "ShmSize",
        "Sysctls",
        "Tmpfs",
        "UTSMode",
        "Ulimits",
        "VolumeDriver",
        "VolumesFrom",
};

/* Words for what is done anyway. */
static const struct {
        const char *key, *value;
} usual[] = {
        {"Isolation", "default"}, {"Runtime", "crun"},       {"Runtime", "runc"},
        {"UsernsMode", "host"},   {"VolumeDriver", "local"}, {"Runtime", "io.containerd.runc.v2"},
};

static const char *const refused_mount[] = {"Cluster", "ImageOptions"};
static const char *const refused_tmpfs[] = {"Options"};
static const char *const refused_endpoint[] = {"GwPriority"};

static bool asks_for_nothing(const json_t *value) {
        const char *key;
        json_t *item;
        size_t i;

        switch (json_typeof(value)) {
        case JSON_STRING:
                return json_string_length(value) == 0;
        case JSON_INTEGER:
                return json_integer_value(value) == 0 || json_integer_value(value) == -1;
        case JSON_ARRAY:
                json_array_foreach (value, i, item)
                        if (!asks_for_nothing(item))
                                return false;
                return true;
        case JSON_OBJECT:
                json_object_foreach ((json_t *)(uintptr_t)value, key, item)
                        if (!asks_for_nothing(item))
                                return false;
                return true;
        case JSON_REAL:
        case JSON_TRUE:
                return false;
        case JSON_FALSE:
        case JSON_NULL:
        default:
                return true;
        }
}

static bool is_usual(const char *key, const json_t *value) {
        for (size_t i = 0; i < ARRAY_SIZE(usual); i++)
                if (str_equals(key, usual[i].key) && str_equals(json_as_text(value), usual[i].value))
                        return true;
        return false;
}

static int refuse(const char *key, const json_t *value, Error *error) {
        _cleanup_free_ char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);

        return error_set(error, -EOPNOTSUPP, "%s is not supported by this engine (requested: %.100s)", key, text ?: "");
}

static int refuse_any(const json_t *object, const char *const *keys, size_t n, Error *error) {
        for (size_t i = 0; i < n; i++) {
                const json_t *value = json_object_get(object, keys[i]);

                if (value && !asks_for_nothing(value))
                        return refuse(keys[i], value, error);
        }
        return 0;
}

static bool is_carried_out(const char *key) {
        for (size_t i = 0; i < ARRAY_SIZE(carried_out); i++)
                if (str_equals(key, carried_out[i]))
                        return true;
        return false;
}

static int check_mount(const json_t *mount, Error *error) {
        const json_t *volume = json_object_get(mount, "VolumeOptions"),
                     *driver = json_object_get(volume, "DriverConfig");
        const char *name = json_text(driver, "Name");
        int r = refuse_any(mount, refused_mount, ARRAY_SIZE(refused_mount), error);

        if (r >= 0 && name[0] && !str_equals(name, "local"))
                r = refuse("DriverConfig", driver, error);
        return r < 0 ? r
                     : refuse_any(json_object_get(mount, "TmpfsOptions"), refused_tmpfs, ARRAY_SIZE(refused_tmpfs),
                                  error);
}

/* Labels are SELinux's, which is not used here. */
static int check_labels(const json_t *host, Error *error) {
        json_t *options = json_object_get(host, "SecurityOpt"), *option;
        size_t i;

        json_array_foreach (options, i, option) {
                const char *text = json_as_text(option);

                if (str_starts_with(text, "label") && !str_equals(text + min_of(strlen(text), (size_t)6), "disable"))
                        return refuse("SecurityOpt", option, error);
        }
        return 0;
}

/* Another driver than ours is for volumes that are to be made: where there are none, nothing is asked of it. */
static int check_volume_driver(const json_t *body, const json_t *host, Error *error) {
        const json_t *driver = json_object_get(host, "VolumeDriver");

        return !driver || asks_for_nothing(driver) || is_usual("VolumeDriver", driver) ||
                               (json_array_size(json_object_get(host, "Binds")) == 0 &&
                                json_object_size(json_object_get(body, "Volumes")) == 0)
                       ? 0
                       : refuse("VolumeDriver", driver, error);
}

int spec_check_supported(const json_t *body, Error *error) {
        json_t *host = json_object_get(body, "HostConfig"), *endpoint, *value;
        json_t *endpoints = json_object_get(json_object_get(body, "NetworkingConfig"), "EndpointsConfig");
        const char *key;
        size_t i;
        int r = 0;

        json_object_foreach (endpoints, key, endpoint)
                if (r >= 0)
                        r = refuse_any(endpoint, refused_endpoint, ARRAY_SIZE(refused_endpoint), error);
        json_object_foreach (host, key, value)
                if (r >= 0 && !is_carried_out(key) && !is_usual(key, value) && !asks_for_nothing(value))
                        r = refuse(key, value, error);
        json_array_foreach (json_object_get(host, "Mounts"), i, value)
                if (r >= 0)
                        r = check_mount(value, error);
        if (r >= 0)
                r = check_labels(host, error);
        if (r >= 0)
                r = check_volume_driver(body, host, error);
        return r < 0 ? r : log_driver_check(json_object_get(host, "LogConfig"), error);
}

int spec_check_values(const ContainerSpec *spec, Error *error) {
        uint64_t capabilities;

        if (spec->memory_swap > 0 && spec->memory_swap < spec->memory)
                return error_set(error, -EINVAL,
                                 "Minimum memoryswap limit should be larger than memory limit, see usage");
        if (spec->oom_score < -1000 || spec->oom_score > 1000)
                return error_set(error, -EINVAL, "Invalid value %lld, range for oom score adj is [-1000, 1000]",
                                 (long long)spec->oom_score);
        return capability_choose(&spec->cap_add, &spec->cap_drop, false, UINT64_MAX, &capabilities, error);
}

static void respell(json_t *object, const char *const *names, size_t count) {
        for (size_t i = 0; i < count; i++) {
                const char *key;
                json_t *value;

                if (json_object_get(object, names[i]))
                        continue;
                json_object_foreach (object, key, value)
                        if (strcasecmp(key, names[i]) == 0) {
                                json_incref(value);
                                (void)json_object_del(object, key);
                                (void)json_object_set_new(object, names[i], value);
                                break;
                        }
        }
}

static void move_runtime(json_t *body) {
        json_t *host = json_object_get(body, "HostConfig");

        if (!json_text(body, "Runtime")[0] || json_text(host, "Runtime")[0])
                return;
        if (!host || json_is_null(host))
                (void)json_object_set_new(body, "HostConfig", json_object());
        (void)json_object_set(json_object_get(body, "HostConfig"), "Runtime", json_object_get(body, "Runtime"));
        (void)json_object_del(body, "Runtime");
}

void spec_respell(json_t *body) {
        static const char *const names[] = {"Cmd",
                                            "Domainname",
                                            "Entrypoint",
                                            "Env",
                                            "ExposedPorts",
                                            "Healthcheck",
                                            "HostConfig",
                                            "Hostname",
                                            "Image",
                                            "Labels",
                                            "MacAddress",
                                            "NetworkDisabled",
                                            "NetworkingConfig",
                                            "OpenStdin",
                                            "StdinOnce",
                                            "StopSignal",
                                            "StopTimeout",
                                            "Tty",
                                            "User",
                                            "Volumes",
                                            "WorkingDir"};

        respell(body, names, ARRAY_SIZE(names));
        move_runtime(body);
        respell(json_object_get(body, "HostConfig"), carried_out, ARRAY_SIZE(carried_out));
}
