/* Translates a service, a network or a volume of the model into its request. support.c has the keys that are left out. */
#include "app/compose/container.h"

#include <assert.h>

#include "app/compose/support.h"
#include "base/json.h"

#define LABEL "com.docker.compose."

typedef enum Conversion {
        AS_IS,
        FROM_BYTES,
        TO_NANOSECONDS,
        TO_SECONDS,
        TO_NANO_CPUS,
} Conversion;

/* Both are paths of keys. Of two rows with the same field, the later one counts. */
typedef struct Translation {
        const char *key, *field;
        Conversion conversion;
} Translation;

static const Translation of_service[] = {
        {"annotations", "HostConfig.Annotations", AS_IS},
        {"blkio_config.weight", "HostConfig.BlkioWeight", AS_IS},
        {"blkio_config.weight_device", "HostConfig.BlkioWeightDevice", AS_IS},
        {"cgroup", "HostConfig.CgroupnsMode", AS_IS},
        {"cgroup_parent", "HostConfig.CgroupParent", AS_IS},
        {"command", "Cmd", AS_IS},
        {"cpu_period", "HostConfig.CpuPeriod", AS_IS},
        {"cpu_quota", "HostConfig.CpuQuota", AS_IS},
        {"cpu_shares", "HostConfig.CpuShares", AS_IS},
        {"cpus", "HostConfig.NanoCpus", TO_NANO_CPUS},
        {"cpuset", "HostConfig.CpusetCpus", AS_IS},
        {"device_cgroup_rules", "HostConfig.DeviceCgroupRules", AS_IS},
        {"dns", "HostConfig.Dns", AS_IS},
        {"dns_opt", "HostConfig.DnsOptions", AS_IS},
        {"dns_search", "HostConfig.DnsSearch", AS_IS},
        {"domainname", "Domainname", AS_IS},
        {"entrypoint", "Entrypoint", AS_IS},
        {"group_add", "HostConfig.GroupAdd", AS_IS},
        {"healthcheck.interval", "Healthcheck.Interval", TO_NANOSECONDS},
        {"healthcheck.retries", "Healthcheck.Retries", AS_IS},
        {"healthcheck.start_interval", "Healthcheck.StartInterval", TO_NANOSECONDS},
        {"healthcheck.start_period", "Healthcheck.StartPeriod", TO_NANOSECONDS},
        {"healthcheck.test", "Healthcheck.Test", AS_IS},
        {"healthcheck.timeout", "Healthcheck.Timeout", TO_NANOSECONDS},
        {"hostname", "Hostname", AS_IS},
        {"image", "Image", AS_IS},
        {"init", "HostConfig.Init", AS_IS},
        {"isolation", "HostConfig.Isolation", AS_IS},
        {"labels", "Labels", AS_IS},
        {"mem_limit", "HostConfig.Memory", FROM_BYTES},
        {"mem_reservation", "HostConfig.MemoryReservation", FROM_BYTES},
        {"mem_swappiness", "HostConfig.MemorySwappiness", FROM_BYTES},
        {"memswap_limit", "HostConfig.MemorySwap", FROM_BYTES},
        {"oom_kill_disable", "HostConfig.OomKillDisable", AS_IS},
        {"oom_score_adj", "HostConfig.OomScoreAdj", AS_IS},
        {"pids_limit", "HostConfig.PidsLimit", AS_IS},
        {"privileged", "HostConfig.Privileged", AS_IS},
        {"read_only", "HostConfig.ReadonlyRootfs", AS_IS},
        {"runtime", "HostConfig.Runtime", AS_IS},
        {"shm_size", "HostConfig.ShmSize", FROM_BYTES},
        {"stdin_open", "OpenStdin", AS_IS},
        {"stop_grace_period", "StopTimeout", TO_SECONDS},
        {"stop_signal", "StopSignal", AS_IS},
        {"sysctls", "HostConfig.Sysctls", AS_IS},
        {"tty", "Tty", AS_IS},
        {"user", "User", AS_IS},
        {"userns_mode", "HostConfig.UsernsMode", AS_IS},
        {"uts", "HostConfig.UTSMode", AS_IS},
        {"working_dir", "WorkingDir", AS_IS},
        {"deploy.resources.limits.cpus", "HostConfig.NanoCpus", TO_NANO_CPUS},
        {"deploy.resources.limits.memory", "HostConfig.Memory", FROM_BYTES},
        {"deploy.resources.limits.pids", "HostConfig.PidsLimit", AS_IS},
        {"deploy.resources.reservations.memory", "HostConfig.MemoryReservation", FROM_BYTES},
        {0},
};

static const Translation of_device[] = {{"source", "PathOnHost", AS_IS},
                                        {"target", "PathInContainer", AS_IS},
                                        {"permissions", "CgroupPermissions", AS_IS},
                                        {0}};
static const Translation of_rate[] = {{"Path", "Path", AS_IS}, {"Rate", "Rate", FROM_BYTES}, {0}};
static const Translation of_mount[] = {{"type", "Type", AS_IS},
                                       {"source", "Source", AS_IS},
                                       {"target", "Target", AS_IS},
                                       {"read_only", "ReadOnly", AS_IS},
                                       {0}};
static const Translation of_bind[] = {{"propagation", "Propagation", AS_IS}, {0}};
static const Translation of_volume_mount[] = {
        {"nocopy", "NoCopy", AS_IS}, {"subpath", "Subpath", AS_IS}, {"labels", "Labels", AS_IS}, {0}};
static const Translation of_tmpfs[] = {{"size", "SizeBytes", FROM_BYTES}, {"mode", "Mode", AS_IS}, {0}};
static const Translation of_endpoint[] = {
        {"driver_opts", "DriverOpts", AS_IS},
        {"ipv4_address", "IPAMConfig.IPv4Address", AS_IS},
        {"ipv6_address", "IPAMConfig.IPv6Address", AS_IS},
        {"link_local_ips", "IPAMConfig.LinkLocalIPs", AS_IS},
        {"mac_address", "MacAddress", AS_IS},
        {0},
};
static const Translation of_network[] = {
        {"attachable", "Attachable", AS_IS},
        {"enable_ipv6", "EnableIPv6", AS_IS},
        {"internal", "Internal", AS_IS},
        {"ipam.driver", "IPAM.Driver", AS_IS},
        {"labels", "Labels", AS_IS},
        {"name", "Name", AS_IS},
        {0},
};
static const Translation of_pool[] = {
        {"aux_addresses", "AuxiliaryAddresses", AS_IS},
        {"gateway", "Gateway", AS_IS},
        {"ip_range", "IPRange", AS_IS},
        {"subnet", "Subnet", AS_IS},
        {0},
};
static const Translation of_volume[] = {{"driver", "Driver", AS_IS},
                                        {"driver_opts", "DriverOpts", AS_IS},
                                        {"labels", "Labels", AS_IS},
                                        {"name", "Name", AS_IS},
                                        {0}};

/* ---- building JSON. These functions take `value`, and return it borrowed, or NULL without memory. ---- */

static json_t *set(Loader *l, json_t *object, const char *key, json_t *value) {
        if (json_object_set_new(object, key, value) >= 0)
                return value;
        loader_check(l, -ENOMEM);
        return NULL;
}

static json_t *member(Loader *l, json_t *object, const char *key, json_t *(*create)(void)) {
        return json_object_get(object, key) ?: set(l, object, key, create());
}

static json_t *add(Loader *l, json_t *object, const char *key, json_t *value) {
        if (json_array_append_new(member(l, object, key, json_array), value) >= 0)
                return value;
        loader_check(l, -ENOMEM);
        return NULL;
}

static json_t *convert(Loader *l, Conversion conversion, const json_t *value) {
        int64_t time = 0;

        switch (conversion) {
        case FROM_BYTES:
                return json_integer(strtoll(json_as_text(value), NULL, 10));
        case TO_NANO_CPUS:
                return json_integer((json_int_t)((float)json_number_value(value) * 1e9F));
        case TO_NANOSECONDS:
        case TO_SECONDS:
                (void)value_parse_duration(json_as_text(value), &time);
                if (time > 0 && time < 1000000)
                        loader_fail(l, value, "this time must be at least 1ms");
                return json_integer(conversion == TO_SECONDS ? time / 1000000000 : time);
        default:
                return json_deep_copy(value);
        }
}

static json_t *translate(Loader *l, const Translation *rows, const json_t *from, json_t *to) {
        for (const Translation *row = rows; row->key; row++) {
                const json_t *value = model_at(from, row->key);
                const char *dot = strchr(row->field, '.');
                char outer[16];

                if (!value || json_is_null(value))
                        continue;
                (void)snprintf(outer, sizeof(outer), "%.*s", (int)strcspn(row->field, "."), row->field);
                set(l, dot ? member(l, to, outer, json_object) : to, dot ? dot + 1 : row->field,
                    convert(l, row->conversion, value));
        }
        return to;
}

static void translate_list(Loader *l, const Translation *rows, const json_t *list, json_t *to, const char *field) {
        const json_t *item;
        size_t i;

        json_array_foreach (list, i, item)
                translate(l, rows, item, add(l, to, field, json_object()));
}

static int compare_keys(const void *a, const void *b) {
        return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* A copy of nested objects with their keys in order. Arrays are shared. */
static json_t *sort_keys(Loader *l, json_t *value) {
        _cleanup_free_ const char **keys = NULL;
        json_t *sorted, *item;
        const char *key;
        size_t n = 0;

        if (!json_is_object(value))
                return json_incref(value);
        keys = calloc(json_object_size(value) + 1, sizeof(*keys));
        if (!keys)
                return NULL;
        json_object_foreach (value, key, item)
                keys[n++] = key;
        qsort(keys, n, sizeof(*keys), compare_keys);
        sorted = json_object();
        for (size_t i = 0; i < n; i++)
                set(l, sorted, keys[i], sort_keys(l, json_object_get(value, keys[i])));
        return sorted;
}

/* Takes `body`, and hands it out with sorted keys, so that the order in the file does not change the request. */
static int finish(Loader *l, json_t *body, json_t **ret_body) {
        json_t *sorted = sort_keys(l, body);

        json_decref(body);
        loader_check(l, sorted ? 0 : -ENOMEM);
        if (l->r < 0)
                json_decref(sorted);
        *ret_body = l->r < 0 ? NULL : sorted;
        return l->r;
}

/* ---- the parts of a container ---- */

static void add_environment(Loader *l, const json_t *service, json_t *body) {
        const char *name;
        json_t *value;

        json_object_foreach (json_object_get(service, "environment"), name, value)
                add(l, body, "Env",
                    json_is_null(value) ? json_string(name) : json_sprintf("%s=%s", name, json_as_text(value)));
        loader_check(l, value_sort(json_object_get(body, "Env")));
}

static void add_ports(Loader *l, const json_t *service, json_t *body, json_t *host) {
        char port[sizeof("65535/sctp")];
        const json_t *item;
        size_t i;

        json_array_foreach (json_object_get(service, "ports"), i, item) {
                (void)snprintf(port, sizeof(port), "%u/%.4s", (uint16_t)json_integer_value(model_at(item, "target")),
                               json_text(item, "protocol"));
                set(l, member(l, body, "ExposedPorts", json_object), port, json_object());
                add(l, member(l, host, "PortBindings", json_object), port,
                    json_pack("{ssss}", "HostIp", json_text(item, "host_ip"), "HostPort",
                              json_text(item, "published")));
        }
        json_array_foreach (json_object_get(service, "expose"), i, item) {
                Slice rest = slice_from(json_as_text(item)), range;
                uint64_t first, last;

                (void)slice_split(&rest, '/', &range);
                if (value_parse_ports(range, &first, &last) < 0 || (rest.data && !is_one_of(rest.data, "tcp udp sctp")))
                        loader_fail(l, item,
                                    "expose takes a port or a range, such as 80 or 7000-7010/udp: to publish a port, "
                                    "use \"ports\"");
                else if ((l->project->places->exposed += last - first) > COMPOSE_VALUES_MAX)
                        loader_fail(l, item, "the project's ranges expose more than %d ports", COMPOSE_VALUES_MAX);
                for (; l->r == 0 && first <= last; first++) {
                        (void)snprintf(port, sizeof(port), "%u/%.4s", (uint16_t)first, rest.data ?: "tcp");
                        set(l, member(l, body, "ExposedPorts", json_object), port, json_object());
                }
        }
}

/* Compose uses the older field Binds wherever that can express the mount. */
static void add_mount(Loader *l, const json_t *mount, json_t *host) {
        const char *type = json_text(mount, "type"), *source = json_text(mount, "source"),
                   *target = json_text(mount, "target");
        const json_t *options = json_object_get(mount, type);
        const char *recursive = json_text(options, "recursive"),
                   *selinux = json_as_text(model_at(mount, "bind.selinux"));
        const bool creates = !json_is_false(json_object_get(options, "create_host_path")),
                   bind = str_equals(type, "bind");
        const bool simple =
                bind ? creates && !recursive[0] && !model_at(options, "propagation")
                     : !model_at(options, "nocopy") && !model_at(options, "subpath") && !model_at(options, "labels");
        json_t *entry;

        if (simple && source[0] && !strchr(source, ':') && !strchr(target, ':')) {
                add(l, host, "Binds",
                    json_sprintf("%s:%s:%s%s%s", source, target,
                                 json_is_true(model_at(mount, "read_only")) ? "ro" : "rw", selinux[0] ? "," : "",
                                 selinux));
                return;
        }
        entry = translate(l, of_mount, mount, add(l, host, "Mounts", json_object()));
        if (bind) {
                entry = translate(l, of_bind, options, set(l, entry, "BindOptions", json_object()));
                if (creates)
                        set(l, entry, "CreateMountpoint", json_true());
                if (recursive[0] && !str_equals(recursive, "enabled"))
                        set(l, entry,
                            recursive[0] == 'd'   ? "NonRecursive"
                            : recursive[0] == 'w' ? "ReadOnlyNonRecursive"
                                                  : "ReadOnlyForceRecursive",
                            json_true());
        } else if (options && str_equals(type, "tmpfs")) {
                translate(l, of_tmpfs, options, set(l, entry, "TmpfsOptions", json_object()));
        } else if (options) {
                translate(l, of_volume_mount, options, set(l, entry, "VolumeOptions", json_object()));
        }
}

/* The container that "service:NAME", "container:NAME" or a service's name means. What follows a colon is kept. */
static const char *container_of_reference(Loader *l, const char *reference) {
        const char *container = text_after(reference, "container:");
        const char *name = container ?: text_after(reference, "service:") ?: reference;
        const size_t length = strcspn(name, ":");
        const char *service = json_string_value(json_object_getn(l->project->container_names, name, length));

        if (container && !service)
                return container;
        return json_as_text(model_printf(l, NULL, "%s.%.*s.1%s", l->project->name,
                                         container ? (int)strlen(service) : (int)length, container ? service : name,
                                         name + length));
}

static void add_sharing(Loader *l, const json_t *service, json_t *host) {
        static const char *const modes[][2] = {{"network_mode", "NetworkMode"}, {"ipc", "IpcMode"}, {"pid", "PidMode"}};
        const json_t *item;
        size_t i;

        for (i = 0; i < ARRAY_SIZE(modes); i++) {
                const char *mode = json_text(service, modes[i][0]);

                if (text_after(mode, "service:") || text_after(mode, "container:"))
                        set(l, host, modes[i][1], json_sprintf("container:%s", container_of_reference(l, mode)));
                else if (mode[0])
                        set(l, host, modes[i][1], json_string(mode));
        }
        json_array_foreach (json_object_get(service, "volumes_from"), i, item)
                add(l, host, "VolumesFrom", json_string(container_of_reference(l, json_as_text(item))));
        json_array_foreach (json_object_get(service, "external_links"), i, item)
                add(l, host, "Links",
                    json_sprintf("%s%s%s", json_as_text(item), strchr(json_as_text(item), ':') ? "" : ":",
                                 strchr(json_as_text(item), ':') ? "" : json_as_text(item)));
}

static json_t *make_endpoint(Loader *l, const char *name, const json_t *service, const json_t *settings,
                             json_t *endpoint) {
        json_t *names = model_new(l, NULL, json_object()), *item;
        const char *alias;
        size_t i;

        set(l, names, name, json_true());
        if (json_object_get(service, "container_name"))
                set(l, names, json_text(service, "container_name"), json_true());
        json_array_foreach (json_object_get(settings, "aliases"), i, item)
                set(l, names, json_as_text(item), json_true());
        json_object_foreach (json_object_get(l->project->link_aliases, name), alias, item)
                set(l, names, alias, json_true());
        json_object_foreach (names, alias, item)
                add(l, endpoint, "Aliases", json_string(alias));
        loader_check(l, value_sort(json_object_get(endpoint, "Aliases")));
        return translate(l, of_endpoint, settings, endpoint);
}

/* The network with the highest priority, or else the first by name, is the container's mode and has its MAC address. */
static void add_networks(Loader *l, const char *name, const json_t *service, json_t *body, json_t *host) {
        json_t *declared = json_object_get(l->project->model, "networks"), *used = json_object_get(service, "networks");
        json_t *endpoints, *settings, *main_endpoint = NULL, *mac = json_object_get(service, "mac_address");
        const char *key, *main_key = NULL;
        json_int_t highest = 0;

        if (json_object_get(service, "network_mode"))
                return;
        /* A network_mode that is empty leaves the service without networks in the model. */
        if (!used && json_object_get(declared, "default"))
                used = model_put(l, model_new(l, NULL, json_object()), "default", json_null());
        set(l, host, "NetworkMode", json_string(declared ? "default" : "none"));
        endpoints = member(l, member(l, body, "NetworkingConfig", json_object), "EndpointsConfig", json_object);
        json_object_foreach (used, key, settings) {
                const char *network = json_text(json_object_get(declared, key), "name");
                const json_int_t priority = json_int(settings, "priority");
                json_t *endpoint =
                        make_endpoint(l, name, service, settings, member(l, endpoints, network, json_object));

                if (json_object_get(host, "Links"))
                        set(l, endpoint, "Links", json_incref(json_object_get(host, "Links")));
                if (main_key && (priority < highest || (priority == highest && strcmp(key, main_key) > 0)))
                        continue;
                main_key = key;
                highest = priority;
                main_endpoint = endpoint;
                set(l, host, "NetworkMode", json_string(network));
        }
        if (mac && model_at(main_endpoint, "MacAddress") && !json_equal(mac, model_at(main_endpoint, "MacAddress")))
                loader_fail(l, mac, "mac_address differs from that in the service's first network");
        if (mac && main_endpoint)
                set(l, main_endpoint, "MacAddress", json_incref(mac));
}

static json_t *read_seccomp(Loader *l, const json_t *option, const char *path) {
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        _cleanup_free_ char *compact = NULL;
        json_error_t why;
        json_t *profile;

        if (!file_load(l, form_path(l, model_text(l, option, slice_from(path))), false, &file))
                return NULL;
        profile = json_loadb(buffer_text(&file).data, buffer_length(&file), 0, &why);
        if (!profile)
                return loader_fail(l, option, "the seccomp profile is not JSON: see its line %d", why.line);
        compact = json_dumps(profile, JSON_COMPACT);
        json_decref(profile);
        return compact ? json_sprintf("seccomp=%s", compact) : NULL;
}

static void add_security(Loader *l, const json_t *service, json_t *host) {
        json_t *option;
        size_t i;

        json_array_foreach (json_object_get(service, "security_opt"), i, option) {
                const char *text = json_as_text(option), *value = text + strcspn(text, "=:");
                const char *kind = json_as_text(model_text(l, option, (Slice){text, (size_t)(value - text)}));

                value += *value != '\0';
                if (str_equals(text, "systempaths=unconfined")) {
                        set(l, host, "MaskedPaths", json_array());
                        set(l, host, "ReadonlyPaths", json_array());
                } else if (str_equals(kind, "seccomp") && value[0] && !is_one_of(value, "unconfined builtin")) {
                        add(l, host, "SecurityOpt", read_seccomp(l, option, value));
                } else if (str_equals(kind, "label") && !str_equals(value, "disable")) {
                        loader_warn(l, option, "this label has no effect: Faering's engine does not use SELinux");
                } else if (str_equals(kind, "no-new-privileges")
                                   ? str_equals(kind, text) || is_one_of(value, "true false")
                                   : is_one_of(kind, "seccomp apparmor label") && value[0]) {
                        add(l, host, "SecurityOpt", json_incref(option));
                } else {
                        loader_fail(l, option,
                                    "this option is not supported: use no-new-privileges, seccomp=PROFILE, "
                                    "apparmor=PROFILE or systempaths=unconfined");
                }
        }
}

static void add_capabilities(Loader *l, const json_t *list, json_t *host, const char *field) {
        json_t *seen = model_new(l, NULL, json_object());
        const json_t *item;
        size_t i;

        json_array_foreach (list, i, item) {
                const char *name = support_name_capability(l, item);

                if (!json_object_get(seen, name))
                        add(l, host, field, json_string(name));
                set(l, seen, name, json_true());
        }
        loader_check(l, value_sort(json_object_get(host, field)));
}

static void add_logging(Loader *l, const json_t *logging, json_t *host) {
        json_t *config, *value;
        const char *key;

        if (!logging || !support_has_log_driver(l, json_object_get(logging, "driver")))
                return;
        config = set(l, host, "LogConfig", json_pack("{ss}", "Type", json_text(logging, "driver")));
        json_object_foreach (json_object_get(logging, "options"), key, value)
                if (support_has_log_option(l, json_text(logging, "driver"), key, value))
                        set(l, member(l, config, "Config", json_object), key, json_incref(value));
}

static void add_lists(Loader *l, const json_t *service, json_t *host) {
        static const char *const rates[][2] = {{"blkio_config.device_read_bps", "BlkioDeviceReadBps"},
                                               {"blkio_config.device_read_iops", "BlkioDeviceReadIOps"},
                                               {"blkio_config.device_write_bps", "BlkioDeviceWriteBps"},
                                               {"blkio_config.device_write_iops", "BlkioDeviceWriteIOps"}};
        json_t *limits = json_object_get(service, "ulimits"), *names = model_new(l, NULL, json_array()), *item;
        const char *key;
        size_t i;

        for (i = 0; i < ARRAY_SIZE(rates); i++)
                translate_list(l, of_rate, model_at(service, rates[i][0]), host, rates[i][1]);
        translate_list(l, of_device, json_object_get(service, "devices"), host, "Devices");
        json_array_foreach (json_object_get(service, "extra_hosts"), i, item) {
                const char *text = json_as_text(item), *equals = strchr(text, '=');

                add(l, host, "ExtraHosts", json_sprintf("%.*s:%s", (int)(equals - text), text, equals + 1));
        }
        json_array_foreach (json_object_get(service, "tmpfs"), i, item) {
                Slice options = slice_from(json_as_text(item)), path;

                (void)slice_split(&options, ':', &path);
                set(l, member(l, host, "Tmpfs", json_object), json_as_text(model_text(l, item, path)),
                    json_string(options.data ?: ""));
        }
        json_object_foreach (limits, key, item)
                model_append(l, names, model_text(l, item, slice_from(key)));
        loader_check(l, value_sort(names));
        json_array_foreach (names, i, item) {
                const json_t *limit = json_object_get(limits, json_as_text(item));

                add(l, host, "Ulimits",
                    json_pack("{sOsIsI}", "Name", item, "Soft", json_integer_value(model_at(limit, "soft") ?: limit),
                              "Hard", json_integer_value(model_at(limit, "hard") ?: limit)));
        }
}

static Loader loader_for(ComposeProject *project, const ComposeDisk *disk, Error *error) {
        return (Loader){.project = project,
                        .disk = disk,
                        .variables = project->variables,
                        .directory = project->directory,
                        .error = error};
}

static void add_labels(Loader *l, json_t *body, const char *label, const char *value) {
        set(l, member(l, body, "Labels", json_object), LABEL "project", json_string(l->project->name));
        set(l, member(l, body, "Labels", json_object), label, json_string(value));
}

int compose_container(ComposeProject *project, const char *name, const json_t *mounts, const ComposeDisk *disk,
                      json_t **ret_body, Error *error) {
        const json_t *service = json_object_get(json_object_get(project->model, "services"), name), *mount;
        Loader loader = loader_for(project, disk, error), *l = &loader;
        json_t *body = json_pack("{sbsbs{sb}}", "AttachStdout", true, "AttachStderr", true, "HostConfig",
                                 "OomKillDisable", false);
        json_t *host = json_object_get(body, "HostConfig");
        size_t i;

        assert(service);
        support_check_service(l, service);
        set(l, body, "Image", json_sprintf("%s-%s", project->name, name));
        translate(l, of_service, service, body);
        support_check_limits(l, service, host);
        if (model_at(service, "healthcheck.disable"))
                set(l, member(l, body, "Healthcheck", json_object), "Test", json_pack("[s]", "NONE"));
        if (str_equals(json_text(service, "network_mode"), "disabled"))
                set(l, body, "NetworkDisabled", json_true());
        add_labels(l, body, LABEL "service", name);
        add_labels(l, body, LABEL "oneoff", "False");
        add_environment(l, service, body);
        add_ports(l, service, body, host);
        json_array_foreach (mounts, i, mount)
                add_mount(l, mount, host);
        loader_check(l, value_sort(json_object_get(host, "Binds")));
        add_sharing(l, service, host);
        add_networks(l, name, service, body, host);
        add_security(l, service, host);
        add_capabilities(l, json_object_get(service, "cap_add"), host, "CapAdd");
        add_capabilities(l, json_object_get(service, "cap_drop"), host, "CapDrop");
        add_logging(l, json_object_get(service, "logging"), host);
        add_lists(l, service, host);
        return finish(l, body, ret_body);
}

int compose_network(ComposeProject *project, const char *key, json_t **ret_body, Error *error) {
        json_t *network = json_object_get(json_object_get(project->model, "networks"), key), *body = json_object(),
               *value;
        Loader loader = loader_for(project, NULL, error), *l = &loader;
        const char *option;

        assert(network);
        if (json_object_get(network, "external")) {
                json_object_foreach (network, option, value)
                        if (!is_one_of(option, "name external") && !text_after(option, "x-") &&
                            !(json_is_object(value) && json_object_size(value) == 0))
                                loader_warn(l, model_of_key(project, network, option),
                                            "%s has no effect on an external network", option);
                set(l, body, "Name", json_string(json_text(network, "name")));
                return finish(l, body, ret_body);
        }
        support_check_network(l, network);
        translate(l, of_network, network, body);
        add_labels(l, body, LABEL "network", key);
        if (json_object_get(network, "driver"))
                set(l, body, "Driver", json_string("bridge"));
        if (model_at(network, "ipam.config"))
                translate_list(l, of_pool, model_at(network, "ipam.config"), member(l, body, "IPAM", json_object),
                               "Config");
        json_object_foreach (json_object_get(network, "driver_opts"), option, value)
                if (support_has_network_option(l, option, value))
                        set(l, member(l, body, "Options", json_object), option, json_incref(value));
        return finish(l, body, ret_body);
}

int compose_volume(ComposeProject *project, const char *key, json_t **ret_body, Error *error) {
        json_t *volume = json_object_get(json_object_get(project->model, "volumes"), key), *body = json_object();
        Loader loader = loader_for(project, NULL, error), *l = &loader;

        assert(volume);
        support_check_volume(l, volume);
        translate(l, of_volume, volume, body);
        if (!json_object_get(volume, "external"))
                add_labels(l, body, LABEL "volume", key);
        return finish(l, body, ret_body);
}
