/*
 * Reads version 2 of cloud-init's network configuration, which is netplan's format, and gives it the meaning that netplan
 * gives it for systemd-networkd.
 */
#include <errno.h>

#include "host/boot/config/network-devices.h"
#include "host/boot/config/network-settings.h"
#include "host/boot/config/values.h"

static const Setting network_settings[] = {
        {"accept_ra", "IPv6AcceptRA", .type = SETTING_FLAG},
        {"critical", "KeepConfiguration", .type = SETTING_FLAG},
        {"emit_lldp", "EmitLLDP", .type = SETTING_FLAG},
        {"ignore_carrier", "ConfigureWithoutCarrier", .type = SETTING_FLAG},
        {"ipv6_mtu", "IPv6MTUBytes", SETTING_POSITIVE, .max = UINT16_MAX},
        {"ipv6_privacy", "IPv6PrivacyExtensions", .type = SETTING_FLAG},
        {0},
};

static const Setting port_settings[] = {
        {"hairpin", "HairPin", .type = SETTING_FLAG},
        {"port_mac_learning", "Learning", .type = SETTING_FLAG},
        {"neigh_suppress", "NeighborSuppression", .type = SETTING_FLAG},
        {0},
};

static const Setting dhcp_settings[] = {
        {"hostname", "Hostname", .type = SETTING_WORD},
        {"route_metric", "RouteMetric", SETTING_NUMBER, .max = UINT32_MAX},
        {"send_hostname", "SendHostname", .type = SETTING_FLAG},
        {"use_dns", "UseDNS", .type = SETTING_FLAG},
        {"use_domains", "UseDomains", SETTING_FLAG, .words = "route"},
        {"use_hostname", "UseHostname", .type = SETTING_FLAG},
        {"use_mtu", "UseMTU", .type = SETTING_FLAG},
        {"use_ntp", "UseNTP", .type = SETTING_FLAG},
        {"use_routes", "UseRoutes", .type = SETTING_FLAG},
        {0},
};

static const Setting identifier_settings[] = {
        {"dhcp_identifier", "ClientIdentifier", SETTING_CHOICE, .words = "mac duid"}, {0}};

static const Setting advertisement_settings[] = {
        {"use_dns", "UseDNS", .type = SETTING_FLAG},
        {"use_domains", "UseDomains", SETTING_FLAG, .words = "route"},
        {"table", "RouteTable", SETTING_POSITIVE, .max = UINT32_MAX},
        {0},
};

static const Setting address_settings[] = {
        {"lifetime", "PreferredLifetime", SETTING_CHOICE, .words = "0 forever"},
        {"label", "Label", .type = SETTING_WORD},
        {0},
};

static const Setting route_settings[] = {
        {"from", "PreferredSource", .type = SETTING_ADDRESSES},
        {"scope", "Scope", SETTING_CHOICE, .words = "global link host"},
        {"type", "Type", SETTING_CHOICE,
         .words = "unicast anycast blackhole broadcast local multicast nat prohibit throw unreachable xresolve"},
        {"on_link", "GatewayOnLink", .type = SETTING_FLAG},
        {"metric", "Metric", SETTING_NUMBER, .max = UINT32_MAX},
        {"table", "Table", SETTING_POSITIVE, .max = UINT32_MAX},
        {"mtu", "MTUBytes", SETTING_POSITIVE, .max = UINT16_MAX},
        {"congestion_window", "InitialCongestionWindow", SETTING_POSITIVE, .max = 1023},
        {"advertised_receive_window", "InitialAdvertisedReceiveWindow", SETTING_POSITIVE, .max = 1023},
        {"advertised_mss", "TCPAdvertisedMaximumSegmentSize", SETTING_POSITIVE, .max = UINT16_MAX},
        {0},
};

static const Setting rule_settings[] = {
        {"from", "From", .type = SETTING_PREFIX},
        {"to", "To", .type = SETTING_PREFIX},
        {"table", "Table", SETTING_POSITIVE, .max = UINT32_MAX},
        {"priority", "Priority", SETTING_NUMBER, .max = UINT32_MAX},
        {"mark", "FirewallMark", SETTING_POSITIVE, .max = UINT32_MAX},
        {"type_of_service", "TypeOfService", SETTING_NUMBER, .max = UINT8_MAX},
        {0},
};

/* Marks the key as used if it has a value that asks for what is done anyway. Any other value is reported. */
static void accept_default(const ConfigNode *map, const char *key, const char *word) {
        const ConfigEntry *entry = config_peek(map, key);
        bool flag = true;

        if (entry && entry->value->kind == CONFIG_SCALAR &&
            (word ? str_equals(entry->value->text.data, word) : value_is_bool(entry->value, &flag) && !flag))
                config_use(entry);
}

static int read_match(Devices *devices, Device *device) {
        _cleanup_string_list_ StringList drivers = {0};
        Slice name = {NULL, 0}, new_name = {NULL, 0};
        const ConfigNode *match;
        Error *error = devices->error;
        int r = setting_node(device->node, "match", CONFIG_MAP, &match, error)
                        ?: value_text(match, "name", &name, error)
                        ?: value_texts(match, "driver", &drivers, error)
                        ?: setting_mac(match, "macaddress", &device->match_mac, error)
                        ?: value_text(device->node, "set_name", &new_name, error);

        if (r < 0)
                return r;
        /* Without one of its conditions, a match would take other cards, too. */
        for (size_t i = 0; match && i < match->length; i++)
                if (!match->entries[i].used && !match->entries[i].hidden)
                        return error_set(error, -EINVAL, "line %u: a card cannot be matched by \"%.64s\"",
                                         match->entries[i].line, match->entries[i].written);
        if (name.data && (!setting_is_word(name) || name.length > 64 || strchr(name.data, '/')))
                return value_refuse(config_peek(match, "name"), "one name or pattern", error);
        for (size_t i = 0; i < drivers.length; i++) {
                if (!setting_is_word(slice_from(drivers.items[i])))
                        return value_refuse(config_peek(match, "driver"), "a name or pattern, or a list of them",
                                            error);
                (void)buffer_printf(&device->match_drivers, "%s%s", i > 0 ? " " : "", drivers.items[i]);
        }
        device->has_match = match;
        device->match_name = name.data;
        return new_name.data ? device_set_name(devices, device, new_name.data) : 0;
}

/* An address alone, or a mapping of one address to its options. */
static int read_address(Devices *devices, Device *device, const ConfigNode *node) {
        _cleanup_string_list_ StringList address = {0};
        const ConfigEntry *entry = node->kind == CONFIG_MAP && node->length > 0 ? &node->entries[0] : NULL;
        Slice text = node->kind == CONFIG_SCALAR ? node->text : slice_from(entry ? entry->written : "");
        int r = ip_add_cidr(&address, text, false, devices->error);

        if (r < 0)
                return setting_at_line(node->line, r, devices->error);
        config_use(entry);
        device->has_address = true;
        (void)buffer_printf(&device->sections, "\n[Address]\nAddress=%s\n", address.items[0]);
        return settings_read(entry ? entry->value : NULL, address_settings, &device->sections, devices->error);
}

static int format_route(Devices *devices, const ConfigNode *route, Buffer *text) {
        _cleanup_free_ char *host = NULL;
        Slice to = {"", 0}, via = {"", 0};
        Error *error = devices->error;
        int r = value_text(route, "to", &to, error) ?: value_text(route, "via", &via, error);

        if (r < 0)
                return r;
        if (to.length == 0)
                return error_set(error, -EINVAL, "line %u: a route needs the key \"to\"", route->line);
        if (!strchr(to.data, '/') && !str_equals(to.data, "default")) {
                host = str_printf("%s/%d", to.data, strchr(to.data, ':') ? 128 : 32);
                if (!host)
                        return -ENOMEM;
                to = slice_from(host);
        }
        return device_format_route(devices, route->line, to, via, text)
                       ?: settings_read(route, route_settings, text, error);
}

static int format_rule(Devices *devices, const ConfigNode *rule, Buffer *text) {
        if (config_is_null(config_child(rule, "from")) && config_is_null(config_child(rule, "to")))
                return error_set(devices->error, -EINVAL, "line %u: a rule needs the key \"from\" or \"to\"",
                                 rule->line);
        (void)buffer_append_string(text, "\n[RoutingPolicyRule]\n");
        return settings_read(rule, rule_settings, text, devices->error);
}

static int read_addresses(Devices *devices, Device *device) {
        static const char *const gateways[] = {"gateway4", "gateway6"};
        const ConfigNode *list;
        int r = setting_node(device->node, "addresses", CONFIG_SEQUENCE, &list, devices->error);

        for (size_t i = 0; list && i < list->length && r == 0; i++)
                r = read_address(devices, device, list->entries[i].value);
        for (size_t i = 0; i < ARRAY_SIZE(gateways) && r == 0; i++) {
                Slice via = {"", 0};

                r = value_text(device->node, gateways[i], &via, devices->error);
                if (via.length > 0)
                        r = device_add_gateway(devices, device, config_peek(device->node, gateways[i])->line, via,
                                               false);
        }
        return r;
}

/* netplan writes one section for both protocols, and refuses overrides that differ. Here those of IPv4 count then. */
static int read_dhcp(Devices *devices, Device *device) {
        _cleanup_buffer_ Buffer four = BUFFER_INIT, six = BUFFER_INIT;
        const ConfigNode *node = device->node, *overrides4 = NULL, *overrides6 = NULL;
        Error *error = devices->error;
        const Buffer *chosen;
        int r = value_bool(node, "dhcp4", &device->dhcp4, error)
                        ?: value_bool(node, "dhcp6", &device->dhcp6, error)
                        ?: setting_node(node, "dhcp4_overrides", CONFIG_MAP, &overrides4, error)
                        ?: setting_node(node, "dhcp6_overrides", CONFIG_MAP, &overrides6, error)
                        ?: settings_read(overrides4, dhcp_settings, &four, error)
                        ?: settings_read(overrides6, dhcp_settings, &six, error)
                        ?: settings_read(node, identifier_settings, &device->dhcp, error);

        if (r < 0)
                return r;
        chosen = device->dhcp4 ? &four : &six;
        (void)buffer_append(&device->dhcp, buffer_data(chosen), buffer_length(chosen));
        if (!device->dhcp4 || !device->dhcp6 || slice_equals(buffer_text(&four), buffer_text(&six)))
                return 0;
        return planner_warn(devices->planner,
                            NETWORK_DOCUMENT "line %u: dhcp4-overrides and dhcp6-overrides of %s differ; "
                                             "dhcp4-overrides is used for both",
                            device->line, device->id);
}

static int read_link_local(Devices *devices, Device *device) {
        static const char *const values[] = {"no", "ipv4", "ipv6", "yes"};
        _cleanup_string_list_ StringList families = {0};
        const ConfigEntry *entry = config_peek(device->node, "link_local");
        unsigned bits = 0;
        int r = value_texts(device->node, "link_local", &families, devices->error);

        if (r < 0 || !entry || config_is_null(entry->value))
                return r;
        for (size_t i = 0; i < families.length; i++) {
                int position = slice_find_word(slice_from("ipv4 ipv6"), ' ', slice_from(families.items[i]));

                if (position < 0)
                        return value_refuse(entry, "a list of ipv4 and ipv6", devices->error);
                bits |= 1U << position;
        }
        device->link_local = values[bits];
        return 0;
}

/* How addresses are made from router advertisements, and what else is taken from them. */
static int read_advertisements(Devices *devices, Device *device) {
        _cleanup_string_list_ StringList token = {0};
        Slice text = {"", 0}, mode = slice_from("eui64");
        const ConfigNode *node = device->node, *overrides = NULL;
        Error *error = devices->error;
        int r = value_text(node, "ipv6_address_token", &text, error)
                        ?: value_text(node, "ipv6_address_generation", &mode, error)
                        ?: setting_node(node, "ra_overrides", CONFIG_MAP, &overrides, error);

        if (r < 0)
                return r;
        if (!str_equals(mode.data, "eui64") && !str_equals(mode.data, "stable-privacy"))
                return value_refuse(config_peek(node, "ipv6_address_generation"), "eui64 or stable-privacy", error);
        if (text.length > 0 && (!strchr(text.data, ':') || ip_add(&token, text, NULL) < 0))
                return value_refuse(config_peek(node, "ipv6_address_token"), "an IPv6 address, such as ::2", error);
        if (!overrides && text.length == 0 && str_equals(mode.data, "eui64"))
                return 0;
        (void)buffer_append_string(&device->sections, "\n[IPv6AcceptRA]\n");
        if (text.length > 0)
                (void)buffer_printf(&device->sections, "Token=static:%s\n", token.items[0]);
        else if (!str_equals(mode.data, "eui64"))
                (void)buffer_append_string(&device->sections, "Token=prefixstable\n");
        return settings_read(overrides, advertisement_settings, &device->sections, error);
}

static int read_activation(Devices *devices, Device *device) {
        Slice mode = {"", 0};
        int r = value_text(device->node, "activation_mode", &mode, devices->error);

        if (r < 0 || mode.length == 0)
                return r;
        if (!str_equals(mode.data, "manual") && !str_equals(mode.data, "off"))
                return value_refuse(config_peek(device->node, "activation_mode"), "manual or off", devices->error);
        device->optional = true;
        return buffer_printf(&device->link, "ActivationPolicy=%s\n",
                             str_equals(mode.data, "off") ? "always-down" : "manual");
}

static int read_kind(Devices *devices, Device *device) {
        if (device->kind == DEVICE_CARD)
                return read_match(devices, device);
        if (device->kind == DEVICE_VLAN)
                return device_read_vlan(devices, device, "id", "link") ?: device_set_name(devices, device, device->id);
        return device_add_members(devices, device, device->node, "interfaces")
                       ?: device_read_parameters(devices, device, "parameters")
                       ?: device_set_name(devices, device, device->id);
}

static int read_device(Devices *devices, Device *device) {
        const ConfigNode *node = device->node, *names = NULL;
        const ConfigEntry *foreign = config_peek(node, "openvswitch");
        Error *error = devices->error;
        int r = (config_is_null(node) ? 0 : setting_check_map(node, error)) ?: read_kind(devices, device);

        if (r < 0)
                return r;
        if (foreign)
                return error_set(error, -EINVAL, "line %u: openvswitch is not supported", foreign->line);
        accept_default(node, "renderer", "networkd");
        accept_default(node, "wakeonlan", NULL);
        return value_number(node, "mtu", UINT16_MAX + 1, &device->mtu, error)
                       ?: value_bool(node, "optional", &device->optional, error)
                       ?: setting_mac(node, "macaddress", &device->mac, error)
                       ?: settings_read(node, network_settings, &device->network, error)
                       ?: settings_read(node, port_settings, &device->port, error)
                       ?: read_activation(devices, device)
                       ?: read_link_local(devices, device)
                       ?: read_dhcp(devices, device)
                       ?: read_addresses(devices, device)
                       ?: read_advertisements(devices, device)
                       ?: device_read_sections(devices, device, node, "routes", format_route)
                       ?: device_read_sections(devices, device, node, "routing_policy", format_rule)
                       ?: devices_tolerate(devices, setting_node(node, "nameservers", CONFIG_MAP, &names, error), NULL, "it")
                       ?: device_read_dns(devices, device, names, "addresses", "search");
}

/* To the tree, the keys "br-a" and "br_a" are the same. As names of interfaces they are not. */
static bool is_replaced(const ConfigNode *map, const ConfigEntry *entry) {
        for (size_t i = 0; entry->hidden && i < map->length; i++)
                if (&map->entries[i] != entry && str_equals(map->entries[i].written, entry->written) &&
                    (!map->entries[i].hidden || &map->entries[i] > entry))
                        return true;
        return false;
}

typedef struct Group {
        const char *key;
        DeviceKind kind;
        const char *refused; /* what its devices are called, if they are not supported */
} Group;

static int read_entry(Devices *devices, const Group *group, const ConfigEntry *entry, Device **ret) {
        int r = devices_define(devices, entry->written, entry->value, group->kind, ret);

        if (r < 0)
                return r;
        (*ret)->line = entry->line;
        if (!group->refused)
                return read_device(devices, *ret);
        /* Its members are of no use without it. */
        r = device_add_members(devices, *ret, entry->value, "interfaces");
        return r == -ENOMEM ? r
                            : error_set(devices->error, -EINVAL,
                                        "line %u: %s are not supported; write their networkd units with write_files",
                                        entry->line, group->refused);
}

static int read_group(Devices *devices, const ConfigNode *config, const Group *group) {
        const ConfigNode *map;
        int r = setting_node(config, group->key, CONFIG_MAP, &map, devices->error);

        if (!map)
                return devices_tolerate(devices, r, NULL, "it");
        accept_default(map, "renderer", "networkd");
        for (size_t i = 0; i < map->length; i++) {
                const ConfigEntry *entry = &map->entries[i];
                Device *device = NULL;

                if (is_replaced(map, entry) || str_equals(entry->name, "renderer"))
                        continue;
                config_use(entry);
                r = read_entry(devices, group, entry, &device);
                r = devices_tolerate_device(devices, r, entry->value, device);
                if (r < 0)
                        return r;
        }
        return 0;
}

int devices_read_version_2(Devices *devices, const ConfigNode *config) {
        static const Group groups[] = {
                {"ethernets", .kind = DEVICE_CARD},
                {"bonds", .kind = DEVICE_BOND},
                {"bridges", .kind = DEVICE_BRIDGE},
                {"vlans", .kind = DEVICE_VLAN},
                {"wifis", .refused = "wifis"},
                {"modems", .refused = "modems"},
                {"tunnels", .refused = "tunnels"},
                {"vrfs", .refused = "vrfs"},
                {"dummy_devices", .refused = "dummy-devices"},
                {"virtual_ethernets", .refused = "virtual-ethernets"},
                {"nm_devices", .refused = "nm-devices"},
        };

        accept_default(config, "renderer", "networkd");
        for (size_t i = 0; i < ARRAY_SIZE(groups); i++) {
                int r = read_group(devices, config, &groups[i]);

                if (r < 0)
                        return r;
        }
        return 0;
}
