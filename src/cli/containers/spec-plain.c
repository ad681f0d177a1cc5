/* Flags of run and create that each become one member of HostConfig. */
#include <errno.h>

#include "base/size.h"
#include "cli/containers/spec.h"

typedef enum PlainKind {
        PLAIN_TEXT,
        PLAIN_NUMBER,
        PLAIN_SIZE,
        PLAIN_LIST,
        PLAIN_PAIRS,
        PLAIN_DEVICES,
        PLAIN_RATES,
        PLAIN_WEIGHTS,
} PlainKind;

/* Without help: another spelling, or one that Faering's engine refuses by name. */
static const struct {
        const char *flag, *member;
        PlainKind kind;
        const char *argument, *help;
} rows[] = {
        {"volumes-from", "VolumesFrom", PLAIN_LIST, "CONTAINER[:ro]", "mount the volumes of another container"},
        {"device", "Devices", PLAIN_DEVICES, "PATH[:PATH][:rwm]", "add a device of this machine"},
        {"device-cgroup-rule", "DeviceCgroupRules", PLAIN_LIST, "RULE", "allow devices, such as \"c 7:* rw\""},
        {"dns-search", "DnsSearch", PLAIN_LIST, "DOMAIN", "search domain"},
        {"dns-option", "DnsOptions", PLAIN_LIST, "OPTION", "option in resolv.conf"},
        {"dns-opt", "DnsOptions", PLAIN_LIST, "OPTION", NULL},
        {"sysctl", "Sysctls", PLAIN_PAIRS, "NAME=VALUE", "kernel setting of its namespaces"},
        {"uts", "UTSMode", PLAIN_TEXT, "MODE", "\"host\" for this machine's host name"},
        {"cgroupns", "CgroupnsMode", PLAIN_TEXT, "MODE", "view of the control groups: host or private"},
        {"cpu-period", "CpuPeriod", PLAIN_NUMBER, "USEC", "period of the CPU limit"},
        {"cpu-quota", "CpuQuota", PLAIN_NUMBER, "USEC", "CPU time in each period"},
        {"cpuset-cpus", "CpusetCpus", PLAIN_TEXT, "LIST", "CPUs, such as 0-3"},
        {"cpuset-mems", "CpusetMems", PLAIN_TEXT, "LIST", "memory nodes"},
        {"memory-swap", "MemorySwap", PLAIN_SIZE, "SIZE", "limit for memory and swap together; -1: none"},
        {"memory-reservation", "MemoryReservation", PLAIN_SIZE, "SIZE", "soft memory limit"},
        {"memory-swappiness", "MemorySwappiness", PLAIN_NUMBER, "N", "tendency to swap, 0 to 100"},
        {"oom-score-adj", "OomScoreAdj", PLAIN_NUMBER, "N", "preference of the OOM killer, -1000 to 1000"},
        {"userns", "UsernsMode", PLAIN_TEXT, "MODE", NULL},
        {"runtime", "Runtime", PLAIN_TEXT, "NAME", NULL},
        {"isolation", "Isolation", PLAIN_TEXT, "TYPE", NULL},
        {"volume-driver", "VolumeDriver", PLAIN_TEXT, "NAME", NULL},
        {"storage-opt", "StorageOpt", PLAIN_PAIRS, "NAME=VALUE", NULL},
        {"annotation", "Annotations", PLAIN_PAIRS, "NAME=VALUE", "annotation for the OCI runtime"},
        {"blkio-weight", "BlkioWeight", PLAIN_NUMBER, "N", "relative block I/O weight, 10 to 1000"},
        {"blkio-weight-device", "BlkioWeightDevice", PLAIN_WEIGHTS, "DEVICE:N", "the same for one device"},
        {"device-read-bps", "BlkioDeviceReadBps", PLAIN_RATES, "DEVICE:SIZE", "limit for bytes read per second"},
        {"device-write-bps", "BlkioDeviceWriteBps", PLAIN_RATES, "DEVICE:SIZE", "limit for bytes written per second"},
        {"device-read-iops", "BlkioDeviceReadIOps", PLAIN_RATES, "DEVICE:N", "limit for reads per second"},
        {"device-write-iops", "BlkioDeviceWriteIOps", PLAIN_RATES, "DEVICE:N", "limit for writes per second"},
};

_Static_assert(ARRAY_SIZE(rows) == CONTAINERS_PLAIN_FLAGS, "a target for each flag");

void containers_plain_options(ContainersSpec *spec, Option *options) {
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                options[i] = (Option){rows[i].flag,    0,   OPTION_LIST, rows[i].argument, NULL, rows[i].help,
                                      &spec->plain[i], NULL};
}

int containers_parse_number(Slice text, bool is_size, json_int_t *ret) {
        const bool negative = text.length > 0 && text.data[0] == '-';
        const Slice digits = {text.data + negative, text.length - negative};
        uint64_t number;

        if ((is_size ? size_parse(digits, &number) : str_parse_u64(digits, INT64_MAX, &number)) < 0 ||
            number > INT64_MAX)
                return -EINVAL;
        *ret = negative ? -(json_int_t)number : (json_int_t)number;
        return 0;
}

json_t *containers_member(json_t *object, const char *key, json_t *(*make)(void)) {
        if (!json_object_get(object, key))
                (void)json_object_set_new(object, key, make());
        return json_object_get(object, key);
}

int containers_add_pair(json_t *object, const char *pair) {
        const size_t length = strcspn(pair, "=");

        return json_object_setn_new(object, pair, length, json_string(pair[length] ? pair + length + 1 : ""));
}

static json_t *parse_device(const char *text) {
        Slice rest = slice_from(text), source, target;

        (void)slice_split(&rest, ':', &source);
        target = source;
        if (rest.data && rest.data[0] == '/')
                (void)slice_split(&rest, ':', &target);
        if (rest.data && rest.data[strspn(rest.data, "rwm")])
                return NULL;
        return json_pack("{s:s%, s:s%, s:s}", "PathOnHost", source.data, source.length, "PathInContainer", target.data,
                         target.length, "CgroupPermissions", rest.data ?: "rwm");
}

static json_t *parse_block_limit(const char *text, const char *member) {
        const char *colon = strrchr(text, ':');
        json_int_t value;

        if (!colon || containers_parse_number(slice_from(colon + 1), true, &value) < 0)
                return NULL;
        return json_pack("{s:s%, s:I}", "Path", text, (size_t)(colon - text), member, value);
}

static int add_value(json_t *host, const char *member, PlainKind kind, const char *text) {
        json_int_t number;

        switch (kind) {
        case PLAIN_NUMBER:
        case PLAIN_SIZE:
                return containers_parse_number(slice_from(text), kind == PLAIN_SIZE, &number) < 0
                               ? -EINVAL
                               : json_object_set_new(host, member, json_integer(number));
        case PLAIN_LIST:
                return json_array_append_new(containers_member(host, member, json_array), json_string(text));
        case PLAIN_DEVICES:
                return json_array_append_new(containers_member(host, member, json_array), parse_device(text));
        case PLAIN_RATES:
        case PLAIN_WEIGHTS:
                return json_array_append_new(containers_member(host, member, json_array),
                                             parse_block_limit(text, kind == PLAIN_RATES ? "Rate" : "Weight"));
        case PLAIN_PAIRS:
                return containers_add_pair(containers_member(host, member, json_object), text);
        case PLAIN_TEXT:
        default:
                return json_object_set_new(host, member, json_string(text));
        }
}

int containers_plain_build(const ContainersSpec *spec, json_t *host, Error *error) {
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                for (size_t k = 0; k < spec->plain[i].length; k++)
                        if (add_value(host, rows[i].member, rows[i].kind, spec->plain[i].items[k]) < 0)
                                return error_set(error, -EINVAL, "--%s \"%s\" is not of the form %s", rows[i].flag,
                                                 spec->plain[i].items[k], rows[i].argument);
        return 0;
}
