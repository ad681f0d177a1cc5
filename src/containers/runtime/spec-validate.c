/* Values that are out of range or contradict each other. Scripts match these texts, so they are dockerd's. */
#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <unistd.h>

#include "base/json.h"
#include "containers/runtime/spec.h"
#include "os/file.h"

enum {
        RESERVATION_MIN = 6 * 1024 * 1024,
        CFS_USEC_MIN = 1000,
        CFS_USEC_MAX = 1000000,
        HEALTH_NSEC_MIN = 1000000,
        NANO_PER_CPU = 1000000000,
};

typedef struct Rule {
        bool broken;
        const char *text;
} Rule;

static int check_rules(const Rule *rules, size_t n, Error *error) {
        for (size_t i = 0; i < n; i++)
                if (rules[i].broken)
                        return error_set(error, -EINVAL, "%s", rules[i].text);
        return 0;
}

static bool is_set(const json_t *object, const char *key) {
        const json_t *value = json_object_get(object, key);

        return json_is_true(value) || json_string_length(value) + json_array_size(value) + json_object_size(value) > 0;
}

/* "0-3,7" */
static int parse_set(Slice text, cpu_set_t *set) {
        Slice range, first;
        uint64_t low, high;

        CPU_ZERO(set);
        while (slice_split(&text, ',', &range)) {
                (void)slice_split(&range, '-', &first);
                if (str_parse_u64(first, UINT16_MAX, &low) < 0 ||
                    str_parse_u64(range.data ? range : first, UINT16_MAX, &high) < 0 || high < low)
                        return -EINVAL;
                for (; low <= high && low < CPU_SETSIZE; low++)
                        CPU_SET(low, set);
        }
        return 0;
}

/* `path` lists what the machine has. Where it is missing, the runtime decides. */
static int check_set(const char *text, const char *flag, const char *noun, const char *path, Error *error) {
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        cpu_set_t wanted, present;
        Slice online;

        if (!text[0])
                return 0;
        if (parse_set(slice_from(text), &wanted) < 0)
                return error_set(error, -EINVAL, "Invalid value %.64s for cpuset %s: invalid format: %.64s", text, flag,
                                 text);
        if (file_read(path, FILE_SMALL_MAX, &file, NULL) < 0)
                return 0;
        online = slice_trim(buffer_slice(&file));
        if (parse_set(online, &present) < 0)
                return 0;
        CPU_AND(&present, &present, &wanted);
        if (CPU_EQUAL(&present, &wanted))
                return 0;
        return error_set(error, -EINVAL, "Requested %s are not available - requested %.64s, available: %.*s", noun,
                         text, (int)online.length, online.data);
}

static int check_machine(const json_t *host, Error *error) {
        const long cpus = sysconf(_SC_NPROCESSORS_ONLN);
        int r;

        if (json_int(host, "NanoCpus") < 0 || json_int(host, "NanoCpus") > (json_int_t)cpus * NANO_PER_CPU)
                return error_set(error, -EINVAL,
                                 "Range of CPUs is from 0.01 to %ld.00, as there are only %ld CPUs available", cpus,
                                 cpus);
        r = check_set(json_text(host, "CpusetCpus"), "cpus", "CPUs", "/sys/devices/system/cpu/online", error);
        if (r < 0)
                return r;
        return check_set(json_text(host, "CpusetMems"), "mems", "memory nodes", "/sys/devices/system/node/online",
                         error);
}

int spec_validate_limits(const json_t *host, Error *error) {
        const json_t *policy = json_object_get(host, "RestartPolicy");
        const json_int_t memory = json_int(host, "Memory"), reservation = json_int(host, "MemoryReservation");
        const json_int_t period = json_int(host, "CpuPeriod"), quota = json_int(host, "CpuQuota");
        const json_int_t cpus = json_int(host, "NanoCpus"), retries = json_int(policy, "MaximumRetryCount");
        const Rule rules[] = {
                {reservation > 0 && reservation < RESERVATION_MIN, "Minimum memory reservation allowed is 6MB"},
                {memory > 0 && memory < reservation,
                 "Minimum memory limit can not be less than memory reservation limit, see usage"},
                {cpus > 0 && period > 0, "Conflicting options: Nano CPUs and CPU Period cannot both be set"},
                {cpus > 0 && quota > 0, "Conflicting options: Nano CPUs and CPU Quota cannot both be set"},
                {period != 0 && (period < CFS_USEC_MIN || period > CFS_USEC_MAX),
                 "CPU cfs period can not be less than 1ms (i.e. 1000) or larger than 1s (i.e. 1000000)"},
                {quota > 0 && quota < CFS_USEC_MIN, "CPU cfs quota can not be less than 1ms (i.e. 1000)"},
                {json_int(host, "ShmSize") < 0, "SHM size can not be less than 0"},
                {retries < 0, "invalid restart policy: maximum retry count cannot be negative"},
                {retries > 0 && !str_equals(json_text(policy, "Name"), "on-failure"),
                 "invalid restart policy: maximum retry count can only be used with 'on-failure'"},
        };
        int r = check_rules(rules, ARRAY_SIZE(rules), error);

        return r < 0 ? r : check_machine(host, error);
}

static int check_conflicts(const json_t *body, const json_t *host, Error *error) {
        const char *mode = json_text(host, "NetworkMode");
        const bool joins = str_starts_with(mode, "container:");
        const Rule rules[] = {
                {joins && is_set(body, "Hostname"), "hostname and the network mode"},
                {joins && is_set(host, "Links"),
                 "container type network can't be used with links. This would result in undefined behavior"},
                {joins && is_set(host, "Dns"), "dns and the network mode"},
                {joins && is_set(host, "ExtraHosts"), "custom host-to-IP mapping and the network mode"},
                {joins && (is_set(host, "PortBindings") || is_set(host, "PublishAllPorts")),
                 "port publishing and the container type network mode"},
                {joins && is_set(body, "ExposedPorts"), "port exposing and the container type network mode"},
                {str_equals(mode, "host") && is_set(host, "Links"),
                 "host type networking can't be used with links. This would result in undefined behavior"},
                {str_equals(json_text(host, "UTSMode"), "host") && is_set(body, "Hostname"),
                 "hostname and the UTS mode"},
        };
        int r = check_rules(rules, ARRAY_SIZE(rules), error);

        return r < 0 ? error_prefix(error, r, "conflicting options") : 0;
}

static int check_health(const json_t *health, Error *error) {
        static const char *const times[] = {"Interval", "Timeout", "StartPeriod", "StartInterval"};

        for (size_t i = 0; i < ARRAY_SIZE(times); i++)
                if (json_int(health, times[i]) != 0 && json_int(health, times[i]) < HEALTH_NSEC_MIN)
                        return error_set(error, -EINVAL, "%s in Healthcheck cannot be less than 1ms", times[i]);
        return 0;
}

static int check_extra_host(const char *text, Error *error) {
        const char *colon = strchr(text, ':');
        struct in6_addr address;

        if (!colon || colon == text)
                return error_set(error, -EINVAL, "bad format for add-host: \"%.128s\"", text);
        if (str_equals(colon + 1, "host-gateway") || inet_pton(AF_INET, colon + 1, &address) == 1 ||
            inet_pton(AF_INET6, colon + 1, &address) == 1)
                return 0;
        return error_set(error, -EINVAL, "invalid IP address in add-host: \"%.128s\"", colon + 1);
}

static int check_lists(const json_t *body, const json_t *host, Error *error) {
        json_t *item;
        size_t i;

        json_array_foreach (json_object_get(body, "Env"), i, item)
                if (str_starts_with(json_as_text(item), "="))
                        return error_set(error, -EINVAL, "invalid environment variable: %.128s",
                                         json_string_value(item));
        json_array_foreach (json_object_get(host, "Mounts"), i, item)
                if (str_equals(json_text(item, "Type"), "tmpfs") && is_set(item, "Source"))
                        return error_set(error, -EINVAL,
                                         "invalid mount config for type \"tmpfs\": field Source must not be specified");
        json_array_foreach (json_object_get(host, "ExtraHosts"), i, item)
                if (check_extra_host(json_as_text(item), error) < 0)
                        return -EINVAL;
        return 0;
}

int spec_validate(const json_t *body, Error *error) {
        const json_t *host = json_object_get(body, "HostConfig");
        int r;

        if (json_int(host, "Memory") == 0 && json_int(host, "MemorySwap") > 0)
                return error_set(error, -EINVAL,
                                 "You should always set the Memory limit when using Memoryswap limit, see usage");
        r = check_conflicts(body, host, error);
        if (r >= 0)
                r = check_health(json_object_get(body, "Healthcheck"), error);
        if (r >= 0)
                r = check_lists(body, host, error);
        return r < 0 ? r : spec_validate_limits(host, error);
}
