#include "containers/engine/endpoints.h"

#include <errno.h>
#include <stdio.h>

#include "base/app-keys.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "containers/engine/cluster-place.h"
#include "containers/engine/endpoint-names.h"
#include "containers/engine/engine.h"
#include "containers/engine/networks.h"
#include "containers/network/resolver.h"
#include "containers/network/store-port.h"
#include "os/file.h"

enum { RESOLV_MAX = 65536 };

Endpoint *endpoints_find_lead(Container *container) {
        for (size_t i = 0; i < container->n_endpoints; i++) {
                const ContainerNetwork *network = endpoint_network(container, &container->endpoints[i]);

                if (network && !container_network_is_internal(network) && !container->endpoints[i].internal)
                        return &container->endpoints[i];
        }
        return NULL;
}

/* ---- names ---- */

static bool find_name(void *owner, const char *name, StringList *addresses) {
        const ClusterAnswer answer = cluster_place_resolve(owner, name, addresses);

        if (((Container *)owner)->store_port && strcasecmp(name, APP_KEYS_HOST) == 0) { /* nginx ignores /etc/hosts */
                string_list_deinit(addresses);
                return string_list_add(addresses, APP_KEYS_ADDRESS) >= 0;
        }
        if (answer == CLUSTER_OWN || (answer == CLUSTER_FOREIGN && !endpoint_names_is_own(owner, name)))
                return true;
        string_list_deinit(addresses);
        return endpoint_names_find(owner, name, addresses);
}

static char *find_by_address(void *owner, const char *address) {
        return cluster_place_find_name(owner, address) ?: endpoint_names_find_by_address(owner, address);
}

/* Starts its name server if it needs one, and gives that the servers that go with its networks as they are now. */
static int update_resolver(Container *container, Error *error) {
        static const ResolverNames names = {.find = find_name, .find_name = find_by_address};
        _cleanup_free_ char *namespace = container_network_namespace(container->engine->network, container->id);
        _cleanup_buffer_ Buffer resolv = BUFFER_INIT;
        DnsWishes wishes = {.servers = &container->spec.dns,
                            .options = &container->spec.dns_options,
                            .has_way_out = endpoints_find_lead(container) != NULL};
        DnsServers servers;
        int r;

        if (!container->resolver && !endpoints_have_names(container))
                return 0;
        (void)file_read("/etc/resolv.conf", RESOLV_MAX, &resolv, NULL); /* without one, nothing is forwarded */
        wishes.host_resolv = buffer_slice(&resolv);
        if (!namespace || dns_servers_choose(&wishes, &servers) < 0)
                return -ENOMEM;
        r = container->resolver
                    ? 0
                    : resolver_new(container->engine->loop, namespace, &names, container, &container->resolver, error);
        if (r < 0)
                return r;
        resolver_set_servers(container->resolver, &servers);
        return 0;
}

static int open_store_port(Container *container, Error *error) {
        const json_t *labels = json_object_get(container->config, "Labels");
        _cleanup_free_ char *namespace = container_network_namespace(container->engine->network, container->id);

        if (container->store_port || !json_object_get(labels, APP_KEYS_LABEL))
                return 0;
        if (!namespace)
                return -ENOMEM;
        return store_port_new(container->engine->loop, namespace, json_text(labels, APPLICATION_LABEL),
                              &container->store_port, error);
}

/* ---- joining ---- */

/* Ports that name no address of the machine get that of the network which they go by. */
static void bind_ports(Container *container, const ContainerNetwork *network) {
        const char *binding = container_network_options(network)->binding;

        for (size_t i = 0; i < container->n_ports; i++) {
                NetworkPort *port = &container->ports[i];

                if (i < container->spec.n_ports && !container->spec.ports[i].both) /* those of -P come behind */
                        continue;
                port->both = !binding[0];
                (void)snprintf(port->address, sizeof(port->address), "%s", port->both ? "0.0.0.0" : binding);
        }
}

/* An instance of an application keeps its address, because programs such as nginx resolve a name only once. */
static const char *address_owner(const Container *container, const Endpoint *endpoint) {
        return json_object_get(json_object_get(container->config, "Labels"), APPLICATION_LABEL) &&
                               !str_equals(endpoint->network, NETWORK_BRIDGE_ID) && !endpoint_unit(endpoint)
                       ? container->name
                       : NULL;
}

static int join_one(Container *container, Endpoint *endpoint, bool leads, Error *error) {
        ContainerNetwork *network = endpoint_network(container, endpoint);
        NetworkPlace place = {.ports = leads ? container->ports : NULL,
                              .n_ports = leads ? container->n_ports : 0,
                              .index = endpoint->index,
                              .no_route = !leads,
                              .owner = address_owner(container, endpoint),
                              .exact = endpoint->fixed || endpoint_unit(endpoint),
                              .is_guarded = endpoint->is_guarded,
                              .more = &endpoint->more};
        int r;

        if (!network)
                return error_set(error, -ENODEV, "network %.128s not found", endpoint->network);
        if (leads)
                bind_ports(container, network);
        (void)snprintf(place.address, sizeof(place.address), "%s", endpoint->address);
        (void)snprintf(place.address6, sizeof(place.address6), "%s", json_text(endpoint->ipam, "IPv6Address"));
        (void)snprintf(place.mac, sizeof(place.mac), "%s", endpoint->mac);
        r = container_network_join(network, container->id, &place, error);
        if (r == -EADDRINUSE && !endpoint->fixed)
                return error_prefix(error, r, "driver failed programming external connectivity on endpoint %s (%s)",
                                    container->name, container->id);
        if (r < 0)
                return r;
        (void)snprintf(endpoint->address, sizeof(endpoint->address), "%s", place.address);
        (void)snprintf(endpoint->address6, sizeof(endpoint->address6), "%s", place.address6);
        endpoint->up = true;
        network_emit(container->engine, endpoint->network, "connect", container);
        return 0;
}

int endpoints_join(Container *container, Error *error) {
        ContainerNetwork *first = container->engine->network;
        const Endpoint *lead;
        int r;

        if (container->spec.network == NETWORK_HOST || container->spec.network == NETWORK_CONTAINER || !first)
                return 0;
        for (size_t i = 0; i < container->n_endpoints; i++) {
                r = cluster_place_take(container, &container->endpoints[i], error);
                if (r < 0)
                        return r;
        }
        lead = endpoints_find_lead(container);
        r = container_network_make(first, container->id, error);
        if (r < 0)
                return r;
        container->has_network = true;
        r = open_store_port(container, error);
        for (size_t i = 0; r >= 0 && i < container->n_endpoints; i++) {
                container->endpoints[i].index = (unsigned)i;
                r = join_one(container, &container->endpoints[i], &container->endpoints[i] == lead, error);
        }
        return r < 0 ? r : update_resolver(container, error);
}

int endpoints_claim(Container *container, Error *error) {
        const Endpoint *lead = endpoints_find_lead(container);
        int r;

        if (!container->engine->network || !container->has_network)
                return 0;
        container_network_keep_namespace(container->engine->network, container->id, container->pid);
        r = open_store_port(container, error);
        for (size_t i = 0; r >= 0 && i < container->n_endpoints; i++) {
                Endpoint *endpoint = &container->endpoints[i];
                ContainerNetwork *network = endpoint_network(container, endpoint);
                NetworkPlace place = {.ports = endpoint == lead ? container->ports : NULL,
                                      .n_ports = endpoint == lead ? container->n_ports : 0,
                                      .owner = address_owner(container, endpoint),
                                      .index = endpoint->index};

                (void)snprintf(place.address, sizeof(place.address), "%s", endpoint->address);
                (void)snprintf(place.address6, sizeof(place.address6), "%s", endpoint->address6);
                if (network && endpoint->up)
                        r = container_network_claim(network, container->id, &place, error);
        }
        if (r < 0)
                return r;
        r = update_resolver(container, error);
        if (container->resolver)
                resolver_take_over(container->resolver);
        return r;
}

void endpoints_leave(Container *container) {
        container->store_port = store_port_free(container->store_port);
        container->resolver = resolver_free(container->resolver);
        if (container->has_network && container->engine->network)
                container_network_leave(container->engine->network, container->id);
        container->has_network = false;
        for (size_t i = 0; i < container->n_endpoints; i++) {
                if (container->endpoints[i].up)
                        network_emit(container->engine, container->endpoints[i].network, "disconnect", container);
                container->endpoints[i].up = false;
        }
}

/* ---- changes of what runs ---- */

static unsigned free_index(const Container *container) {
        unsigned index = 0;

        for (size_t i = 0; i < container->n_endpoints; i++)
                if (container->endpoints[i].up && container->endpoints[i].index == index) {
                        index++;
                        i = SIZE_MAX; /* from the start */
                }
        return index;
}

/* Its resolv.conf is mounted: it is written in place. */
static int update_resolv(const Container *container, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/resolv.conf", container->directory);
        _cleanup_buffer_ Buffer old = BUFFER_INIT, text = BUFFER_INIT;
        Slice rest, line;

        if (!path || file_read(path, RESOLV_MAX, &old, error) < 0)
                return -ENOMEM;
        (void)buffer_append_string(&text, "nameserver " RESOLVER_ADDRESS "\n");
        rest = buffer_slice(&old);
        while (rest.length > 0 && slice_split(&rest, '\n', &line))
                if (line.length > 0 && strncmp(line.data, "nameserver", min_of(line.length, (size_t)10)) != 0)
                        (void)buffer_printf(&text, "%.*s\n", (int)line.length, line.data);
        return buffer_failed(&text) ? -ENOMEM : file_overwrite(path, 0644, buffer_slice(&text), error);
}

static int join_running(Container *container, Endpoint *endpoint, Error *error) {
        const bool had_resolver = container->resolver != NULL;
        int r;

        endpoint->index = free_index(container);
        r = cluster_place_take(container, endpoint, error)
                    ?: join_one(container, endpoint, endpoints_find_lead(container) == endpoint, error);
        if (r < 0)
                return r;
        r = update_resolver(container, error);
        return r < 0 || had_resolver || !container->resolver ? r : update_resolv(container, error);
}

int endpoint_connect(Container *container, const char *name, const json_t *config, Error *error) {
        char *key;
        int r;

        if (container->spec.network == NETWORK_HOST)
                return error_set(error, -EPERM,
                                 "container cannot be connected to network endpoints: it has the host's network");
        if (container->spec.network == NETWORK_CONTAINER)
                return error_set(error, -EPERM,
                                 "container sharing network namespace with another container or host "
                                 "cannot be connected to any other network");
        if (container->spec.network == NETWORK_NONE)
                return error_set(error, -EPERM,
                                 "container cannot be connected to multiple networks with one of the "
                                 "networks in private (none) mode");
        if (endpoint_find_place(container) && endpoint_find_place(container)->is_guarded)
                return error_set(error, -EPERM,
                                 "the container %s cannot join another network, because its unit has "
                                 "RecoverAfter= and only the cluster network is fenced",
                                 container->name);
        key = endpoint_network_key(container->engine, name);
        if (key && endpoint_find(container, key)) {
                free(key);
                return error_set(error, -EPERM, "endpoint with name %s already exists in network %s", container->name,
                                 name);
        }
        r = endpoint_add(container, key, config, error);
        if (r >= 0 && container_is_running(container))
                r = join_running(container, &container->endpoints[container->n_endpoints - 1], error);
        if (r >= 0)
                r = container_save(container, error);
        if (r < 0 && container->n_endpoints > 0) {
                ContainerNetwork *network =
                        endpoint_network(container, &container->endpoints[container->n_endpoints - 1]);

                if (network)
                        container_network_part(network, container->id);
                endpoint_drop(container, container->n_endpoints - 1);
        }
        return r;
}

int endpoint_disconnect(Container *container, const char *name, Error *error) {
        _cleanup_free_ char *key = endpoint_network_key(container->engine, name);
        const Endpoint *endpoint = key ? endpoint_find(container, key) : NULL;
        bool led = endpoint && endpoints_find_lead(container) == endpoint;
        ContainerNetwork *network;
        Endpoint *lead;
        int r = 0;

        if (!endpoint)
                return error_set(error, -EPERM, "container %s is not connected to network %s", container->id, name);
        network = endpoint_network(container, endpoint);
        if (network && endpoint->up)
                container_network_part(network, container->id);
        network_emit(container->engine, key, "disconnect", container);
        endpoint_drop(container, (size_t)(endpoint - container->endpoints));
        lead = endpoints_find_lead(container);
        if (led && lead && lead->up) {
                const NetworkPlace place = {.ports = container->ports, .n_ports = container->n_ports};

                bind_ports(container, endpoint_network(container, lead));
                r = container_network_lead(endpoint_network(container, lead), container->id, &place, error);
        }
        if (r >= 0 && container->resolver)
                r = update_resolver(container, error);
        return r < 0 ? r : container_save(container, error);
}
