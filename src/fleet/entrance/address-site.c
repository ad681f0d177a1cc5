/* Finds what address.c must know of its surroundings: the other machines, and the links of addresses. */
#include <arpa/inet.h>
#include <ifaddrs.h>

#include "cluster/rules/paths.h"
#include "cluster/rules/roster.h"
#include "fleet/entrance/address.h"

enum { VOTERS_THAT_SURVIVE_A_LOSS = 3, SUBNET6_BYTES = 8 };

/* A peer stays one while it is away, since its keepalived may run on. The registry then lacks its address. */
static const char *address_of(const RegistryMachine *machine, const Roster *roster, const json_t *plan) {
        if (machine->present)
                return machine->record.address;
        roster_foreach (listed, roster)
                if (str_equals(listed->id, machine->id))
                        return listed->address;
        if (roster->count > 0)
                return NULL;
        return json_string_value(json_object_get(json_object_get(plan, "peers"), machine->id));
}

size_t address_find_machines(const EntranceConfig *config, json_t *plan) {
        json_auto_t *file = json_load_file(MACHINE_ROSTER, 0, NULL), *peers = json_object();
        _cleanup_roster_ Roster roster = {0};
        size_t present = 0, members;

        (void)roster_from_json(file, &roster, NULL);
        map_foreach (registry_machines(config->registry), entry) {
                const RegistryMachine *machine = entry->value;
                json_auto_t *address = json_string(address_of(machine, &roster, plan));

                if (!address || !machine->secrets_allowed)
                        continue;
                if (str_equals(machine->id, secret_service_config(config->sealing)->machine)) {
                        (void)json_object_set(plan, "own", address);
                        continue;
                }
                (void)json_object_set(peers, machine->id, address);
                present += machine->present;
        }
        /* A cluster that was set up by hand has no roster. */
        members = roster.count > 0 ? roster_count_members(&roster) : json_object_size(peers) + 1;
        if (!json_equal(peers, json_object_get(plan, "peers"))) /* another order alone must not reload keepalived */
                (void)json_object_set(plan, "peers", peers);
        (void)json_object_set_new(plan, "needsMajority", json_boolean(members >= VOTERS_THAT_SURVIVE_A_LOSS));
        return present;
}

static const uint8_t *bytes_of(const void *address, int family) {
        if (family == AF_INET6)
                return ((const struct sockaddr_in6 *)address)->sin6_addr.s6_addr;
        return (const uint8_t *)&((const struct sockaddr_in *)address)->sin_addr;
}

static AddressPlace compare(const struct ifaddrs *one, int family, const uint8_t *wanted) {
        const uint8_t *own = bytes_of(one->ifa_addr, family), *mask = bytes_of(one->ifa_netmask, family);
        const size_t size = family == AF_INET6 ? sizeof(struct in6_addr) : sizeof(struct in_addr);
        AddressPlace place = {.is_here = memcmp(own, wanted, size) == 0};
        bool is_first = true, is_last = true;

        /* DHCPv6 gives addresses with a full prefix, although their network is a /64. */
        for (size_t i = 0; i < min_of(size, (size_t)SUBNET6_BYTES); i++) {
                if ((own[i] ^ wanted[i]) & mask[i])
                        return place;
                is_first &= (wanted[i] & mask[i]) == wanted[i];
                is_last &= (wanted[i] | mask[i]) == UINT8_MAX;
        }
        place.is_edge = family == AF_INET && !place.is_here && (is_first || is_last);
        /* A label may follow the link's name, as in eth0:1. */
        (void)snprintf(place.link, sizeof(place.link), "%.*s", (int)strcspn(one->ifa_name, ":"), one->ifa_name);
        return place;
}

AddressPlace address_locate(const struct ifaddrs *all, const char *address) {
        const int family = strchr(address, ':') ? AF_INET6 : AF_INET;
        uint8_t wanted[sizeof(struct in6_addr)];
        AddressPlace best = {0};

        if (inet_pton(family, address, wanted) != 1)
                return best;
        for (const struct ifaddrs *one = all; one && !best.is_here; one = one->ifa_next) {
                AddressPlace place;

                if (!one->ifa_addr || one->ifa_addr->sa_family != family)
                        continue;
                place = compare(one, family, wanted);
                /* No visitor reaches the networks of containers. */
                if (place.is_here || (!*best.link && !str_starts_with(one->ifa_name, "faering")))
                        best = place;
        }
        return best;
}
