#pragma once
/*
 * The network as cloud-init's formats describe it: cards, and the bonds, bridges and VLANs on top of them. The readers of
 * version 1, version 2 and OpenStack's format fill one list of devices, mostly with finished lines of networkd's units.
 * network-units.c makes the steps from it. coreos-cloudinit's formats have a model of their own in network.h.
 *
 * Devices owns its devices. Texts that are const belong to the YAML tree. No function returns more than 0, so `a ?: b` ends at
 * the first error.
 */
#include "host/boot/config/planner.h"

#define NETWORK_DOCUMENT "network configuration, "

typedef enum DeviceKind {
        DEVICE_CARD,
        DEVICE_BOND,
        DEVICE_BRIDGE,
        DEVICE_VLAN,
} DeviceKind;

typedef struct Device Device;

struct Device {
        DeviceKind kind;
        const char *id;         /* how other devices refer to it */
        const ConfigNode *node; /* NULL: it is only referred to, and is taken for the card of that name */
        unsigned line;
        bool left_out; /* it gets no units, so the machine's own settings stay in force */

        bool has_match;         /* otherwise a card is found by its ID, unless it has a match_mac */
        const char *match_name; /* of a card; may be a pattern */
        char *match_mac;
        Buffer match_drivers; /* patterns, with blanks between them */
        char *name;           /* that it is given; NULL: a card keeps its name */
        bool named_by_mac;    /* its units have its hardware address in their names */

        Device *master; /* the bond or bridge that it is a member of */
        Device *parent; /* of a VLAN */
        unsigned depth; /* of the devices above it, once they are settled */

        char *mac; /* that it is given */
        uint64_t mtu;
        bool dhcp4, dhcp6, has_address, has_dns, optional;
        const char *link_local; /* NULL: the default */

        /* Lines of these sections: */
        Buffer netdev; /* [Bond], [Bridge] or [VLAN] of the .netdev unit */
        Buffer link, network, dhcp;
        Buffer port;     /* [Bridge] of a member */
        Buffer sections; /* whole ones: addresses, routes and rules */
};

typedef struct Devices {
        Planner *planner;
        Error *error;  /* the planner's */
        Device *items; /* they never move */
        size_t length;
} Devices;

static inline bool device_is_addressed(const Device *device) {
        return device->dhcp4 || device->dhcp6 || device->has_address;
}

void devices_deinit(Devices *devices);

/* NULL: no device has this ID. */
Device *devices_find(const Devices *devices, const char *id);

/* The device with this ID, which is added if it is new. -EINVAL, -ENOMEM. */
int devices_refer(Devices *devices, const char *id, unsigned line, Device **ret);

/* The same for the one place that defines it. -EINVAL: there is another. */
int devices_define(Devices *devices, const char *id, const ConfigNode *node, DeviceKind kind, Device **ret);

/* Takes the result of reading `item`. If it could not be understood, a problem says that `what` is left out: 0. */
int devices_tolerate(Devices *devices, int r, const ConfigNode *item, const char *what);

/* The same for a whole device, which may be NULL. */
int devices_tolerate_device(Devices *devices, int r, const ConfigNode *item, Device *device);

/*
 * Once all is read: also leaves out what is of no use without a device that is left out, and what would cut the machine off.
 * `flawed` says whether anything in the file has been reported.
 */
int devices_settle(Devices *devices, bool flawed);

/* Sets the name that the device is given. -EINVAL: the kernel or networkd would not take it. */
int device_set_name(Devices *devices, Device *device, const char *name);

/* Makes the devices that are listed under `key` members of the bond or bridge. */
int device_add_members(Devices *devices, Device *device, const ConfigNode *map, const char *key);

/* Reads the parameters of a bond or bridge, under their names of either version. Its members must be known. */
int device_read_parameters(Devices *devices, Device *device, const char *key);

/* Reads the number of a VLAN, and the device that it is on. */
int device_read_vlan(Devices *devices, Device *device, const char *id_key, const char *link_key);

/* Reads name servers and search domains. One that cannot be understood is left out alone. `search_key` may be NULL. */
int device_read_dns(Devices *devices, Device *device, const ConfigNode *map, const char *key, const char *search_key);

/* Begins a section [Route]. `to` is "default" or has a prefix length; `via` may be empty. */
int device_format_route(Devices *devices, unsigned line, Slice to, Slice via, Buffer *text);

/* Adds a default route. With `on_link` the gateway is reached directly, although it is in none of the device's subnets. */
int device_add_gateway(Devices *devices, Device *device, unsigned line, Slice via, bool on_link);

/* Adds a section for each mapping in the list under `key`. One that cannot be understood is left out alone. */
typedef int (*SectionFormat)(Devices *devices, const ConfigNode *item, Buffer *text);
int device_read_sections(Devices *devices, Device *device, const ConfigNode *map, const char *key,
                         SectionFormat format);

/* ---- the readers: each leaves out what it cannot understand, and marks the keys that it has used ---- */

int devices_read_version_1(Devices *devices, const ConfigNode *config);
int devices_read_version_2(Devices *devices, const ConfigNode *config);
int devices_read_openstack(Devices *devices, const ConfigNode *root);

/* Adds the steps that write the units and give the cards their names. */
int devices_plan(Devices *devices);
