/*
 * Reads version 1 of cloud-init's network configuration, a list of devices with their subnets, and OpenStack's
 * network_data.json, which has the same parts under other names. Both get the meaning that cloud-init gives them for netplan.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "host/boot/config/network-devices.h"
#include "host/boot/config/network-settings.h"
#include "host/boot/config/values.h"

static const Setting route_settings[] = {{"metric", "Metric", SETTING_NUMBER, .max = UINT32_MAX}, {0}};
static const Setting device_settings[] = {{"accept_ra", "IPv6AcceptRA", .type = SETTING_FLAG}, {0}};
static const Setting ipv6_settings[] = {{"mtu", "IPv6MTUBytes", SETTING_POSITIVE, .max = UINT16_MAX}, {0}};

static bool is_one_of(Slice word, const char *words) {
        return slice_find_word(slice_from(words), ' ', word) >= 0;
}

/* The value of a key that says what its item is, or an empty text. */
static Slice text_of(const ConfigNode *map, const char *key) {
        Slice text = {"", 0};

        (void)value_text(map, key, &text, NULL);
        return text;
}

/* Marks keys that only describe an item. */
static void pass_over(const ConfigNode *map, const char *keys) {
        for (size_t i = 0; map->kind == CONFIG_MAP && i < map->length; i++) {
                const ConfigEntry *entry = &map->entries[i];

                if (is_one_of(slice_from(entry->name), keys) || config_is_null(entry->value) ||
                    (entry->value->kind != CONFIG_SCALAR && entry->value->length == 0))
                        config_use(entry);
        }
}

/* The length of the prefix stands behind the address, or under "prefix" or "netmask". The default is cloud-init's. */
static int read_prefixed(const ConfigNode *map, const char *key, const char *other_key, StringList *to, Error *error) {
        _cleanup_free_ char *both = NULL;
        Slice rest = {"", 0}, address, mask = {"", 0};
        int r = value_text(map, config_peek(map, key) ? key : other_key, &rest, error)
                        ?: value_text(map, "netmask", &mask, error)
                        ?: value_text(map, "prefix", &mask, error);

        if (r < 0)
                return r;
        (void)slice_split(&rest, '/', &address);
        if (address.length == 0)
                return error_set(error, -EINVAL, "line %u: the key \"%s\" is missing", map->line, key);
        if (slice_equals(address, slice_from("default")))
                return string_list_add(to, "default");
        if (rest.data)
                mask = rest;
        if (mask.length == 0)
                mask = slice_from(memchr(address.data, ':', address.length) ? "64" : "24");
        if (strpbrk(mask.data, ".:"))
                return setting_at_line(map->line, ip_add_with_mask(to, address, mask, false, error), error);
        both = str_printf("%.*s/%s", (int)address.length, address.data, mask.data);
        return both ? setting_at_line(map->line, ip_add_cidr(to, slice_from(both), false, error), error) : -ENOMEM;
}

static int format_route(Devices *devices, const ConfigNode *route, Buffer *text) {
        _cleanup_string_list_ StringList to = {0};
        Slice via = {"", 0};

        pass_over(route, "");
        return read_prefixed(route, "destination", config_peek(route, "to") ? "to" : "network", &to, devices->error)
                       ?: value_text(route, config_peek(route, "via") ? "via" : "gateway", &via, devices->error)
                       ?: device_format_route(devices, route->line, slice_from(to.items[0]), via, text)
                       ?: settings_read(route, route_settings, text, devices->error);
}

static int read_static(Devices *devices, Device *device, const ConfigNode *subnet, const char *key) {
        _cleanup_string_list_ StringList address = {0};
        Slice via = {"", 0};
        Error *error = devices->error;
        int r = read_prefixed(subnet, key, str_equals(key, "address") ? "ip_address" : "address", &address, error)
                        ?: value_text(subnet, "gateway", &via, error);

        if (r < 0)
                return r;
        if (!strchr(address.items[0], '/'))
                return error_set(error, -EINVAL, "line %u: \"%s\" is not an address", subnet->line, address.items[0]);
        device->has_address = true;
        (void)buffer_printf(&device->sections, "\n[Address]\nAddress=%s\n", address.items[0]);
        r = strchr(address.items[0], ':') ? settings_read(subnet, ipv6_settings, &device->network, error)
                                          : value_number(subnet, "mtu", UINT16_MAX + 1, &device->mtu, error);
        if (r < 0 || via.length == 0)
                return r;
        return device_add_gateway(devices, device, subnet->line, via, !ip_is_in(via, slice_from(address.items[0])));
}

/* Returns whether the type is one that asks the network for an address. */
static bool take_dynamic(Device *device, Slice type) {
        bool four = is_one_of(type, "dhcp dhcp4 ipv4_dhcp");
        bool six = is_one_of(type, "dhcp6 ipv6_dhcp ipv6_slaac ipv6_dhcpv6-stateless ipv6_dhcpv6-stateful");

        device->dhcp4 = device->dhcp4 || four;
        device->dhcp6 = device->dhcp6 || six;
        return four || six;
}

static int refuse_type(Devices *devices, const ConfigNode *item, Slice type) {
        return error_set(devices->error, -EINVAL, "line %u: the type \"%.64s\" is not supported", item->line,
                         type.data);
}

/* The machine's name servers go to each device that has a static address and none of its own. Returns whether any has one. */
static bool share_dns(Devices *devices, const Device *shared, bool also_dhcp) {
        bool any = false;

        for (size_t i = 0; i < devices->length; i++) {
                Device *device = &devices->items[i];

                if (device->left_out || !(also_dhcp ? device_is_addressed(device) : device->has_address))
                        continue;
                any = true;
                if (!device->has_dns)
                        (void)buffer_append(&device->network, buffer_data(&shared->network),
                                            buffer_length(&shared->network));
        }
        return any;
}

/* ---- version 1 ---- */

/* cloud-init documents these keys, and loses them on the way to netplan. Somebody who compares the two may wonder. */
static int warn_of_extra(Devices *devices, const ConfigNode *map, const char *key) {
        const ConfigEntry *entry = config_peek(map, key);

        if (!entry || (entry->value->kind == CONFIG_SCALAR ? config_is_null(entry->value) : entry->value->length == 0))
                return 0;
        return planner_warn(devices->planner,
                            NETWORK_DOCUMENT "line %u: \"%s\" is carried out here, although cloud-init with netplan "
                                             "would drop it",
                            entry->line, entry->written);
}

static int read_subnet(Devices *devices, Device *device, const ConfigNode *subnet) {
        Slice type = text_of(subnet, "type");
        const ConfigEntry *control = config_peek(subnet, "control");
        int r = setting_check_map(subnet, devices->error);

        if (r < 0)
                return r;
        pass_over(subnet, "ipv4 ipv6");
        if (control && control->value->kind == CONFIG_SCALAR && is_one_of(control->value->text, "auto hotplug"))
                config_use(control);
        if (is_one_of(type, "static static6"))
                r = read_static(devices, device, subnet, "address");
        else if (take_dynamic(device, type) || is_one_of(type, "manual"))
                r = warn_of_extra(devices, subnet, "routes") ?: warn_of_extra(devices, subnet, "dns_nameservers")
                                                             ?: warn_of_extra(devices, subnet, "dns_search");
        else
                r = refuse_type(devices, subnet, type);
        return r ?: device_read_sections(devices, device, subnet, "routes", format_route)
                 ?: device_read_dns(devices, device, subnet, "dns_nameservers", "dns_search");
}

static int read_kind(Devices *devices, Device *device) {
        const ConfigNode *node = device->node;
        int r;

        if (device->kind == DEVICE_CARD) {
                r = setting_mac(node, "mac_address", &device->match_mac, devices->error);
                return r < 0 || !device->match_mac ? r : device_set_name(devices, device, device->id);
        }
        if (device->kind == DEVICE_VLAN)
                r = device_read_vlan(devices, device, "vlan_id", "vlan_link");
        else
                r = device_add_members(devices, device, node,
                                       device->kind == DEVICE_BOND ? "bond_interfaces" : "bridge_interfaces")
                            ?: device_read_parameters(devices, device, "params");
        return r ?: setting_mac(node, "mac_address", &device->mac, devices->error)
                 ?: device_set_name(devices, device, device->id);
}

static int read_device(Devices *devices, const ConfigNode *node, Device **ret) {
        Slice type = text_of(node, "type");
        int kind = slice_find_word(slice_from("physical bond bridge vlan"), ' ', type); /* in the order of DeviceKind */
        const ConfigNode *subnets = NULL;
        Error *error = devices->error;
        int r;

        if (kind < 0 && !config_peek(node, "name"))
                return setting_check_map(node, error) ?: refuse_type(devices, node, type);
        r = devices_define(devices, text_of(node, "name").data, node, kind < 0 ? DEVICE_CARD : (DeviceKind)kind, ret);
        if (r < 0)
                return r;
        if (kind < 0)
                return refuse_type(devices, node, type);
        pass_over(node, "id");
        r = read_kind(devices, *ret)
                    ?: value_number(node, "mtu", UINT16_MAX + 1, &(*ret)->mtu, error)
                    ?: value_bool(node, "optional", &(*ret)->optional, error)
                    ?: settings_read(node, device_settings, &(*ret)->network, error)
                    ?: setting_node(node, "subnets", CONFIG_SEQUENCE, &subnets, error);
        for (size_t i = 0; subnets && i < subnets->length && r == 0; i++)
                r = read_subnet(devices, *ret, subnets->entries[i].value);
        return r;
}

static int read_nameserver(Devices *devices, const ConfigNode *node, Device *shared) {
        Slice id = text_of(node, "interface");
        Device *device = id.length > 0 ? devices_find(devices, id.data) : shared;

        if (!device)
                return error_set(devices->error, -EINVAL, "line %u: there is no interface \"%.64s\"", node->line,
                                 id.data);
        if (device == shared)
                shared->node = node;
        return warn_of_extra(devices, node, "interface") ?: device_read_dns(devices, device, node, "address", "search");
}

static void forget_dns(Device *shared) {
        buffer_deinit(&shared->network);
}

int devices_read_version_1(Devices *devices, const ConfigNode *config) {
        _cleanup_(forget_dns) Device shared = {0};
        const ConfigNode *list;
        int r = setting_node(config, "config", CONFIG_SEQUENCE, &list, devices->error);

        /* Name servers come second, as they may name a device that is defined behind them. */
        for (int pass = 0; pass < 2; pass++)
                for (size_t i = 0; list && i < list->length && r == 0; i++) {
                        const ConfigNode *node = list->entries[i].value;
                        Slice type = text_of(node, "type");
                        Device *device = NULL;

                        if (is_one_of(type, "nameserver") != (pass == 1))
                                continue;
                        /* systemd sets the loopback device up; any other key of it is reported. */
                        if (is_one_of(type, "loopback"))
                                pass_over(node, "name");
                        else
                                r = pass == 1 ? read_nameserver(devices, node, &shared)
                                              : read_device(devices, node, &device);
                        r = devices_tolerate_device(devices, r, node, device);
                }
        if (r < 0 || share_dns(devices, &shared, false) || !share_dns(devices, &shared, true))
                return r ?: buffer_failed(&shared.network);
        return warn_of_extra(devices, shared.node, config_peek(shared.node, "address") ? "address" : "search")
                       ?: buffer_failed(&shared.network);
}

/* ---- OpenStack ---- */

static int read_services(Devices *devices, Device *device, const ConfigNode *map) {
        const ConfigNode *list;
        int r = setting_node(map, "services", CONFIG_SEQUENCE, &list, devices->error);

        for (size_t i = 0; list && i < list->length && r == 0; i++)
                if (is_one_of(text_of(list->entries[i].value, "type"), "dns"))
                        r = device_read_dns(devices, device, list->entries[i].value, "address", "search");
        return devices_tolerate(devices, r, NULL, "it");
}

/* What a network with DHCP has besides its type is left to the DHCP server, and is reported. */
static int read_network(Devices *devices, Device *device, const ConfigNode *network) {
        Slice type = text_of(network, "type");
        const ConfigNode *routes;
        int r;

        pass_over(network, "id network_id");
        if (is_one_of(type, "ipv6 static6 ipv6_dhcp ipv6_dhcpv6-stateful"))
                (void)buffer_printf(&device->network, "IPv6AcceptRA=%s\n",
                                    is_one_of(type, "ipv6 static6") ? "no" : "yes");
        if (take_dynamic(device, type))
                return 0;
        if (!is_one_of(type, "ipv4 ipv6 static static6"))
                return refuse_type(devices, network, type);
        r = read_static(devices, device, network, "ip_address")
                    ?: device_read_sections(devices, device, network, "routes", format_route);
        routes = config_child(network, "routes");
        for (size_t i = 0; routes && i < routes->length && r == 0; i++)
                r = read_services(devices, device, routes->entries[i].value);
        return r ?: read_services(devices, device, network)
                 ?: device_read_dns(devices, device, network, "dns_nameservers", "dns_search");
}

/* A card keeps its name unless the link has one. Bonds are numbered, and VLANs are named when all links are known. */
static int read_link(Devices *devices, const ConfigNode *link, unsigned *bonds, Device **ret) {
        Slice type = text_of(link, "type"), name;
        DeviceKind kind = is_one_of(type, "bond") ? DEVICE_BOND : is_one_of(type, "vlan") ? DEVICE_VLAN : DEVICE_CARD;
        Error *error = devices->error;
        char numbered[32];
        Device *device;
        int r = setting_check_map(link, error) ?: devices_define(devices, text_of(link, "id").data, link, kind, ret);

        if (r < 0)
                return r;
        device = *ret;
        assert(device);
        pass_over(link, kind == DEVICE_VLAN ? "vif_id ethernet_mac_address" : "vif_id");
        if (kind == DEVICE_VLAN) {
                r = device_read_vlan(devices, device, "vlan_id", "vlan_link")
                            ?: setting_mac(link, "vlan_mac_address", &device->mac, error);
        } else if (kind == DEVICE_BOND) {
                (void)snprintf(numbered, sizeof(numbered), "bond%u", (*bonds)++);
                r = device_add_members(devices, device, link, "bond_links")
                            ?: device_set_name(devices, device, numbered)
                            ?: settings_read(link, bond_settings, &device->netdev, error)
                            ?: setting_mac(link, "ethernet_mac_address", &device->mac, error);
        } else {
                name = text_of(link, "name");
                device->named_by_mac = device->has_match = true;
                r = setting_mac(link, "ethernet_mac_address", &device->match_mac, error);
                if (r == 0 && !device->match_mac && name.length == 0)
                        return error_set(error, -EINVAL, "line %u: the link has no ethernet_mac_address", link->line);
                if (r == 0 && name.length > 0)
                        r = device_set_name(devices, device, name.data);
                if (!device->match_mac)
                        device->match_name = name.data;
        }
        return r ?: value_number(link, "mtu", UINT16_MAX + 1, &device->mtu, error);
}

/* cloud-init's name is PARENT.NUMBER. The name that the kernel has given to a card is not known to a plan. */
static int name_vlan(Devices *devices, Device *vlan) {
        const Device *parent = vlan->parent;
        uint64_t number = 0;
        char name[64];
        int r = value_number(vlan->node, "vlan_id", UINT16_MAX, &number, devices->error);

        if (parent->name)
                (void)snprintf(name, sizeof(name), "%s.%ju", parent->name, (uintmax_t)number);
        else
                (void)snprintf(name, sizeof(name), "vlan%td.%ju", parent - devices->items, (uintmax_t)number);
        r = r ?: device_set_name(devices, vlan, name);
        if (r < 0 || parent->name)
                return r;
        return planner_warn(devices->planner,
                            NETWORK_DOCUMENT "line %u: the VLAN %s is named %s, and not after its card", vlan->line,
                            vlan->id, name);
}

int devices_read_openstack(Devices *devices, const ConfigNode *root) {
        _cleanup_(forget_dns) Device shared = {0};
        const ConfigNode *links = NULL, *networks = NULL;
        unsigned bonds = 0;
        int r = setting_node(root, "links", CONFIG_SEQUENCE, &links, devices->error)
                        ?: setting_node(root, "networks", CONFIG_SEQUENCE, &networks, devices->error);

        for (size_t i = 0; links && i < links->length && r == 0; i++) {
                Device *device = NULL;

                r = read_link(devices, links->entries[i].value, &bonds, &device);
                r = devices_tolerate_device(devices, r, links->entries[i].value, device);
        }
        for (size_t i = 0; i < devices->length && r == 0; i++) {
                Device *device = &devices->items[i];

                if (!device->node)
                        r = error_set(devices->error, -EINVAL, "line %u: there is no link \"%s\"", device->line,
                                      device->id);
                else if (device->kind == DEVICE_VLAN && !device->left_out)
                        r = name_vlan(devices, device);
                r = devices_tolerate_device(devices, r, NULL, device);
        }
        for (size_t i = 0; networks && i < networks->length && r == 0; i++) {
                const ConfigNode *network = networks->entries[i].value;
                Slice id = text_of(network, "link");
                Device *device = devices_find(devices, id.data);

                r = device ? read_network(devices, device, network)
                           : error_set(devices->error, -EINVAL, "line %u: there is no link \"%.64s\"", network->line,
                                       id.data);
                r = devices_tolerate_device(devices, r, network, device);
        }
        r = r ?: read_services(devices, &shared, root);
        (void)share_dns(devices, &shared, false); /* OpenStack's DHCP server names the same servers. */
        return r ?: buffer_failed(&shared.network);
}
