/* /networks: the three that are always there, and those that people made. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "containers/api/handlers.h"
#include "containers/engine/endpoints.h"
#include "containers/engine/networks.h"

static const struct {
        const char *name, *driver;
        NetworkMode mode;
} fixed[] = {{"bridge", "bridge", NETWORK_BRIDGE}, {"host", "host", NETWORK_HOST}, {"none", "null", NETWORK_NONE}};

/* What is shown of a network, whichever kind it is. */
typedef struct Row {
        const char *name, *id, *driver, *link;
        NetworkMode mode;
        WallUsec created;
        const ContainerNetwork *network; /* NULL: it has no addresses */
        json_t *labels, *options, *ipam; /* borrowed; NULL: none */
        bool internal, attachable;
} Row;

static Row fixed_row(const Engine *engine, size_t which) {
        return (Row){.name = fixed[which].name,
                     .id = fixed[which].name,
                     .driver = fixed[which].driver,
                     .link = which == 0 ? NETWORK_BRIDGE_NAME : NULL,
                     .mode = fixed[which].mode,
                     .network = which == 0 ? engine->network : NULL};
}

static Row own_row(const Network *network) {
        return (Row){.name = network->name,
                     .id = network->id,
                     .driver = "bridge",
                     .mode = NETWORK_BRIDGE,
                     .created = network->created,
                     .network = network->network,
                     .labels = network->labels,
                     .options = network->options,
                     .ipam = network->ipam,
                     .attachable = network->attachable,
                     .internal = network->internal};
}

/* ---- showing ---- */

static void write_ipam(JsonWriter *json, const Row *row) {
        const Subnet6 *ipv6 = row->network ? container_network_ipv6(row->network) : NULL;

        json_field_object(json, "IPAM");
        json_field_string(json, "Driver", "default");
        json_key(json, "Options");
        json_write_null(json);
        json_field_array(json, "Config");
        if (row->network) {
                json_begin_object(json);
                json_field_string(json, "Subnet", container_network_subnet(row->network));
                if (json_object_get(row->ipam, "IPRange"))
                        api_write_json(json, "IPRange", json_object_get(row->ipam, "IPRange"));
                json_field_string(json, "Gateway", container_network_gateway(row->network));
                if (json_object_get(row->ipam, "AuxiliaryAddresses"))
                        api_write_json(json, "AuxiliaryAddresses", json_object_get(row->ipam, "AuxiliaryAddresses"));
                json_end_object(json);
        }
        if (ipv6) {
                char subnet[ADDRESS6_TEXT + 4];

                subnet6_format(ipv6, subnet);
                json_begin_object(json);
                json_field_string(json, "Subnet", subnet);
                if (json_object_get(row->ipam, "IPRange6"))
                        api_write_json(json, "IPRange", json_object_get(row->ipam, "IPRange6"));
                json_field_string(json, "Gateway", ipv6->gateway);
                json_end_object(json);
        }
        json_end_array(json);
        json_end_object(json);
}

static void write_member(JsonWriter *json, const Row *row, const Container *container, const Endpoint *endpoint) {
        _cleanup_free_ char *address = endpoint && row->network ? str_printf("%s/%u", endpoint->address,
                                                                             container_network_prefix(row->network))
                                                                : strdup("");
        _cleanup_free_ char *address6 =
                endpoint && endpoint->address6[0] && row->network && container_network_ipv6(row->network)
                        ? str_printf("%s/%u", endpoint->address6, container_network_ipv6(row->network)->prefix)
                        : NULL;

        json_field_object(json, container->id);
        json_field_string(json, "Name", container->name);
        json_field_string(json, "EndpointID", container->id);
        if (endpoint)
                api_write_mac(json, endpoint);
        json_field_string(json, "IPv4Address", address ?: "");
        json_field_string(json, "IPv6Address", address6 ?: "");
        json_end_object(json);
}

static void write_members(JsonWriter *json, const Engine *engine, const Row *row) {
        map_foreach (&engine->by_id, entry) {
                const Container *container = entry->value;
                const Endpoint *endpoint = endpoint_find(container, row->id);

                if (container_is_running(container) &&
                    (row->mode == NETWORK_BRIDGE ? endpoint && endpoint->up : container->spec.network == row->mode))
                        write_member(json, row, container, endpoint);
        }
}

static void write_options(JsonWriter *json, const Row *row) {
        if (row->options) {
                api_write_json(json, "Options", row->options);
                return;
        }
        json_field_object(json, "Options");
        if (row->link) {
                json_field_string(json, "com.docker.network.bridge.default_bridge", "true");
                json_field_string(json, "com.docker.network.bridge.enable_icc", "true");
                json_field_string(json, "com.docker.network.bridge.enable_ip_masquerade", "true");
                json_field_string(json, "com.docker.network.bridge.host_binding_ipv4", "0.0.0.0");
                json_field_string(json, "com.docker.network.bridge.name", row->link);
                json_field_string(json, "com.docker.network.driver.mtu", "1500");
        }
        json_end_object(json);
}

static void write_row(JsonWriter *json, const Engine *engine, const Row *row, bool members) {
        char created[40];

        api_format_time(row->created, created);
        json_begin_object(json);
        json_field_string(json, "Name", row->name);
        json_field_string(json, "Id", network_public_id(row->id));
        json_field_string(json, "Created", created);
        json_field_string(json, "Scope", "local");
        json_field_string(json, "Driver", row->driver);
        json_field_bool(json, "EnableIPv6", row->network && container_network_ipv6(row->network));
        write_ipam(json, row);
        json_field_bool(json, "Internal", row->internal);
        json_field_bool(json, "Attachable", row->attachable);
        json_field_bool(json, "Ingress", false);
        json_field_object(json, "ConfigFrom");
        json_field_string(json, "Network", "");
        json_end_object(json);
        json_field_bool(json, "ConfigOnly", false);
        json_field_object(json, "Containers");
        if (members)
                write_members(json, engine, row);
        json_end_object(json);
        write_options(json, row);
        if (row->labels) {
                api_write_json(json, "Labels", row->labels);
        } else {
                json_field_object(json, "Labels");
                json_end_object(json);
        }
        json_end_object(json);
}

/* ---- filters ---- */

static bool name_matches(void *userdata, const char *value) {
        return filters_expression_matches(((const Row *)userdata)->name, value);
}

static bool id_matches(void *userdata, const char *value) {
        return str_starts_with(network_public_id(((const Row *)userdata)->id), value);
}

static bool driver_matches(void *userdata, const char *value) {
        return str_equals(((const Row *)userdata)->driver, value);
}

static bool scope_matches(void *userdata, const char *value) {
        (void)userdata;
        return str_equals(value, "local");
}

static bool type_matches(void *userdata, const char *value) {
        return str_equals(value, ((const Row *)userdata)->mode != NETWORK_BRIDGE ||
                                                 str_equals(((const Row *)userdata)->id, NETWORK_BRIDGE_ID)
                                         ? "builtin"
                                         : "custom");
}

static bool passes(const json_t *filters, int dangling, Row *row) {
        bool unused = !type_matches(row, "builtin") && (!row->network || container_network_members(row->network) == 0);

        return filters_any(filters, "name", name_matches, row) && filters_any(filters, "id", id_matches, row) &&
               filters_any(filters, "driver", driver_matches, row) &&
               filters_any(filters, "scope", scope_matches, row) && filters_any(filters, "type", type_matches, row) &&
               filters_labels(filters, filters_object_has_label, row->labels) && (dangling < 0 || dangling == unused);
}

void api_networks(ContainersApi *api, HttpRequest *request, const char *argument) {
        static const char *const known[] = {"dangling", "driver", "id", "label", "name", "scope", "type", NULL};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *filters = NULL;
        JsonWriter json = json_writer(&text);
        Error error = ERROR_NONE;
        int dangling;

        (void)argument;
        if (api_filters(request, known, &filters) < 0)
                return;
        if (filters_switch(filters, "dangling", &dangling, &error) < 0) {
                api_fail(request, 400, error.text);
                return;
        }
        json_begin_array(&json);
        for (size_t i = api->engine->network ? 0 : 1; i < ARRAY_SIZE(fixed); i++) {
                Row row = fixed_row(api->engine, i);

                if (passes(filters, dangling, &row))
                        write_row(&json, api->engine, &row, false);
        }
        map_foreach (&api->engine->networks, entry) {
                Row row = own_row(entry->value);

                if (passes(filters, dangling, &row))
                        write_row(&json, api->engine, &row, false);
        }
        json_end_array(&json);
        api_respond_json(request, 200, &text);
}

static void show(ContainersApi *api, HttpRequest *request, const Row *row) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        write_row(&json, api->engine, row, true);
        api_respond_json(request, 200, &text);
}

void api_network_inspect(ContainersApi *api, HttpRequest *request, const char *argument) {
        Error error = ERROR_NONE;
        Network *network;
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
                if (str_equals(fixed[i].name, network_internal_id(argument))) {
                        const Row row = fixed_row(api->engine, i);

                        show(api, request, &row);
                        return;
                }
        r = network_find(api->engine, argument, &network, &error);
        if (r < 0) {
                api_fail_errno(request, r, &error);
        } else {
                const Row row = own_row(network);

                show(api, request, &row);
        }
}

/* ---- changes ---- */

void api_network_create(ContainersApi *api, HttpRequest *request, const char *argument) {
        json_auto_t *body = api_body(request);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        Error error = ERROR_NONE, warning = ERROR_NONE;
        Network *network;
        int r;

        (void)argument;
        if (!body)
                return;
        r = network_create(api->engine, body, &network, &warning, &error);
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        json_begin_object(&json);
        json_field_string(&json, "Id", network->id);
        json_field_string(&json, "Warning", warning.text);
        json_end_object(&json);
        api_respond_json(request, 201, &text);
}

void api_network_remove(ContainersApi *api, HttpRequest *request, const char *argument) {
        Error error = ERROR_NONE;
        Network *network;
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
                if (str_equals(fixed[i].name, network_internal_id(argument)))
                        r = error_set(&error, -EPERM, "%s is a pre-defined network and cannot be removed",
                                      fixed[i].name);
        if (r >= 0)
                r = network_find(api->engine, argument, &network, &error);
        if (r >= 0)
                r = network_remove(api->engine, network, &error);
        if (r < 0)
                api_fail_errno(request, r, &error);
        else
                api_respond_empty(request, 204);
}

static void change_endpoint(ContainersApi *api, HttpRequest *request, const char *name, bool connect) {
        json_auto_t *body = api_body(request);
        Error error = ERROR_NONE;
        Container *container;
        Network *network;
        int r;

        if (!body)
                return;
        name = network_internal_id(name);
        if (str_equals(name, "host"))
                r = error_set(&error, -EPERM,
                              "container cannot be disconnected from host network or connected to host network");
        else if (connect && str_equals(name, "none"))
                r = error_set(&error, -EPERM,
                              "container cannot be connected to multiple networks with one of the networks in private "
                              "(none) mode");
        else
                r = str_equals(name, NETWORK_BRIDGE_ID) ? 0 : network_find(api->engine, name, &network, &error);
        if (r >= 0)
                r = engine_find(api->engine, json_text(body, "Container"), &container, &error);
        if (r >= 0)
                r = connect ? endpoint_connect(container, name, json_object_get(body, "EndpointConfig"), &error)
                            : endpoint_disconnect(container, name, &error);
        if (r < 0)
                api_fail_errno(request, r, &error);
        else
                api_respond_empty(request, 200);
}

void api_network_connect(ContainersApi *api, HttpRequest *request, const char *argument) {
        change_endpoint(api, request, argument, true);
}

void api_network_disconnect(ContainersApi *api, HttpRequest *request, const char *argument) {
        change_endpoint(api, request, argument, false);
}

static Network *find_unused(const Engine *engine, const json_t *filters, WallUsec until) {
        map_foreach (&engine->networks, entry) {
                Network *network = entry->value;

                if ((!network->network || container_network_members(network->network) == 0) &&
                    network->created < until && filters_labels(filters, filters_object_has_label, network->labels))
                        return network;
        }
        return NULL;
}

void api_networks_prune(ContainersApi *api, HttpRequest *request, const char *argument) {
        static const char *const known[] = {"label", "label!", "until", NULL};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *filters = NULL;
        JsonWriter json = json_writer(&text);
        Error error = ERROR_NONE;
        Network *network;
        WallUsec until;
        int r;

        (void)argument;
        if (api_filters(request, known, &filters) < 0)
                return;
        r = filters_until(filters, clock_wall(), &until, &error);
        json_begin_object(&json);
        json_field_array(&json, "NetworksDeleted");
        while (r >= 0 && (network = find_unused(api->engine, filters, until))) {
                json_write_string(&json, slice_from(network->name));
                r = network_remove(api->engine, network, &error);
        }
        if (r >= 0)
                engine_emit_prune(api->engine, "network", 0);
        json_end_array(&json);
        json_end_object(&json);
        if (r < 0)
                api_fail_errno(request, r, &error);
        else
                api_respond_json(request, 200, &text);
}
