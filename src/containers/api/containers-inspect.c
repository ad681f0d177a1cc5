/* A container as inspect shows it, and the parts of that which the list has too. */
#include <stdio.h>

#include "base/json.h"
#include "base/unit-clients.h"
#include "containers/api/handlers.h"
#include "containers/api/ports.h"
#include "containers/api/sizes.h"
#include "containers/engine/endpoints.h"
#include "containers/engine/health.h"
#include "containers/engine/networks.h"
#include "containers/network/network.h"

static void write_time(JsonWriter *json, const char *key, WallUsec at) {
        char text[40];

        api_format_time(at, text);
        json_field_string(json, key, text);
}

static void write_health(JsonWriter *json, const Health *health) {
        if (!health)
                return;
        json_field_object(json, "Health");
        json_field_string(json, "Status", health_status_name(health->status));
        json_field_u64(json, "FailingStreak", health->failures);
        json_field_array(json, "Log");
        for (size_t i = 0; i < health->n_results; i++) {
                const HealthResult *result = &health->results[i];

                json_begin_object(json);
                write_time(json, "Start", result->begin);
                write_time(json, "End", result->end);
                json_field_i64(json, "ExitCode", result->exit_code);
                json_field_string(json, "Output", result->output ?: "");
                json_end_object(json);
        }
        json_end_array(json);
        json_end_object(json);
}

static void write_state(JsonWriter *json, const Container *container) {
        bool running = container_is_running(container);

        json_field_object(json, "State");
        json_field_string(json, "Status", container_status(container));
        json_field_bool(json, "Running", running || container->state == CONTAINER_RESTARTING);
        json_field_bool(json, "Paused", running && container->paused);
        json_field_bool(json, "Restarting", container->state == CONTAINER_RESTARTING);
        json_field_bool(json, "OOMKilled", container->oom_killed);
        json_field_bool(json, "Dead", false);
        json_field_i64(json, "Pid", container->pid);
        json_field_i64(json, "ExitCode", container->exit_code);
        json_field_string(json, "Error", container->error ?: "");
        write_time(json, "StartedAt", container->started);
        write_time(json, "FinishedAt", running ? 0 : container->finished);
        write_health(json, container_health(container));
        if (container_is_of_application(container)) /* a start that is under way is somebody's, too */
                json_field_bool(json, UNIT_CLIENT_STOP_MEMBER,
                                container->stopped_by_hand || container->removing || container->state == CONTAINER_STARTING);
        json_end_object(json);
}

/* ---- network ---- */

const char *api_network_name(const Container *container, const char *id) {
        Network *network;

        if (str_equals(id, NETWORK_BRIDGE_ID))
                return id;
        return network_find(container->engine, id, &network, NULL) >= 0 ? network->name : id;
}

void api_write_mac(JsonWriter *json, const Endpoint *endpoint) {
        char text[20] = "";
        uint8_t mac[6];

        if (endpoint->mac[0])
                (void)snprintf(text, sizeof(text), "%s", endpoint->mac);
        else if (endpoint->up && address_to_mac(endpoint->address, mac) >= 0)
                (void)snprintf(text, sizeof(text), "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3], mac[4],
                               mac[5]);
        json_field_string(json, "MacAddress", text);
}

/* `endpoint` NULL: the container has none there. */
static void write_addresses(JsonWriter *json, const Container *container, const Endpoint *endpoint) {
        static const Endpoint none = {0};
        const ContainerNetwork *network = endpoint ? endpoint_network(container, endpoint) : NULL;
        bool up = endpoint && endpoint->up && network;
        const Subnet6 *ipv6 = up ? container_network_ipv6(network) : NULL;

        json_field_string(json, "Gateway",
                          up && !container_network_is_internal(network) && !endpoint->internal ? container_network_gateway(network) : "");
        json_field_string(json, "IPAddress", up ? endpoint->address : "");
        json_field_u64(json, "IPPrefixLen", up ? container_network_prefix(network) : 0);
        json_field_string(json, "IPv6Gateway", ipv6 ? ipv6->gateway : "");
        json_field_string(json, "GlobalIPv6Address", ipv6 ? endpoint->address6 : "");
        json_field_u64(json, "GlobalIPv6PrefixLen", ipv6 ? ipv6->prefix : 0);
        api_write_mac(json, endpoint ?: &none);
}

/* What was asked for, and with `all` also what it is called anyway. */
static void write_aliases(JsonWriter *json, const char *key, const Container *container, const Endpoint *endpoint,
                          bool all) {
        json_key(json, key);
        if (!endpoint || (!all && endpoint->aliases.length == 0) || str_equals(endpoint->network, NETWORK_BRIDGE_ID)) {
                json_write_null(json);
                return;
        }
        json_begin_array(json);
        if (all)
                json_write_string(json, slice_from(container->name));
        for (size_t i = 0; i < endpoint->aliases.length; i++)
                json_write_string(json, slice_from(endpoint->aliases.items[i]));
        if (all)
                json_write_string(json, (Slice){container->id, 12});
        json_end_array(json);
}

static void write_network(JsonWriter *json, const Container *container, const char *name, const char *id,
                          const Endpoint *endpoint) {
        json_field_object(json, name);
        api_write_json(json, "IPAMConfig", endpoint ? endpoint->ipam : NULL);
        if (endpoint && endpoint->links.length > 0) {
                json_field_strings(json, "Links", &endpoint->links);
        } else {
                json_key(json, "Links");
                json_write_null(json);
        }
        write_aliases(json, "Aliases", container, endpoint, false);
        write_aliases(json, "DNSNames", container, endpoint, true);
        json_field_string(json, "NetworkID", container->started ? network_public_id(id) : "");
        json_field_string(json, "EndpointID", container_is_running(container) ? container->id : "");
        write_addresses(json, container, endpoint);
        api_write_json(json, "DriverOpts", endpoint ? endpoint->options : NULL);
        json_end_object(json);
}

static void write_networks(JsonWriter *json, const Container *container) {
        static const char *const others[] = {[NETWORK_HOST] = "host", [NETWORK_NONE] = "none"};
        const NetworkMode mode = container->spec.network;

        json_field_object(json, "Networks");
        for (size_t i = 0; i < container->n_endpoints; i++)
                write_network(json, container, api_network_name(container, container->endpoints[i].network),
                              container->endpoints[i].network, &container->endpoints[i]);
        if (mode == NETWORK_HOST || mode == NETWORK_NONE)
                write_network(json, container, others[mode], others[mode], NULL);
        json_end_object(json);
}

static void write_ports(JsonWriter *json, const Container *container) {
        json_auto_t *ports = container_is_running(container)
                                               ? api_ports_describe(container->ports, container->n_ports, &container->spec.exposed)
                                               : json_object();

        api_write_json(json, "Ports", ports);
}

void api_write_network_settings(JsonWriter *json, const Container *container, bool brief) {
        _cleanup_free_ char *path = NULL;

        json_begin_object(json);
        if (!brief) {
                path = container->has_network && container->engine->network
                               ? container_network_namespace(container->engine->network, container->id)
                               : NULL;
                json_field_string(json, "Bridge", "");
                json_field_string(json, "SandboxID", container->has_network ? container->id : "");
                json_field_string(json, "EndpointID",
                                  container->has_network && endpoint_find(container, NETWORK_BRIDGE_ID) ? container->id
                                                                                                        : "");
                json_field_bool(json, "HairpinMode", false);
                json_field_string(json, "LinkLocalIPv6Address", "");
                json_field_u64(json, "LinkLocalIPv6PrefixLen", 0);
                api_write_json(json, "SecondaryIPAddresses", NULL);
                api_write_json(json, "SecondaryIPv6Addresses", NULL);
                write_ports(json, container);
                json_field_string(json, "SandboxKey", path ?: "");
                write_addresses(json, container, endpoint_find(container, NETWORK_BRIDGE_ID));
        }
        write_networks(json, container);
        json_end_object(json);
}

/* Docker shows "z" for a named volume that was given no mode. */
static const char *find_mode(const ContainerSpec *spec, const ContainerVolume *volume) {
        for (size_t i = 0; i < spec->n_mounts; i++)
                if (spec->mounts[i].mode && str_equals(spec->mounts[i].target, volume->target))
                        return spec->mounts[i].mode;
        return volume->name && !volume->anonymous ? "z" : "";
}

/* Docker lists those of --mount, and not those of --tmpfs. */
static void write_tmpfs_mounts(JsonWriter *json, const Container *container) {
        json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(container->host_config, "Mounts"), i, mount) {
                if (!str_equals(json_text(mount, "Type"), "tmpfs"))
                        continue;
                json_begin_object(json);
                json_field_string(json, "Type", "tmpfs");
                json_field_string(json, "Source", "");
                json_field_string(json, "Destination", json_text(mount, "Target"));
                json_field_string(json, "Mode", "");
                json_field_bool(json, "RW", !json_is_true(json_object_get(mount, "ReadOnly")));
                json_field_string(json, "Propagation", "");
                json_end_object(json);
        }
}

void api_write_mounts(JsonWriter *json, const Container *container, bool brief) {
        json_begin_array(json);
        for (size_t i = 0; i < container->n_volumes; i++) {
                const ContainerVolume *volume = &container->volumes[i];

                json_begin_object(json);
                json_field_string(json, "Type", volume->name ? "volume" : "bind");
                if (volume->name)
                        json_field_string(json, "Name", volume->name);
                json_field_string(json, "Source",
                                  brief && volume->anonymous && !container->started ? "" : volume->source);
                json_field_string(json, "Destination", volume->target);
                if (volume->name)
                        json_field_string(json, "Driver", "local");
                json_field_string(json, "Mode", find_mode(&container->spec, volume));
                json_field_bool(json, "RW", !volume->read_only);
                json_field_string(json, "Propagation", volume->name ? "" : volume->propagation ?: "rprivate");
                json_end_object(json);
        }
        write_tmpfs_mounts(json, container);
        json_end_array(json);
}

static bool is_open_exec(const Exec *exec, const Container *container) {
        return exec->container == container && !exec->over;
}

static bool has_open_execs(const Container *container) {
        if (container->n_execs == 0)
                return false;
        map_foreach (&container->engine->execs, entry)
                if (is_open_exec(entry->value, container))
                        return true;
        return false;
}

void api_write_exec_ids(JsonWriter *json, const Container *container) {
        json_key(json, "ExecIDs");
        if (!has_open_execs(container)) {
                json_write_null(json);
                return;
        }
        json_begin_array(json);
        map_foreach (&container->engine->execs, entry) {
                const Exec *exec = entry->value;

                if (is_open_exec(exec, container))
                        json_write_string(json, slice_from(exec->id));
        }
        json_end_array(json);
}

static void write_path(JsonWriter *json, const char *key, const Container *container, const char *name) {
        _cleanup_free_ char *path = str_printf("%s/%s", container->directory, name);

        json_field_string(json, key, path ?: "");
}

static void write_graph_driver(JsonWriter *json, const Container *container) {
        _cleanup_free_ char *lower = NULL;

        (void)container_find_layers(container, &lower, NULL);
        json_field_object(json, "GraphDriver");
        json_field_string(json, "Name", "overlay2");
        json_field_object(json, "Data");
        json_field_string(json, "LowerDir", lower ?: "");
        write_path(json, "MergedDir", container, "merged");
        write_path(json, "UpperDir", container, "upper");
        write_path(json, "WorkDir", container, "work");
        json_end_object(json);
        json_end_object(json);
}

static void write_head(JsonWriter *json, const Container *container) {
        static const char *const files[][2] = {{"ResolvConfPath", "resolv.conf"},
                                               {"HostnamePath", "hostname"},
                                               {"HostsPath", "hosts"},
                                               {"LogPath", SHIM_LOG}};
        _cleanup_free_ char *name = str_printf("/%s", container->name);

        json_field_string(json, "Id", container->id);
        write_time(json, "Created", container->created);
        json_field_string(json, "Path", container->spec.command.items[0]);
        json_field_array(json, "Args");
        for (size_t i = 1; i < container->spec.command.length; i++)
                json_write_string(json, slice_from(container->spec.command.items[i]));
        json_end_array(json);
        write_state(json, container);
        json_field_string(json, "Image", container->image_id);
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (container->started)
                        write_path(json, files[i][0], container, files[i][1]);
                else
                        json_field_string(json, files[i][0], "");
        json_field_string(json, "Name", name ?: "");
        json_field_u64(json, "RestartCount", container->restarts);
        json_field_string(json, "Driver", "overlay2");
        json_field_string(json, "Platform", "linux");
        json_field_string(json, "MountLabel", "");
        json_field_string(json, "ProcessLabel", "");
        json_field_string(json, "AppArmorProfile",
                          !container->engine->host.apparmor
                                  ? ""
                                  : container->spec.apparmor ?: container->spec.privileged ? "unconfined" : container->engine->host.apparmor);
        api_write_exec_ids(json, container);
}

/* With the defaults that are in force. Clients and templates count on the members that Docker always has. */
static void write_host_config(JsonWriter *json, const Container *container) {
        json_auto_t *host = json_copy(container->host_config);
        const ContainerSpec *spec = &container->spec;

        spec_defaults_add_host(host);
        if (!json_text(host, "IpcMode")[0])
                (void)json_object_set_new(host, "IpcMode", json_string("private"));
        if (spec->memory_swap == 0 && spec->memory <= INT64_MAX / 2)
                (void)json_object_set_new(host, "MemorySwap", json_integer(2 * spec->memory));
        if (spec->pids <= 0)
                (void)json_object_set_new(host, "PidsLimit", json_null());
        if (spec->swappiness < 0)
                (void)json_object_set_new(host, "MemorySwappiness", json_null());
        if (!spec->privileged && !spec->has_masked)
                (void)json_object_set_new(host, "MaskedPaths", bundle_masked_paths());
        if (!spec->privileged && !spec->has_read_only_paths)
                (void)json_object_set_new(host, "ReadonlyPaths", bundle_read_only_paths());
        api_write_json(json, "HostConfig", host);
}

void api_write_sizes(JsonWriter *json, const Container *container, const Sizes *sizes) {
        _cleanup_free_ char *written = str_printf("%s/upper", container->directory);
        uint64_t size = written ? sizes_get(sizes, written) : 0;
        Image *image;

        json_field_u64(json, "SizeRw", size);
        if (image_store_find(container->engine->images, container->image_id, &image, NULL) >= 0)
                size += image->size;
        json_field_u64(json, "SizeRootFs", size);
}

void api_write_container(JsonWriter *json, const Container *container, const Sizes *sizes) {
        json_auto_t *config = json_copy(container->config);

        spec_defaults_add_config(config);
        json_begin_object(json);
        write_head(json, container);
        write_host_config(json, container);
        write_graph_driver(json, container);
        if (sizes)
                api_write_sizes(json, container, sizes);
        json_key(json, "Mounts");
        api_write_mounts(json, container, false);
        api_write_json(json, "Config", config);
        json_key(json, "NetworkSettings");
        api_write_network_settings(json, container, false);
        json_end_object(json);
}
