#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "containers/runtime/json-fields.h"
#include "containers/runtime/spec.h"

int spec_port_parse(const char *text, uint16_t *ret_port, char ret_protocol[static 4], Error *error) {
        Slice rest = slice_from(text), number, protocol = slice_from("tcp");
        uint64_t port;

        (void)slice_split(&rest, '/', &number);
        if (rest.data)
                protocol = rest;
        if (str_parse_u64(number, UINT16_MAX, &port) < 0 || port == 0)
                return error_set(error, -EINVAL,
                                 "invalid port \"%.64s\": it must be a number from 1 to 65535, as 80/tcp", text);
        if (!slice_equals(protocol, slice_from("tcp")) && !slice_equals(protocol, slice_from("udp")))
                return error_set(error, -EINVAL, "invalid port \"%.64s\": tcp and udp can be published", text);
        *ret_port = (uint16_t)port;
        (void)snprintf(ret_protocol, 4, "%.*s", (int)protocol.length, protocol.data);
        return 0;
}

/* A range comes as one member for each port, so there is no limit here but that of the request. */
static int get_ports(const json_t *object, const char *key, json_t **ret, Error *error) {
        *ret = json_object_get(object, key);
        return json_is_object(*ret) ? 0 : json_field_get_object(object, key, ret, error);
}

/* The array doubles whenever its length is a power of two. */
static int add_port(ContainerSpec *spec, const SpecPort *port) {
        if ((spec->n_ports & (spec->n_ports - 1)) == 0) {
                SpecPort *more = reallocarray(spec->ports, 2 * spec->n_ports + 1, sizeof(*more));

                if (!more)
                        return -ENOMEM;
                spec->ports = more;
        }
        spec->ports[spec->n_ports++] = *port;
        return 0;
}

static int parse_address(const char *text, SpecPort *port, Error *error) {
        uint8_t address[16];
        const bool is_ipv6 = inet_pton(AF_INET6, text, address) == 1;

        if (text[0] == '\0') {
                port->both = true;
                text = "0.0.0.0";
        }
        if (!is_ipv6 && inet_pton(AF_INET, text, address) != 1)
                return error_set(error, -EINVAL, "invalid host address \"%.64s\" of a published port: it must be an IP address",
                                 text);
        (void)snprintf(port->address, sizeof(port->address), "%s", text);
        return 0;
}

static int parse_binding(const json_t *binding, SpecPort port, ContainerSpec *spec, Error *error) {
        const char *host = json_text(binding, "HostPort");
        Slice rest = slice_from(host), first;
        uint64_t number = 0, last = 0;
        int r;

        if (!json_is_object(binding))
                return error_set(error, -EINVAL, "an entry of PortBindings must be an object");
        (void)slice_split(&rest, '-', &first);
        if ((host[0] != '\0' && str_parse_u64(first, UINT16_MAX, &number) < 0) ||
            (rest.data && (str_parse_u64(rest, UINT16_MAX, &last) < 0 || last < number)))
                return error_set(error, -EINVAL, "invalid port specification: \"%.64s\"", host);
        port.host_last = (uint16_t)last;
        port.host = (uint16_t)number;
        r = parse_address(json_text(binding, "HostIp"), &port, error);
        return r < 0 ? r : add_port(spec, &port);
}

int spec_ports_parse(const json_t *host_config, ContainerSpec *spec, Error *error) {
        json_t *bindings, *list;
        const char *key;
        int r = get_ports(host_config, "PortBindings", &bindings, error);

        if (r < 0)
                return r;
        json_object_foreach (bindings, key, list) {
                SpecPort port = {0};

                r = spec_port_parse(key, &port.container, port.protocol, error);
                if (r < 0)
                        return r;
                if (json_is_null(list) || (json_is_array(list) && json_array_size(list) == 0)) {
                        r = parse_address("", &port, error);
                        if (r >= 0)
                                r = add_port(spec, &port);
                } else if (!json_is_array(list)) {
                        r = error_set(error, -EINVAL, "PortBindings: %.64s must have a list", key);
                }
                for (size_t i = 0; r >= 0 && i < json_array_size(list); i++)
                        r = parse_binding(json_array_get(list, i), port, spec, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int spec_exposed_parse(const json_t *config, const ImageConfig *image, ContainerSpec *spec, Error *error) {
        json_t *ports, *value;
        const char *key;
        int r = get_ports(config, "ExposedPorts", &ports, error);

        if (r < 0)
                return r;
        json_object_foreach (ports, key, value) {
                char protocol[4];
                uint16_t port;

                r = spec_port_parse(key, &port, protocol, error);
                if (r >= 0)
                        r = string_list_add(&spec->exposed, key);
                if (r < 0)
                        return r;
        }
        for (size_t i = 0; r >= 0 && image && i < image->ports.length; i++)
                if (!json_object_get(ports, image->ports.items[i]))
                        r = string_list_add(&spec->exposed, image->ports.items[i]);
        return r;
}
