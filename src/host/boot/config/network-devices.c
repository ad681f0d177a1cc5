/* The list of network devices: how they refer to each other, what the formats share, and what is left out. */
#include "host/boot/config/network-devices.h"

#include <assert.h>
#include <errno.h>

#include "host/boot/config/network-settings.h"
#include "host/boot/config/values.h"

#define DEVICE_ID_MAX ((size_t)100)
#define VLAN_ID_MAX 4094

void devices_deinit(Devices *devices) {
        for (size_t i = 0; i < devices->length; i++) {
                Device *device = &devices->items[i];
                Buffer *buffers[] = {&device->match_drivers, &device->netdev, &device->link,    &device->network,
                                     &device->dhcp,          &device->port,   &device->sections};

                for (size_t j = 0; j < ARRAY_SIZE(buffers); j++)
                        buffer_deinit(buffers[j]);
                free(device->match_mac);
                free(device->name);
                free(device->mac);
        }
        free(devices->items);
        *devices = (Devices){0};
}

Device *devices_find(const Devices *devices, const char *id) {
        for (size_t i = 0; i < devices->length; i++)
                if (str_equals(devices->items[i].id, id))
                        return &devices->items[i];
        return NULL;
}

int devices_refer(Devices *devices, const char *id, unsigned line, Device **ret) {
        Device *device = devices_find(devices, id);

        if (device) {
                *ret = device;
                return 0;
        }
        /* The ID becomes part of a file's name. */
        if (!setting_is_word(slice_from(id)) || strchr(id, '/') || strlen(id) > DEVICE_ID_MAX)
                return error_set(devices->error, -EINVAL,
                                 "line %u: \"%.64s\" cannot name an interface: use one word without quotes or slashes",
                                 line, id);
        if (devices->length == NETWORK_INTERFACES_MAX)
                return error_set(devices->error, -EINVAL, "line %u: there are more than %zu interfaces", line,
                                 NETWORK_INTERFACES_MAX);
        if (!devices->items)
                devices->items = calloc(NETWORK_INTERFACES_MAX, sizeof(*devices->items));
        if (!devices->items)
                return -ENOMEM;
        *ret = &devices->items[devices->length++];
        **ret = (Device){.id = id, .line = line};
        return 0;
}

int devices_define(Devices *devices, const char *id, const ConfigNode *node, DeviceKind kind, Device **ret) {
        Device *device = NULL;
        int r = devices_refer(devices, id, node->line, &device);

        if (r < 0)
                return r;
        assert(device);
        if (device->node)
                return error_set(devices->error, -EINVAL, "line %u: %s is already defined in line %u", node->line, id,
                                 device->line);
        device->node = node;
        device->line = node->line;
        device->kind = kind;
        *ret = device;
        return 0;
}

int devices_tolerate(Devices *devices, int r, const ConfigNode *item, const char *what) {
        Error why;

        if (r != -EINVAL)
                return r;
        why = *devices->error;
        r = error_set(devices->error, r, NETWORK_DOCUMENT "%s; %s is left out", why.text, what);
        return planner_tolerate_item(devices->planner, r, item, NULL);
}

int devices_tolerate_device(Devices *devices, int r, const ConfigNode *item, Device *device) {
        if (r < 0 && device)
                device->left_out = true;
        return devices_tolerate(devices, r, item, device ? device->id : "this entry");
}

static int check_name(Devices *devices, const Device *device, const char *name) {
        size_t length = strlen(name);

        if (setting_is_word(slice_from(name)) && length <= NETWORK_NAME_MAX && !strpbrk(name, "/:%*?[]!") &&
            strspn(name, "0123456789") < length && name[0] != '.' && name[0] != '-')
                return 0;
        return error_set(devices->error, -EINVAL,
                         "line %u: \"%.64s\" cannot be the name of an interface: use at most %zu letters, digits, "
                         "dots and dashes",
                         device->line, name, NETWORK_NAME_MAX);
}

int device_set_name(Devices *devices, Device *device, const char *name) {
        int r = check_name(devices, device, name);

        assert(!device->name);
        if (r < 0)
                return r;
        for (size_t i = 0; i < devices->length; i++)
                if (devices->items[i].name && str_equals(devices->items[i].name, name))
                        return error_set(devices->error, -EINVAL, "line %u: line %u already gives the name %s",
                                         device->line, devices->items[i].line, name);
        device->name = strdup(name);
        return device->name ? 0 : -ENOMEM;
}

/* ---- what the formats share ---- */

int device_add_members(Devices *devices, Device *device, const ConfigNode *map, const char *key) {
        const ConfigNode *list;
        int r = setting_node(map, key, CONFIG_SEQUENCE, &list, devices->error);

        for (size_t i = 0; list && i < list->length; i++) {
                const ConfigNode *one = list->entries[i].value;
                Device *member = NULL;

                r = devices_refer(devices, one->kind == CONFIG_SCALAR ? one->text.data : "", one->line, &member);
                if (r < 0)
                        return r;
                assert(member);
                if (member->master && member->master != device)
                        return error_set(devices->error, -EINVAL, "line %u: %s is already a member of %s", one->line,
                                         member->id, member->master->id);
                member->master = device;
        }
        return r;
}

static int find_member(Devices *devices, const Device *device, const char *id, unsigned line, Device **ret) {
        *ret = devices_find(devices, id);
        if (*ret && (*ret)->master == device)
                return 0;
        return error_set(devices->error, -EINVAL, "line %u: \"%.64s\" is not a member of %s", line, id, device->id);
}

static int read_primary(Devices *devices, Device *bond, const ConfigNode *parameters) {
        const char *key = config_peek(parameters, "primary") ? "primary" : "bond_primary";
        Slice id = {"", 0};
        Device *member;
        int r = value_text(parameters, key, &id, devices->error);

        if (r < 0 || id.length == 0)
                return r;
        r = find_member(devices, bond, id.data, parameters->line, &member);
        return r < 0 ? r : buffer_append_string(&member->network, "PrimarySlave=yes\n");
}

/* Version 2 has a mapping of members to numbers, and version 1 a list of texts such as "eth0 50". */
static int read_ports(Devices *devices, Device *bridge, const ConfigNode *parameters, const Setting *setting) {
        const ConfigEntry *ports = config_entry(parameters, setting->key) ?: config_entry(parameters, setting->old_key);

        if (ports && ports->value->kind == CONFIG_SCALAR && !config_is_null(ports->value))
                return value_refuse(ports, "a number for each member", devices->error);
        for (size_t i = 0; ports && i < ports->value->length; i++) {
                const ConfigEntry *port = &ports->value->entries[i];
                Slice number = port->value->kind == CONFIG_SCALAR ? port->value->text : slice_from(""), name;
                _cleanup_free_ char *id = NULL;
                uint64_t value;
                Device *member;
                int r;

                config_use(port);
                if (port->name)
                        name = slice_from(port->written);
                else
                        (void)slice_split(&number, ' ', &name);
                id = slice_dup(name);
                r = id ? find_member(devices, bridge, id, port->line, &member) : -ENOMEM;
                if (r < 0)
                        return r;
                if (!number.data || str_parse_u64(slice_trim(number), setting->max, &value) < 0)
                        return error_set(devices->error, -EINVAL, "line %u: %s must be a whole number from 0 to %ju",
                                         port->line, ports->written, (uintmax_t)setting->max);
                if (value > 0)
                        (void)buffer_printf(&member->port, "%s=%ju\n", setting->unit_key, (uintmax_t)value);
        }
        return 0;
}

int device_read_parameters(Devices *devices, Device *device, const char *key) {
        static const Setting cost = {"path_cost", "Cost", SETTING_POSITIVE, NULL, UINT16_MAX, "bridge_pathcost"};
        static const Setting priority = {"port_priority", "Priority", SETTING_POSITIVE, NULL, 63, "bridge_portprio"};
        const ConfigNode *parameters;
        int r = setting_node(device->node, key, CONFIG_MAP, &parameters, devices->error);
        bool has_any = str_equals(key, "parameters"); /* cloud-init drops those of version 1 if it knows none of them */

        if (!parameters)
                return r;
        r = settings_read(parameters, device->kind == DEVICE_BOND ? bond_settings : bridge_settings, &device->netdev,
                          devices->error);
        if (r < 0)
                return r;
        if (device->kind == DEVICE_BOND)
                return read_primary(devices, device, parameters);
        r = read_ports(devices, device, parameters, &cost);
        if (r < 0)
                return r;
        r = read_ports(devices, device, parameters, &priority);
        if (r < 0)
                return r;
        /* netplan turns the spanning tree on as soon as a bridge has any parameter. */
        for (size_t i = 0; i < parameters->length; i++)
                has_any = has_any || parameters->entries[i].used;
        if (has_any && !strstr(buffer_string(&device->netdev) ?: "", "STP="))
                return buffer_append_string(&device->netdev, "STP=yes\n");
        return 0;
}

int device_read_vlan(Devices *devices, Device *device, const char *id_key, const char *link_key) {
        uint64_t id = UINT64_MAX;
        Slice link = {"", 0};
        int r = value_text(device->node, link_key, &link, devices->error);

        if (r < 0)
                return r;
        r = link.length > 0 ? devices_refer(devices, link.data, device->line, &device->parent) : 0;
        if (r < 0)
                return r;
        r = value_number(device->node, id_key, VLAN_ID_MAX, &id, devices->error);
        if (r < 0)
                return r;
        if (id == UINT64_MAX || !device->parent)
                return error_set(devices->error, -EINVAL, "line %u: a VLAN needs %s and %s", device->line, id_key,
                                 link_key);
        return buffer_printf(&device->netdev, "Id=%ju\n", (uintmax_t)id);
}

static int add_dns_word(Devices *devices, Device *device, Slice word, bool is_server) {
        _cleanup_string_list_ StringList address = {0};
        int r = is_server ? ip_add(&address, word, devices->error) : 0;

        if (r < 0)
                return r;
        if (!setting_is_word(word))
                return error_set(devices->error, -EINVAL, "\"%.*s\" is not a domain",
                                 (int)min_of(word.length, (size_t)64), word.data);
        device->has_dns = true;
        if (is_server)
                return buffer_printf(&device->network, "DNS=%s\n", address.items[0]);
        return buffer_printf(&device->network, "Domains=%.*s\n", (int)word.length, word.data);
}

/* A list, or a text with blanks. */
static int read_dns_words(Devices *devices, Device *device, const ConfigNode *map, const char *key, bool is_server) {
        _cleanup_string_list_ StringList texts = {0};
        const ConfigEntry *entry = key ? config_peek(map, key) : NULL;
        int r;

        if (!entry)
                return 0;
        r = value_texts(map, key, &texts, devices->error);
        if (r < 0)
                return devices_tolerate(devices, r, NULL, "it");
        for (size_t i = 0; i < texts.length; i++)
                for (Slice rest = slice_from(texts.items[i]), word; slice_split(&rest, ' ', &word);) {
                        r = word.length > 0 ? add_dns_word(devices, device, word, is_server) : 0;
                        r = devices_tolerate(devices, setting_at_line(entry->line, r, devices->error), NULL, "it");
                        if (r < 0)
                                return r;
                }
        return 0;
}

int device_read_dns(Devices *devices, Device *device, const ConfigNode *map, const char *key, const char *search_key) {
        int r = read_dns_words(devices, device, map, key, true);

        return r < 0 ? r : read_dns_words(devices, device, map, search_key, false);
}

int device_format_route(Devices *devices, unsigned line, Slice to, Slice via, Buffer *text) {
        _cleanup_string_list_ StringList both = {0};
        bool via_ipv6 = via.length > 0 && memchr(via.data, ':', via.length);
        int r;

        if (slice_equals(to, slice_from("default")))
                to = slice_from(via_ipv6 ? "::/0" : "0.0.0.0/0");
        r = ip_add_cidr(&both, to, true, devices->error);
        if (r < 0)
                return setting_at_line(line, r, devices->error);
        (void)buffer_printf(text, "\n[Route]\nDestination=%s\n", both.items[0]);
        if (via.length == 0)
                return buffer_failed(text);
        r = ip_add(&both, via, devices->error);
        if (r < 0)
                return setting_at_line(line, r, devices->error);
        if (via_ipv6 != (strchr(both.items[0], ':') != NULL))
                return error_set(devices->error, -EINVAL,
                                 "line %u: the route to %s and its gateway %s mix IPv4 and IPv6", line, both.items[0],
                                 both.items[1]);
        return buffer_printf(text, "Gateway=%s\n", both.items[1]);
}

int device_add_gateway(Devices *devices, Device *device, unsigned line, Slice via, bool on_link) {
        size_t length = buffer_length(&device->sections);
        int r = device_format_route(devices, line, slice_from("default"), via, &device->sections);

        if (r < 0) {
                buffer_truncate(&device->sections, length);
                return devices_tolerate(devices, r, NULL, "the gateway");
        }
        return buffer_append_string(&device->sections, on_link ? "GatewayOnLink=yes\n" : "");
}

int device_read_sections(Devices *devices, Device *device, const ConfigNode *map, const char *key,
                         SectionFormat format) {
        const ConfigNode *list;
        int r = setting_node(map, key, CONFIG_SEQUENCE, &list, devices->error);

        if (!list)
                return devices_tolerate(devices, r, NULL, "it");
        for (size_t i = 0; i < list->length; i++) {
                const ConfigNode *item = list->entries[i].value;
                size_t length = buffer_length(&device->sections);

                r = setting_check_map(item, devices->error) ?: format(devices, item, &device->sections);
                if (r < 0)
                        buffer_truncate(&device->sections, length);
                r = devices_tolerate(devices, r, item, "this entry");
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- what is left out ---- */

static bool stands_on(const Device *above, const Device *below) {
        return above->parent == below || below->master == above;
}

/* Counts the devices above each one. Those that are in a cycle, or below one, never come to rest. */
static void find_depths(Devices *devices) {
        for (unsigned round = 0; round <= NETWORK_DEPTH_MAX; round++)
                for (size_t i = 0; i < devices->length; i++) {
                        Device *device = &devices->items[i];

                        if (device->left_out)
                                continue;
                        if (device->master && !device->master->left_out)
                                device->depth = max_of(device->depth, device->master->depth + 1);
                        if (device->parent)
                                device->parent->depth = max_of(device->parent->depth, device->depth + 1);
                }
}

/* The device that is left out and makes this one useless, or NULL. */
static const Device *find_loss(const Devices *devices, const Device *device) {
        const Device *lost_below = NULL, *lost_above = NULL;
        bool has_below = false, has_above = false;

        for (size_t i = 0; i < devices->length; i++) {
                const Device *other = &devices->items[i];

                if (stands_on(device, other) && other->left_out)
                        lost_below = other;
                if (stands_on(other, device) && other->left_out)
                        lost_above = other;
                has_below = has_below || (stands_on(device, other) && !other->left_out);
                has_above = has_above || (stands_on(other, device) && !other->left_out);
        }
        if (lost_below && !has_below)
                return lost_below;
        return has_above || device_is_addressed(device) ? NULL : lost_above;
}

/* A unit without addresses takes the place of the machine's default, so a mistyped key would cut the machine off. */
static int check_purpose(Devices *devices, const Device *device) {
        if (device_is_addressed(device) || device->depth > 0)
                return 0;
        for (size_t i = 0; i < device->node->length; i++) {
                const ConfigEntry *entry = &device->node->entries[i];

                if (!entry->used && !entry->hidden)
                        return error_set(devices->error, -EINVAL,
                                         "line %u: without \"%.64s\" the interface would have no address", entry->line,
                                         entry->written);
        }
        return 0;
}

static int check_device(Devices *devices, Device *device) {
        if (device->depth > NETWORK_DEPTH_MAX)
                return error_set(devices->error, -EINVAL,
                                 "line %u: interfaces are nested in a cycle or more than %u levels deep", device->line,
                                 NETWORK_DEPTH_MAX);
        if (device->kind == DEVICE_CARD && !device->match_name && !device->match_mac && !device->has_match) {
                device->match_name = device->id;
                if (check_name(devices, device, device->id) < 0)
                        return -EINVAL;
        }
        if (device->node)
                return check_purpose(devices, device);
        return planner_warn(devices->planner,
                            NETWORK_DOCUMENT "line %u: %s is not defined, and is taken for the card of that name",
                            device->line, device->id);
}

static int leave_out_useless(Devices *devices) {
        for (size_t i = 0; i < devices->length;) {
                Device *device = &devices->items[i++];
                const Device *lost = device->left_out ? NULL : find_loss(devices, device);
                int r;

                if (!lost)
                        continue;
                r = error_set(devices->error, -EINVAL, "line %u: %s is of no use without %s", device->line, device->id,
                              lost->id);
                r = devices_tolerate_device(devices, r, NULL, device);
                if (r < 0)
                        return r;
                i = 0; /* Others may depend on this one. */
        }
        return 0;
}

/* What was meant to use the cards may be among what is reported, such as a mistyped "bridges". */
static int leave_out_idle_cards(Devices *devices) {
        for (size_t i = 0; i < devices->length; i++) {
                const Device *card = &devices->items[i];

                if (card->kind == DEVICE_CARD && !card->left_out && (device_is_addressed(card) || card->depth > 0))
                        return 0;
        }
        for (size_t i = 0; i < devices->length; i++) {
                Device *card = &devices->items[i];
                int r;

                if (card->kind != DEVICE_CARD || card->left_out)
                        continue;
                r = error_set(devices->error, -EINVAL, "line %u: no card would have an address", card->line);
                r = devices_tolerate_device(devices, r, NULL, card);
                if (r < 0)
                        return r;
        }
        return 0;
}

int devices_settle(Devices *devices, bool flawed) {
        find_depths(devices);
        for (size_t i = 0; i < devices->length; i++) {
                Device *device = &devices->items[i];
                int r = device->left_out ? 0 : check_device(devices, device);

                r = devices_tolerate_device(devices, r, NULL, device);
                if (r < 0)
                        return r;
        }
        return leave_out_useless(devices) ?: flawed ? leave_out_idle_cards(devices) : 0;
}
