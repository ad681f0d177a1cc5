/*
 * Makes the steps for the devices of a network configuration: networkd's units in /run, and a script that gives the cards
 * their names. The units begin with two digits, so they sort before the machine's defaults.
 */
#include <assert.h>
#include <errno.h>
#include <fnmatch.h>

#include "host/boot/config/network-devices.h"
#include "host/boot/config/shell.h"

/* Devices that take over the hardware address of the card below them. */
#define BORROWERS "bond bridge vlan ipvlan ipvtap macvlan macvtap team"

/*
 * udev names a card only when it appears, which was long before this plan. Cards under another device than a bond or bridge
 * are the hidden halves of Azure's and virtio's paired cards, and have the address of the visible half. The arguments of
 * name_card are the new name, and the hardware address, name and drivers to match.
 */
static const char rename_functions[] =
        "move() {\n"
        "  ip link set dev \"$1\" name \"$2\" 2>/dev/null && return\n"
        "  ip link set dev \"$1\" down || return\n"
        "  ip link set dev \"$1\" name \"$2\" && ip link set dev \"$2\" up && return\n"
        "  ip link set dev \"$1\" up\n"
        "  return 1\n"
        "}\n"
        "matches() {\n"
        "  [ -f \"$1/address\" ] && [ \"${1##*/}\" != lo ] || return\n"
        "  for lower in \"$1\"/lower_*; do [ ! -e \"$lower\" ] || [ -e \"$1/device\" ] || return; done\n"
        "  ! grep -Eqx 'DEVTYPE=(bond|bridge|vlan)' \"$1/uevent\" || return\n"
        "  [ ! -e \"$1/master\" ] || [ -e \"$1/bonding_slave\" ] || [ -e \"$1/brport\" ] || return\n"
        "  address=$(cat \"$1/bonding_slave/perm_hwaddr\" 2>/dev/null || cat \"$1/address\")\n"
        "  [ \"${2:-$address}\" = \"$address\" ] || ip link show dev \"${1##*/}\" | grep -q \"permaddr $2\" || return\n"
        "  case ${1##*/} in ${3:-*}) ;; *) return 1 ;; esac\n"
        "  [ -n \"$4\" ] || return 0\n"
        "  driver=$(readlink \"$1/device/driver\") || { [ -n \"$2\" ]; return; }\n"
        "  (set -f; for pattern in $4; do case ${driver##*/} in $pattern) exit 0 ;; esac; done; exit 1)\n"
        "}\n"
        "name_card() {\n"
        "  new=/sys/class/net/$1\n"
        "  if [ -e \"$new\" ] && { [ -z \"$2\" ] || matches \"$new\" \"$2\"; }; then return; fi\n"
        "  for card in /sys/class/net/*; do\n"
        "    matches \"$card\" \"$2\" \"$3\" \"$4\" || continue\n"
        "    [ ! -e \"$new\" ] || move \"$1\" \"renamed$(cat \"$new/ifindex\")\"\n"
        "    move \"${card##*/}\" \"$1\" || status=1\n"
        "    return\n"
        "  done\n"
        "  echo \"no network card is there to be named $1; check its match in the network configuration\" >&2\n"
        "}\n"
        "status=0\n";

static void add_lines(Buffer *to, const char *heading, const Buffer *lines) {
        if (buffer_length(lines) == 0)
                return;
        (void)buffer_append_string(to, heading);
        (void)buffer_append(to, buffer_data(lines), buffer_length(lines));
}

static Device *master_of(const Device *device) {
        return device->master && !device->master->left_out ? device->master : NULL;
}

static bool is_renamed(const Device *device) {
        return device->kind == DEVICE_CARD && device->name && !device->left_out &&
               (device->match_mac || !device->match_name || !str_equals(device->match_name, device->name));
}

/* ---- the names of the units ---- */

static bool may_take_card_of(const Device *broad, const Device *other) {
        const char *name = other->name ?: other->match_name;

        if (broad == other || broad->left_out || other->left_out || broad->kind != DEVICE_CARD ||
            other->kind != DEVICE_CARD || broad->match_mac || broad->name)
                return false;
        if (!broad->match_name)
                return true;
        return strpbrk(broad->match_name, "*?[") && (!name || fnmatch(broad->match_name, name, 0) == 0);
}

/* What the released names of the units have: the name in the file, or OpenStack's hardware address. */
static const char *unit_key(const Device *device) {
        if (device->named_by_mac && device->match_mac)
                return device->match_mac;
        return device->kind == DEVICE_CARD ? device->match_name ?: device->id : device->name;
}

/* Where two entries may match one card, the first ID in the alphabet wins with netplan, so the units are named by ID. */
static bool needs_order(const Devices *devices) {
        for (const Device *a = devices->items; a < devices->items + devices->length; a++)
                for (const Device *b = devices->items; b < devices->items + devices->length; b++)
                        if (may_take_card_of(a, b) ||
                            (a != b && !a->left_out && !b->left_out && str_equals(unit_key(a), unit_key(b))))
                                return true;
        return false;
}

static int add_unit(Devices *devices, const Device *device, bool ordered, const char *suffix, Buffer *text) {
        _cleanup_free_ char *path = str_printf("/run/systemd/network/%02x-%s.%s", ordered ? 0 : device->depth,
                                               ordered ? device->id : unit_key(device), suffix);

        if (!path || buffer_failed(text) < 0)
                return -ENOMEM;
        devices->planner->reload = devices->planner->network = true;
        return buffer_length(text) > 0 ? planner_add_file(devices->planner, 0, path, buffer_steal_string(text, NULL))
                                       : 0;
}

/* ---- their texts ---- */

static void format_drivers(const Device *device, Buffer *to) {
        add_lines(to, "Driver=", &device->match_drivers);
        if (buffer_length(&device->match_drivers) > 0)
                (void)buffer_append_byte(to, '\n');
}

/*
 * A card that is found by its hardware address is matched by that alone, so it works even if it cannot be renamed. Only real
 * cards have a permanent address, so that is used only where the current one changes.
 */
static void format_match(const Device *device, Buffer *to) {
        const Device *master = master_of(device);
        const char *name = device->name && !device->match_mac ? device->name : device->name ? NULL : device->match_name;

        (void)buffer_append_string(to, "[Match]\n");
        if (name)
                (void)buffer_printf(to, "Name=%s\n", name);
        format_drivers(device, to);
        if (device->match_mac && (device->mac || (master && master->kind == DEVICE_BOND)))
                (void)buffer_printf(to, "PermanentMACAddress=%s\n", device->match_mac);
        else if (device->match_mac)
                (void)buffer_printf(to, "MACAddress=%s\nKind=!" BORROWERS "\n", device->match_mac);
        else if (!name && buffer_length(&device->match_drivers) == 0)
                (void)buffer_append_string(to, "Type=ether\nKind=!*\n");
}

static void format_mac_and_mtu(const Device *device, Buffer *to) {
        if (device->mac)
                (void)buffer_printf(to, "MACAddress=%s\n", device->mac);
        if (device->mtu > 0)
                (void)buffer_printf(to, "MTUBytes=%ju\n", (uintmax_t)device->mtu);
}

static void format_netdev(const Device *device, Buffer *to) {
        static const char *const kinds[][2] = {[DEVICE_BOND] = {"bond", "\n[Bond]\n"},
                                               [DEVICE_BRIDGE] = {"bridge", "\n[Bridge]\n"},
                                               [DEVICE_VLAN] = {"vlan", "\n[VLAN]\n"}};

        assert(device->kind != DEVICE_CARD && device->name);
        (void)buffer_printf(to, "[NetDev]\nKind=%s\nName=%s\n", kinds[device->kind][0], device->name);
        format_mac_and_mtu(device, to);
        add_lines(to, kinds[device->kind][1], &device->netdev);
}

/* For a card that is plugged in later. */
static void format_link(const Device *device, Buffer *to) {
        (void)buffer_append_string(to, "[Match]\nType=ether\nKind=!*\n");
        if (device->match_mac)
                (void)buffer_printf(to, "PermanentMACAddress=%s\n", device->match_mac);
        if (device->match_name)
                (void)buffer_printf(to, "OriginalName=%s\n", device->match_name);
        format_drivers(device, to);
        (void)buffer_printf(to, "\n[Link]\nName=%s\n", device->name);
}

static bool is_awaited(const Device *device) {
        return !device->left_out && !device->optional && device_is_addressed(device);
}

/* If no interface at all were required, the wait for the network would run into its time limit. */
static bool is_required(const Devices *devices, const Device *device) {
        for (size_t i = 0; i < devices->length; i++)
                if (is_awaited(&devices->items[i]))
                        return is_awaited(device);
        return true;
}

static void format_dhcp(Device *device, Buffer *to) {
        const char *given = buffer_string(&device->dhcp) ?: "";

        /* These two defaults are netplan's. Clouds depend on the second. */
        (void)buffer_printf(to, "\n[DHCP]\n%s%s%s", strstr(given, "RouteMetric=") ? "" : "RouteMetric=100\n",
                            device->mtu > 0 || strstr(given, "UseMTU=") ? "" : "UseMTU=yes\n", given);
}

static void format_network(const Devices *devices, Device *device, Buffer *to) {
        const Device *master = master_of(device);

        format_match(device, to);
        format_mac_and_mtu(device, &device->link);
        if (!is_required(devices, device))
                (void)buffer_append_string(&device->link, "RequiredForOnline=no\n");
        add_lines(to, "\n[Link]\n", &device->link);

        (void)buffer_append_string(to, "\n[Network]\n");
        if (device->dhcp4 || device->dhcp6)
                (void)buffer_printf(to, "DHCP=%s\n", !device->dhcp6 ? "ipv4" : device->dhcp4 ? "yes" : "ipv6");
        (void)buffer_printf(to, "LinkLocalAddressing=%s\n", master ? "no" : device->link_local ?: "ipv6");
        add_lines(to, "", &device->network);
        if (device->kind != DEVICE_CARD)
                (void)buffer_append_string(to, "ConfigureWithoutCarrier=yes\n");
        if (master)
                (void)buffer_printf(to, "%s=%s\n", master->kind == DEVICE_BOND ? "Bond" : "Bridge", master->name);
        for (const Device *vlan = devices->items; vlan < devices->items + devices->length; vlan++)
                if (vlan->parent == device && !vlan->left_out)
                        (void)buffer_printf(to, "VLAN=%s\n", vlan->name);

        if (master && master->kind == DEVICE_BRIDGE)
                add_lines(to, "\n[Bridge]\n", &device->port);
        add_lines(to, "", &device->sections);
        if (device->dhcp4 || device->dhcp6)
                format_dhcp(device, to);
}

static int plan_device(Devices *devices, Device *device, bool ordered) {
        _cleanup_buffer_ Buffer first = BUFFER_INIT, network = BUFFER_INIT;
        bool is_card = device->kind == DEVICE_CARD;

        if (!is_card)
                format_netdev(device, &first);
        else if (is_renamed(device))
                format_link(device, &first);
        format_network(devices, device, &network);
        if (buffer_failed(&device->match_drivers) || buffer_failed(&device->netdev) || buffer_failed(&device->link) ||
            buffer_failed(&device->network) || buffer_failed(&device->dhcp) || buffer_failed(&device->port) ||
            buffer_failed(&device->sections))
                return -ENOMEM;
        return add_unit(devices, device, ordered, is_card ? "link" : "netdev", &first)
                       ?: add_unit(devices, device, ordered, "network", &network);
}

static int plan_names(Devices *devices) {
        _cleanup_buffer_ Buffer script = BUFFER_INIT, what = BUFFER_INIT;

        for (size_t i = 0; i < devices->length; i++) {
                const Device *device = &devices->items[i];
                const Slice words[] = {slice_from(device->name ?: ""), slice_from(device->match_mac ?: ""),
                                       slice_from(device->match_name ?: ""),
                                       buffer_length(&device->match_drivers) > 0 ? buffer_slice(&device->match_drivers)
                                                                                 : slice_from("")};
                bool is_first = buffer_length(&script) == 0;

                if (!is_renamed(device))
                        continue;
                (void)buffer_printf(&what, "%s%s", is_first ? "give the network cards their names: " : ", ",
                                    device->name);
                (void)buffer_append_string(&script, is_first ? rename_functions : "");
                (void)shell_add_call("name_card", words, ARRAY_SIZE(words), &script);
        }
        if (buffer_length(&script) == 0)
                return buffer_failed(&script);
        (void)buffer_append_string(&script, "exit $status\n");
        if (buffer_failed(&script) < 0 || buffer_failed(&what) < 0 || !buffer_string(&what))
                return -ENOMEM;
        return planner_add_run(devices->planner, 0, buffer_string(&what), buffer_steal_string(&script, NULL));
}

int devices_plan(Devices *devices) {
        bool ordered = devices->length > 0 && needs_order(devices);

        for (size_t i = 0; i < devices->length; i++) {
                int r = devices->items[i].left_out ? 0 : plan_device(devices, &devices->items[i], ordered);

                if (r < 0)
                        return r;
        }
        return plan_names(devices);
}
