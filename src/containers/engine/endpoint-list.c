/* Reads a container's endpoints from requests and from its record, writes them back, and finds them. */
#include "containers/engine/endpoint-list.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "containers/engine/engine.h"
#include "containers/engine/networks.h"
#include "containers/runtime/json-fields.h"

enum { ADDRESSES_MAX = 4096, LINK_LOCAL = 0xa9fe /* 169.254 */ };

/* ---- what is asked for ---- */

static void endpoint_deinit(Endpoint *endpoint) {
        free(endpoint->network);
        string_list_deinit(&endpoint->aliases);
        string_list_deinit(&endpoint->links);
        string_list_deinit(&endpoint->more);
        json_decref(endpoint->ipam);
        json_decref(endpoint->options);
}

void endpoint_drop(Container *container, size_t at) {
        endpoint_deinit(&container->endpoints[at]);
        memmove(&container->endpoints[at], &container->endpoints[at + 1],
                (container->n_endpoints - at - 1) * sizeof(*container->endpoints));
        container->n_endpoints--;
}

void endpoints_free(Container *container) {
        for (size_t i = 0; i < container->n_endpoints; i++)
                endpoint_deinit(&container->endpoints[i]);
        free(container->endpoints);
        container->endpoints = NULL;
        container->n_endpoints = 0;
}

static bool is_first_network(const char *name) {
        return !name[0] || str_equals(name, "default") || str_equals(network_internal_id(name), NETWORK_BRIDGE_ID);
}

char *endpoint_network_key(const Engine *engine, const char *name) {
        Network *network;

        if (is_first_network(name))
                return strdup(NETWORK_BRIDGE_ID);
        return strdup(network_find(engine, name, &network, NULL) >= 0 ? network->id : name);
}

/* "169.254.8.8" */
static int read_link_local(const json_t *ipam, Endpoint *endpoint, Error *error) {
        json_t *list = json_object_get(ipam, "LinkLocalIPs"), *item;
        size_t i;
        int r = 0;

        json_array_foreach (list, i, item) {
                const char *text = json_as_text(item);
                struct in_addr address;

                if (inet_pton(AF_INET, text, &address) != 1 || ntohl(address.s_addr) >> 16 != LINK_LOCAL)
                        return error_set(error, -EINVAL,
                                         "invalid link-local IP address: %.64s (they begin with 169.254.)", text);
                r = string_list_take(&endpoint->more, str_printf("%s/16", text));
                if (r < 0)
                        return r;
        }
        return endpoint->more.length <= ADDRESSES_MAX
                       ? 0
                       : error_set(error, -EINVAL, "a container has %d link-local addresses at most", ADDRESSES_MAX);
}

static int read_address(const json_t *config, Endpoint *endpoint, Error *error) {
        const json_t *ipam = json_object_get(config, "IPAMConfig");
        const char *address = json_text(ipam, "IPv4Address"), *address6 = json_text(ipam, "IPv6Address");

        if ((address[0] || address6[0]) && str_equals(endpoint->network, NETWORK_BRIDGE_ID))
                return error_set(error, -EINVAL,
                                 "user specified IP address is supported on user defined networks only");
        if (strlen(address) >= sizeof(endpoint->address))
                return error_set(error, -EINVAL, "invalid IPv4 address: %.64s", address);
        if (strlen(address6) >= sizeof(endpoint->address6))
                return error_set(error, -EINVAL, "invalid IPv6 address: %.64s", address6);
        (void)snprintf(endpoint->address, sizeof(endpoint->address), "%s", address);
        (void)snprintf(endpoint->address6, sizeof(endpoint->address6), "%s", address6);
        endpoint->fixed = address[0] != '\0';
        return read_link_local(ipam, endpoint, error);
}

/* Those of the bridge driver would do something; others are for drivers that are not here, and change nothing in Docker, too. */
static int check_options(const json_t *options, Error *error) {
        const char *key;
        json_t *value;

        json_object_foreach ((json_t *)(uintptr_t)options, key, value)
                if (str_starts_with(key, "com.docker.network."))
                        return error_set(error, -EOPNOTSUPP,
                                         "the network option %.128s is not supported by this engine", key);
        return 0;
}

const char *endpoint_unit(const Endpoint *endpoint) {
        return str_starts_with(endpoint->network, CLUSTER_PLACE_PREFIX)
                       ? endpoint->network + strlen(CLUSTER_PLACE_PREFIX)
                       : NULL;
}

Endpoint *endpoint_find_place(const Container *container) {
        for (size_t i = 0; i < container->n_endpoints; i++)
                if (endpoint_unit(&container->endpoints[i]))
                        return &container->endpoints[i];
        return NULL;
}

static int check_place(const Container *container, const Endpoint *endpoint, Error *error) {
        const char *unit = endpoint_unit(endpoint);

        if (!unit)
                return 0;
        if (!unit[0])
                return error_set(error, -EINVAL,
                                 "the network " CLUSTER_PLACE_PREFIX
                                 " needs the name of a unit, as in --network cluster:%%n");
        if (endpoint_find_place(container) != endpoint)
                return error_set(error, -EINVAL,
                                 "a container can take the place of only one unit in the cluster network");
        if (endpoint->fixed || endpoint->address6[0] || endpoint->more.length > 0)
                return error_set(error, -EINVAL,
                                 "addresses in the cluster network cannot be chosen: fleet gives each unit its own");
        if (endpoint->aliases.length > 0 || endpoint->links.length > 0)
                return error_set(error, -EINVAL,
                                 "the cluster network has no aliases or links: give names with Network= in the unit's "
                                 "section [X-Fleet]");
        return 0;
}

static json_t *object_of(const json_t *config, const char *key) {
        json_t *value = json_object_get(config, key);

        return json_object_size(value) > 0 ? json_deep_copy(value) : NULL;
}

int endpoint_add(Container *container, char *network, const json_t *config, Error *error) {
        Endpoint *more, *endpoint;
        int r;

        if (!network)
                return -ENOMEM;
        more = reallocarray(container->endpoints, container->n_endpoints + 1, sizeof(*more));
        if (!more) {
                free(network);
                return -ENOMEM;
        }
        container->endpoints = more;
        endpoint = &more[container->n_endpoints++];
        *endpoint = (Endpoint){.network = network};
        if (container->n_endpoints > NETWORK_INDEX_MAX + 1)
                return error_set(error, -EINVAL, "a container is in %d networks at most", NETWORK_INDEX_MAX + 1);
        endpoint->ipam = object_of(config, "IPAMConfig");
        endpoint->options = object_of(config, "DriverOpts");
        r = check_options(endpoint->options, error);
        if (r >= 0)
                r = json_field_get_list(config, "Aliases", &endpoint->aliases, NULL, error);
        if (r >= 0)
                r = json_field_get_list(config, "Links", &endpoint->links, NULL, error);
        if (r >= 0 && endpoint->aliases.length > 0 && str_equals(network, NETWORK_BRIDGE_ID))
                r = error_set(error, -EINVAL,
                              "network-scoped alias is supported only for containers in user defined networks");
        (void)snprintf(endpoint->mac, sizeof(endpoint->mac), "%s", json_text(config, "MacAddress"));
        return r < 0 ? r : read_address(config, endpoint, error) ?: check_place(container, endpoint, error);
}

/* The settings of the network that the container is in first may stand under its name, its id, or "default". */
static const json_t *find_config(const Engine *engine, const json_t *configs, const char *network,
                                 const char **ret_key) {
        json_t *config;
        const char *key;

        *ret_key = NULL;
        json_object_foreach ((json_t *)(uintptr_t)configs, key, config) {
                _cleanup_free_ char *other = endpoint_network_key(engine, key);

                if (other && str_equals(other, network)) {
                        *ret_key = key;
                        return config;
                }
        }
        return NULL;
}

int endpoints_parse(Container *container, const json_t *body, Error *error) {
        const json_t *configs = json_object_get(json_object_get(body, "NetworkingConfig"), "EndpointsConfig");
        const char *first_key, *key;
        char *first;
        json_t *config;
        int r;

        if (container->spec.network != NETWORK_BRIDGE)
                return 0;
        first = endpoint_network_key(container->engine, container->spec.network_name ?: "");
        if (!first)
                return -ENOMEM;
        config = (json_t *)(uintptr_t)find_config(container->engine, configs, first, &first_key);
        r = endpoint_add(container, first, config, error);
        if (r >= 0 && json_text(body, "MacAddress")[0] && !container->endpoints[0].mac[0])
                (void)snprintf(container->endpoints[0].mac, sizeof(container->endpoints[0].mac), "%s",
                               json_text(body, "MacAddress")); /* where clients before API 1.44 write it */
        json_object_foreach ((json_t *)(uintptr_t)configs, key, config)
                if (r >= 0 && key != first_key)
                        r = endpoint_add(container, endpoint_network_key(container->engine, key), config, error);
        return r;
}

/* ---- record ---- */

json_t *endpoints_to_json(const Container *container) {
        json_t *array = json_array();

        for (size_t i = 0; i < container->n_endpoints; i++) {
                const Endpoint *endpoint = &container->endpoints[i];
                (void)json_array_append_new(
                        array, json_pack("{s:s, s:s, s:s, s:b, s:s, s:i, s:b, s:o, s:o, s:O*, s:O*}", "Network",
                                         endpoint->network, "Address", endpoint->address, "Address6",
                                         endpoint->address6, "Fixed", endpoint->fixed, "Mac", endpoint->mac, "Index",
                                         (int)endpoint->index, "Up", endpoint->up, "Aliases",
                                         json_from_list(&endpoint->aliases), "Links", json_from_list(&endpoint->links),
                                         "IPAMConfig", endpoint->ipam, "DriverOpts", endpoint->options));
                if (endpoint->internal)
                        (void)json_object_set_new(json_array_get(array, i), "Internal", json_true());
                if (endpoint->is_guarded)
                        (void)json_object_set_new(json_array_get(array, i), "Guarded", json_true());
        }
        return array;
}

bool endpoints_need_later_version(const Container *container) {
        return container->n_endpoints > 1 ||
               (container->n_endpoints == 1 && !str_equals(container->endpoints[0].network, NETWORK_BRIDGE_ID));
}

int endpoints_load(Container *container, const json_t *record, Error *error) {
        json_t *array = json_object_get(record, "Endpoints"), *item;
        size_t i;
        int r = 0;

        /* the first version had one network, and the address beside */
        if (!array && container->spec.network == NETWORK_BRIDGE) {
                r = endpoint_add(container, strdup(NETWORK_BRIDGE_ID), NULL, error);
                if (r < 0)
                        return r;
                (void)snprintf(container->endpoints[0].address, sizeof(container->endpoints[0].address), "%s",
                               json_text(record, "Address"));
                container->endpoints[0].up = container->has_network;
        }
        json_array_foreach (array, i, item) {
                Endpoint *endpoint;

                r = endpoint_add(container, strdup(json_text(item, "Network")), item, error);
                if (r < 0)
                        return r;
                endpoint = &container->endpoints[i];
                (void)snprintf(endpoint->address, sizeof(endpoint->address), "%s", json_text(item, "Address"));
                (void)snprintf(endpoint->address6, sizeof(endpoint->address6), "%s", json_text(item, "Address6"));
                (void)snprintf(endpoint->mac, sizeof(endpoint->mac), "%s", json_text(item, "Mac"));
                endpoint->fixed = json_flag(item, "Fixed");
                if (endpoint->fixed && !endpoint->ipam) /* earlier engines kept the address alone */
                        endpoint->ipam = json_pack("{s:s}", "IPv4Address", endpoint->address);
                endpoint->internal = json_flag(item, "Internal");
                endpoint->is_guarded = json_flag(item, "Guarded");
                endpoint->up = json_flag(item, "Up");
                endpoint->index = (unsigned)json_int(item, "Index") % (NETWORK_INDEX_MAX + 1);
        }
        return r;
}

/* ---- finding ---- */

ContainerNetwork *endpoint_network(const Container *container, const Endpoint *endpoint) {
        Network *network;

        if (str_equals(endpoint->network, NETWORK_BRIDGE_ID))
                return container->engine->network;
        if (endpoint_unit(endpoint))
                return cluster_network_routed(container->engine->cluster);
        return network_find(container->engine, endpoint->network, &network, NULL) >= 0 ? network->network : NULL;
}

const Endpoint *endpoint_find(const Container *container, const char *network) {
        for (size_t i = 0; i < container->n_endpoints; i++)
                if (str_equals(container->endpoints[i].network, network))
                        return &container->endpoints[i];
        return NULL;
}

bool endpoints_have_names(const Container *container) {
        for (size_t i = 0; i < container->n_endpoints; i++)
                if (!str_equals(container->endpoints[i].network, NETWORK_BRIDGE_ID))
                        return true;
        return false;
}

const char *container_address(const Container *container) {
        for (size_t i = 0; i < container->n_endpoints; i++)
                if (container->endpoints[i].address[0])
                        return container->endpoints[i].address;
        return "";
}
