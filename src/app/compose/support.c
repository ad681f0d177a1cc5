/* What Faering's engine does not carry out: each such key is refused or reported with its place. docs/compose.md lists them. */
#include "app/compose/support.h"

#include <ctype.h>
#include <fnmatch.h>
#include <limits.h>

#include "base/json.h"

#define SWARM "it is for Swarm"
#define WINDOWS "it is for Windows"
#define HOOK "Faering runs no hooks: use the entrypoint, or a service that others depend on"
#define GPU "Faering's engine has no drivers for GPUs: name the device files under \"devices\""
#define DIGITS "+([0-9])"
#define OCTET "[0-9a-f][0-9a-f]"
#define MAC_ADDRESS OCTET "[:-]" OCTET "[:-]" OCTET "[:-]" OCTET "[:-]" OCTET "[:-]" OCTET
#define SIGNALS                                                                                                        \
        "ABRT|ALRM|BUS|CHLD|CLD|CONT|FPE|HUP|ILL|INT|IO|IOT|KILL|PIPE|POLL|PROF|PWR|QUIT|SEGV|STKFLT|STOP|SYS|TERM|"   \
        "TRAP|"                                                                                                        \
        "TSTP|TTIN|TTOU|URG|USR1|USR2|VTALRM|WINCH|XCPU|XFSZ"

typedef struct Limitation {
        const char *path;
        bool refused;
        const char *reason;
        const char *allowed; /* values that are carried out */
} Limitation;

static const Limitation of_service[] = {
        {"attach", false, "logs are read with \"faering app logs\"", NULL},
        {"cpu_count", false, WINDOWS, NULL},
        {"cpu_percent", false, WINDOWS, NULL},
        {"cpu_rt_period", false, "Faering's engine does not schedule in real time", NULL},
        {"cpu_rt_runtime", false, "Faering's engine does not schedule in real time", NULL},
        {"credential_spec", true, WINDOWS, NULL},
        {"deploy.endpoint_mode", false, "the modes are vip and dnsrr", "vip dnsrr"},
        {"deploy.labels", false, SWARM, NULL},
        {"deploy.mode", false, SWARM, "replicated global"},
        {"deploy.placement.constraints", false, SWARM ": choose machines under x-faering", NULL},
        {"deploy.placement.preferences", false, SWARM, NULL},
        {"deploy.resources.reservations.devices", true, GPU, NULL},
        {"deploy.resources.reservations.generic_resources", false, SWARM, NULL},
        {"deploy.rollback_config", false, SWARM, NULL},
        {"deploy.update_config.delay", false, SWARM, NULL},
        {"deploy.update_config.failure_action", false, "a deploy goes back, unless it has --no-rollback", "rollback"},
        {"deploy.update_config.max_failure_ratio", false, SWARM, NULL},
        {"deploy.update_config.monitor", false, SWARM, NULL},
        {"deploy.update_config.parallelism", false, "instances are replaced one by one", NULL},
        {"develop", false, "it is for \"docker compose watch\"", NULL},
        {"gpus", true, GPU, NULL},
        {"isolation", true, WINDOWS, "default"},
        {"models", true, "Faering runs no models", NULL},
        {"post_start", true, HOOK, NULL},
        {"pre_start", true, HOOK, NULL},
        {"pre_stop", true, HOOK, NULL},
        {"provider", true, "Faering runs no provider plugins", NULL},
        {"runtime", true, "Faering's engine runs all containers with crun", "crun runc io.containerd.runc.v2"},
        {"storage_opt", true, "Faering's engine cannot limit a container's file system", NULL},
        {"use_api_socket", true, "mount /var/run/docker.sock instead", NULL},
        {"userns_mode", true, "Faering's engine has no user namespaces", "host"},
        {"uts", true, "it can only be host", "host"},
        {0},
};

static const Limitation of_port[] = {
        {"app_protocol", false, "it only describes the port", NULL},
        {"mode", false, "a port is published on the machine that runs the service", "ingress host"},
        {"name", false, "it only describes the port", NULL},
        {"protocol", true, "use tcp or udp", "tcp udp"},
        {0},
};

static const Limitation of_mount[] = {
        {"bind.propagation", true, "use shared, slave or private, with or without an r before it",
         "private rprivate shared rshared slave rslave"},
        {"consistency", false, "it is for Docker Desktop", NULL},
        {"type", true, "use bind, volume or tmpfs", "bind volume tmpfs"},
        {0},
};

static const Limitation of_endpoint[] = {
        {"gw_priority", false, "Faering's engine chooses the default route", NULL},
        {"interface_name", true, "Faering's engine names the interfaces", NULL},
        {0},
};

static const Limitation of_network[] = {
        {"driver", true, "Faering has only its cluster network and bridges", "bridge default overlay"},
        {"ipam.driver", true, "Faering's engine assigns the addresses itself", "default"},
        {"ipam.options", false, "Faering's engine assigns the addresses itself", NULL},
        {0},
};

static const Limitation of_volume[] = {
        {"driver", true, "Faering's engine has no volume plugins: the driver \"local\" can mount NFS and CIFS",
         "local"},
        {0},
};

static const char capabilities[] = "AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE "
                                   "CHOWN DAC_OVERRIDE DAC_READ_SEARCH "
                                   "FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE "
                                   "MKNOD NET_ADMIN NET_BIND_SERVICE "
                                   "NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN "
                                   "SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE "
                                   "SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM";

static void apply(Loader *l, const json_t *object, const Limitation *rows) {
        for (const Limitation *row = rows; row->path; row++) {
                const json_t *value = model_at(object, row->path);
                const json_t *where = json_is_boolean(value) ? model_of_key(l->project, object, row->path) : value;

                if (!value || (row->allowed && is_one_of(json_as_text(value), row->allowed)))
                        continue;
                if (row->refused)
                        loader_fail(l, where, "%s%s is not supported: %s", row->allowed ? "this " : "", row->path,
                                    row->reason);
                else
                        loader_warn(l, where, "%s has no effect: %s", row->path, row->reason);
        }
}

static void require(Loader *l, bool holds, const json_t *where, const char *text) {
        if (!holds)
                loader_fail(l, where, "%s", text);
}

/* The pattern is a shell's, with extglob. A long value would take long, and is left to the engine. */
static bool matches(const json_t *value, const char *pattern) {
        return !value || json_string_length(value) > 64 ||
               fnmatch(pattern, json_as_text(value), FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static void check_address(Loader *l, const json_t *value) {
        require(l, !value || value_is_address(json_as_text(value)), value, "this is not an IP address");
}

static void check_ports(Loader *l, const json_t *service) {
        const json_t *port;
        uint64_t first, last;
        size_t i;

        json_array_foreach (json_object_get(service, "ports"), i, port) {
                const json_t *published = json_object_get(port, "published");
                const json_int_t target = json_int(port, "target");

                apply(l, port, of_port);
                require(l, target > 0 && target <= UINT16_MAX, port, "the target must be a port from 1 to 65535");
                require(l, !published || value_parse_ports(slice_from(json_as_text(published)), &first, &last) >= 0,
                        published, "published must be a port or a range of ports, up to 65535");
        }
        if (model_at(service, "ports") && is_one_of(json_text(service, "network_mode"), "host none"))
                loader_warn(l, model_at(service, "ports"), "ports has no effect with this network_mode");
}

static void check_mounts(Loader *l, const json_t *service) {
        static const char *const types[] = {"bind", "volume", "tmpfs", "image"};
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(service, "volumes"), i, mount) {
                const char *type = json_text(mount, "type"), *target = json_text(mount, "target"),
                           *source = json_text(mount, "source");

                apply(l, mount, of_mount);
                require(l, target[0] == '/' && target[1], mount,
                        source[0] && source[1] == ':'
                                ? "a single letter before a colon is read as a drive of Windows: give the volume a "
                                  "longer name"
                                : "the target of a volume must be an absolute path other than \"/\"");
                require(l, !str_equals(type, "bind") || source[0] == '/', mount,
                        "the source is a path of Windows: write it relative to the project");
                require(l, !str_equals(type, "tmpfs") || !source[0], mount, "a tmpfs has no source");
                require(l,
                        !str_equals(json_as_text(model_at(mount, "bind.recursive")), "readonly") ||
                                model_at(mount, "read_only"),
                        mount, "\"recursive: readonly\" needs read_only");
                for (size_t k = 0; k < ARRAY_SIZE(types); k++)
                        if (json_object_get(mount, types[k]) && !str_equals(type, types[k]) &&
                            !model_at(mount, "bind.selinux"))
                                loader_warn(l, json_object_get(mount, types[k]),
                                            "options of a %s have no effect on a %s", types[k], type);
        }
        json_array_foreach (json_object_get(service, "tmpfs"), i, mount)
                require(l, json_as_text(mount)[0] == '/', mount, "a tmpfs must be at an absolute path");
        json_array_foreach (json_object_get(service, "devices"), i, mount)
                require(l, json_text(mount, "source")[0] == '/', mount,
                        "a device must be an absolute path: CDI names are not supported");
}

static void check_networking(Loader *l, const json_t *service) {
        static const char *const own[] = {"hostname", "dns",   "extra_hosts",   "ports",
                                          "expose",   "links", "external_links"};
        static const char *const namespaces[][2] = {{"ipc", "host private shareable none"}, {"pid", "host"}};
        const char *mode = json_text(service, "network_mode"), *key, *option;
        json_t *item, *value;
        size_t i;

        for (i = 0; i < ARRAY_SIZE(own) && (text_after(mode, "service:") || text_after(mode, "container:")); i++)
                if (json_object_get(service, own[i]))
                        loader_fail(l, json_object_get(service, own[i]),
                                    "%s belongs in the service whose network this one shares", own[i]);
        for (i = 0; i < ARRAY_SIZE(namespaces); i++) {
                const char *text = json_text(service, namespaces[i][0]);

                if (text[0] && !is_one_of(text, namespaces[i][1]) && !text_after(text, "service:") &&
                    !text_after(text, "container:"))
                        loader_fail(l, json_object_get(service, namespaces[i][0]),
                                    "%s must be service:NAME, container:NAME or one of these: %s", namespaces[i][0],
                                    namespaces[i][1]);
        }
        require(l, !model_at(service, "uts") || !model_at(service, "hostname"), model_at(service, "uts"),
                "uts and hostname exclude each other");
        require(l, !str_equals(mode, "host") || !model_at(service, "external_links"),
                model_at(service, "external_links"), "external_links cannot be used in the network of the host");
        if (mode[0] && model_at(service, "links"))
                loader_warn(l, model_at(service, "links"),
                            "with a network_mode, links only sets the order of starting");
        if (mode[0] && model_at(service, "mac_address"))
                loader_warn(l, model_at(service, "mac_address"), "mac_address has no effect with a network_mode");
        json_array_foreach (json_object_get(service, "dns"), i, item)
                check_address(l, item);
        json_array_foreach (json_object_get(service, "extra_hosts"), i, item) {
                const char *address = strchr(json_as_text(item), '=') + 1;

                require(l, str_equals(address, "host-gateway") || value_is_address(address), item,
                        "an extra host needs an IP address, or host-gateway");
        }
        json_object_foreach (json_object_get(service, "networks"), key, item) {
                apply(l, item, of_endpoint);
                require(l, matches(model_at(item, "mac_address"), MAC_ADDRESS), model_at(item, "mac_address"),
                        "this is not a MAC address");
                check_address(l, json_object_get(item, "ipv4_address"));
                check_address(l, json_object_get(item, "ipv6_address"));
                json_array_foreach (json_object_get(item, "link_local_ips"), i, value)
                        require(l, text_after(json_as_text(value), "169.254.") && value_is_address(json_as_text(value)),
                                value, "a link-local address must begin with 169.254.");
                json_object_foreach (json_object_get(item, "driver_opts"), option, value)
                        require(l, !text_after(option, "com.docker.network."), value,
                                "this option is not supported by Faering's engine");
        }
}

const char *support_name_capability(Loader *l, const json_t *written) {
        char upper[32] = "";
        const char *name;

        for (size_t n = 0; json_as_text(written)[n] && n + 1 < sizeof(upper); n++)
                upper[n] = (char)toupper((unsigned char)json_as_text(written)[n]);
        if (str_equals(upper, "ALL"))
                return "ALL";
        name = text_after(upper, "CAP_") ?: upper;
        require(l, is_one_of(name, capabilities), written, "this is not a capability of Linux");
        return json_as_text(model_printf(l, written, "CAP_%s", name));
}

static void check_names(Loader *l, const json_t *service) {
        const char *key;
        json_t *item;

        json_object_foreach (json_object_get(service, "ulimits"), key, item)
                require(l,
                        is_one_of(key, "as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio "
                                       "rttime sigpending stack"),
                        item, "this is not a limit of Linux, such as nofile, nproc or memlock");
        require(l, !json_object_get(json_object_get(service, "environment"), ""),
                json_object_get(json_object_get(service, "environment"), ""), "this variable has no name");
}

static void check_formats(Loader *l, const json_t *service) {
        static const char *const formats[][3] = {
                {"cpuset", DIGITS "*([,-]" DIGITS ")", "a list of CPUs, such as 0-3,7"},
                {"logging.options.max-file", "@([1-9]?([0-9])?([0-9])?([0-9])|10000)", "a number from 1 to 10000"},
                {"logging.options.max-size", "+([0-9.])?( )?([kmgt]?(i))?(b)", "a size, such as 10m"},
                {"logging.options.mode", "?(non-)blocking", "blocking or non-blocking"},
                {"mac_address", MAC_ADDRESS, "like 02:42:ac:11:00:02"},
                {"mem_swappiness", "@(-1|[0-9]?([0-9])|100)", "a number from 0 to 100"},
                {"stop_signal", "@([1-9]?([0-9])|?(SIG)@(" SIGNALS "|RTMIN?([+]" DIGITS ")|RTMAX?(-" DIGITS ")))",
                 "a signal, such as SIGINT"},
        };
        const json_t *item = model_at(service, "blkio_config.weight");
        size_t i;

        require(l, !item || (json_integer_value(item) >= 10 && json_integer_value(item) <= 1000), item,
                "weight must be from 10 to 1000");
        item = json_object_get(service, "working_dir");
        require(l, !item || json_as_text(item)[0] == '/', item, "working_dir must be an absolute path");
        item = json_object_get(service, "hostname");
        require(l, json_string_length(item) <= HOST_NAME_MAX, item, "hostname is longer than 64 bytes");
        for (i = 0; i < ARRAY_SIZE(formats); i++)
                if (!matches(model_at(service, formats[i][0]), formats[i][1]))
                        loader_fail(l, model_at(service, formats[i][0]), "%s must be %s", formats[i][0], formats[i][2]);
        json_array_foreach (json_object_get(service, "device_cgroup_rules"), i, item)
                require(l, matches(item, "[abc] @(" DIGITS "|[*]):@(" DIGITS "|[*]) +([rwm])"), item,
                        "a rule must be like \"c 7:128 rwm\"");
}

void support_check_service(Loader *l, const json_t *service) {
        const json_t *limit = model_at(service, "deploy.placement.max_replicas_per_node");

        check_formats(l, service);
        if (json_integer_value(limit) > 1)
                loader_warn(l, limit, "deploy.placement.max_replicas_per_node has no effect unless it is 1");
        apply(l, service, of_service);
        check_ports(l, service);
        check_mounts(l, service);
        check_networking(l, service);
        check_names(l, service);
}

void support_check_limits(Loader *l, const json_t *service, const json_t *host) {
        enum { MEMORY_MIN = 6 * 1024 * 1024, CFS_MIN = 1000, CFS_MAX = 1000000 };
        const json_int_t memory = json_integer_value(model_at(host, "Memory")),
                         swap = json_integer_value(model_at(host, "MemorySwap"));
        const json_int_t reserved = json_integer_value(model_at(host, "MemoryReservation"));
        const json_int_t period = json_integer_value(model_at(host, "CpuPeriod")),
                         quota = json_integer_value(model_at(host, "CpuQuota"));
        const json_t *limit = model_at(service, "deploy.resources.limits.memory") ?: model_at(service, "mem_limit");
        const json_t *reservation =
                model_at(service, "deploy.resources.reservations.memory") ?: model_at(service, "mem_reservation");

        require(l, memory <= 0 || memory >= MEMORY_MIN, limit,
                "a memory limit must be at least 6m: without a unit it counts bytes");
        require(l, reserved <= 0 || reserved >= MEMORY_MIN, reservation,
                "a memory reservation must be at least 6m: without a unit it counts bytes");
        require(l, memory <= 0 || reserved <= memory, reservation, "the reservation is larger than the memory limit");
        require(l, swap <= 0 || (memory > 0 && swap >= memory), model_at(service, "memswap_limit"),
                "memswap_limit needs a memory limit that is not larger");
        require(l, !model_at(host, "NanoCpus") || (period <= 0 && quota <= 0),
                model_at(service, period > 0 ? "cpu_period" : "cpu_quota"), "cpus excludes cpu_period and cpu_quota");
        require(l, period == 0 || (period >= CFS_MIN && period <= CFS_MAX), model_at(service, "cpu_period"),
                "cpu_period must be from 1000 to 1000000 microseconds");
        require(l, quota <= 0 || quota >= CFS_MIN, model_at(service, "cpu_quota"),
                "cpu_quota must be at least 1000 microseconds");
        require(l, json_integer_value(model_at(host, "ShmSize")) >= 0, model_at(service, "shm_size"),
                "shm_size must not be negative");
}

bool support_has_log_driver(Loader *l, const json_t *driver) {
        if (!driver || is_one_of(json_as_text(driver), "json-file local journald syslog none"))
                return true;
        loader_warn(l, driver,
                    "Faering's engine lacks this logging driver, so the default one is used, without the options");
        return false;
}

bool support_has_log_option(Loader *l, const char *driver, const char *key, const json_t *value) {
        if (is_one_of(key, "max-size max-file compress tag labels labels-regex env env-regex mode max-buffer-size") ||
            (str_equals(driver, "syslog") && is_one_of(key, "syslog-address syslog-facility syslog-format")))
                return true;
        loader_warn(l, value, "the logging option %s has no effect: Faering's engine lacks it", key);
        return false;
}

bool support_has_network_option(Loader *l, const char *key, const json_t *value) {
        const char *option = text_after(key, "com.docker.network.");

        if (!option) {
                loader_warn(l, value, "the option %s has no effect on a bridge", key);
                return false;
        }
        require(l,
                is_one_of(option,
                          "bridge.name container_iface_prefix driver.mtu bridge.enable_icc bridge.enable_ip_masquerade "
                          "host_ipv4 bridge.host_binding_ipv4 enable_ipv6 bridge.default_bridge") ||
                        (str_equals(option, "bridge.gateway_mode_ipv4") && str_equals(json_as_text(value), "nat")) ||
                        (str_equals(option, "bridge.inhibit_ipv4") && str_equals(json_as_text(value), "false")),
                value, "this option is not supported by Faering's engine");
        return true;
}

static void check_subnet(Loader *l, const json_t *value) {
        Slice bits = slice_from(json_as_text(value)), address;

        (void)slice_split(&bits, '/', &address);
        require(l,
                !value ||
                        (bits.data && str_parse_u64(bits, strchr(address.data, ':') ? 128 : 32, &(uint64_t){0}) >= 0 &&
                         value_is_address(json_as_text(model_text(l, value, address)))),
                value, "this must be an address with a prefix length, such as 172.20.0.0/24");
}

void support_check_network(Loader *l, const json_t *network) {
        const json_t *pool;
        size_t i, ipv4 = 0;

        apply(l, network, of_network);
        require(l, !json_is_false(model_at(network, "enable_ipv4")), model_of_key(l->project, network, "enable_ipv4"),
                "a network without IPv4 is not supported");
        json_array_foreach (model_at(network, "ipam.config"), i, pool) {
                const bool ipv6 = strchr(json_text(pool, "subnet"), ':') != NULL;

                check_subnet(l, json_object_get(pool, "subnet"));
                check_subnet(l, json_object_get(pool, "ip_range"));
                check_address(l, json_object_get(pool, "gateway"));
                ipv4 += !ipv6 && json_object_get(pool, "subnet");
                require(l, json_object_get(pool, "subnet") || json_object_size(pool) == 0, pool,
                        "this pool needs a subnet");
                require(l, ipv4 <= 1, pool, "only one IPv4 subnet per network is supported");
                require(l, !ipv6 || !json_object_get(pool, "aux_addresses"), pool,
                        "aux_addresses is not supported for IPv6");
        }
}

void support_check_volume(Loader *l, const json_t *volume) {
        json_t *options = json_object_get(volume, "driver_opts"), *value;
        const char *key;

        apply(l, volume, of_volume);
        json_object_foreach (options, key, value)
                require(l, is_one_of(key, "type device o"), value, "the options of a volume are type, device and o");
        require(l, !options || (json_text(options, "type")[0] && json_text(options, "device")[0]), options,
                "driver_opts needs type and device");
        if (model_place(l, json_object_get(options, "device"))->relative)
                loader_warn(l, json_object_get(options, "device"),
                            "this folder is not copied: it must exist at the same path on the service's machine");
}
