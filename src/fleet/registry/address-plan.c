/* Checks the settings of the cluster network, and cuts its range into blocks and the addresses of services. */
#include "fleet/registry/address-plan.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/json.h"

#define ADDRESS(a, b) ((uint32_t)(a) << 24 | (uint32_t)(b) << 16)

enum { PREFIX_MIN = 12, PREFIX_MAX = 20, MTU_MIN = 576, MTU_MAX = 9000 };

const AddressPlan address_plan_default = {.start = ADDRESS(10, 210), .prefix = 16, .port = 2372, .mtu = 1280};

AddressText address_text(uint32_t address, unsigned prefix) {
        AddressText result;

        (void)snprintf(result.text, sizeof(result.text), prefix ? "%u.%u.%u.%u/%u" : "%u.%u.%u.%u", address >> 24,
                       address >> 16 & 0xff, address >> 8 & 0xff, address & 0xff, prefix % 33);
        return result;
}

uint32_t address_from_text(const char *text) {
        struct in_addr address;

        return inet_pton(AF_INET, text, &address) == 1 ? ntohl(address.s_addr) : 0;
}

static uint32_t size_of(unsigned prefix) {
        return (uint32_t)1 << (32 - prefix);
}

/* The ranges of RFC 1918, RFC 6598 and RFC 2544. Any other would hide a part of the internet from containers. */
static bool is_private(uint32_t start, unsigned prefix) {
        static const struct {
                uint32_t start;
                unsigned prefix;
        } ranges[] = {{ADDRESS(10, 0), 8},
                      {ADDRESS(172, 16), 12},
                      {ADDRESS(192, 168), 16},
                      {ADDRESS(100, 64), 10},
                      {ADDRESS(198, 18), 15}};

        for (size_t i = 0; i < ARRAY_SIZE(ranges); i++)
                if (prefix >= ranges[i].prefix && start - ranges[i].start < size_of(ranges[i].prefix))
                        return true;
        return false;
}

static int read_range(const char *text, AddressPlan *to, Error *error) {
        const char *slash = strchr(text, '/');
        AddressText address = {""};
        uint64_t prefix;

        if (slash && (size_t)(slash - text) < sizeof(address.text))
                memcpy(address.text, text, (size_t)(slash - text));
        to->start = address_from_text(address.text);
        if (!slash || !to->start || str_parse_u64(slice_from(slash + 1), 32, &prefix) < 0)
                return error_set(error, -EINVAL, "the range \"%.100s\" is not of the form 10.211.0.0/16", text);
        if (prefix < PREFIX_MIN || prefix > PREFIX_MAX)
                return error_set(error, -EINVAL, "the range %s must have a size from /%d to /%d; /16 is usual", text,
                                 PREFIX_MAX, PREFIX_MIN);
        to->prefix = (unsigned)prefix;
        if (to->start % size_of(to->prefix) != 0)
                return error_set(error, -EINVAL, "the range %s does not begin at its first address; write %s", text,
                                 address_text(to->start - to->start % size_of(to->prefix), to->prefix).text);
        if (!is_private(to->start, to->prefix))
                return error_set(error, -EINVAL,
                                 "the range %s is not private. Choose a part of 10.0.0.0/8, 172.16.0.0/12, "
                                 "192.168.0.0/16, 100.64.0.0/10 or 198.18.0.0/15",
                                 text);
        return 0;
}

static int read_number(const json_t *json, const char *key, unsigned min, unsigned max, unsigned *to, Error *error) {
        const json_t *value = json_object_get(json, key);

        if (!value)
                return 0;
        if (json_integer_value(value) < min || json_integer_value(value) > max)
                return error_set(error, -EINVAL, "the %s must be a number from %u to %u", key, min, max);
        *to = (unsigned)json_integer_value(value);
        return 0;
}

static int read_closed_ports(const json_t *value, AddressPlan *to, Error *error) {
        Slice rest = json_as_slice(value), word;
        uint64_t port;

        if (!json_is_string(value) || rest.length >= sizeof(to->closed_ports))
                return error_set(error, -EINVAL, "the closed ports must be a text of less than %d bytes",
                                 CLOSED_PORTS_SIZE);
        memset(to->closed_ports, 0, sizeof(to->closed_ports));
        memcpy(to->closed_ports, rest.data, rest.length);
        while (*to->closed_ports && slice_split(&rest, ',', &word))
                if (!slice_equals(word, slice_from("ipv6")) &&
                    (str_parse_u64(word, UINT16_MAX, &port) < 0 || word.data[0] == '0'))
                        return error_set(error, -EINVAL,
                                         "\"%.*s\" is neither a port nor \"ipv6\". Write the closed ports as in 80,443",
                                         (int)word.length, word.data);
        if (strlen(to->closed_ports) != json_string_length(value))
                return error_set(error, -EINVAL, "the closed ports have a null byte");
        return 0;
}

int address_plan_change(AddressPlan *plan, const json_t *json, Error *error) {
        const json_t *range = json_object_get(json, "range"), *closed = json_object_get(json, "closedPorts");
        AddressPlan changed = *plan;

        if ((range && read_range(json_as_text(range), &changed, error) < 0) ||
            (closed && read_closed_ports(closed, &changed, error) < 0) ||
            read_number(json, "port", 1, UINT16_MAX, &changed.port, error) < 0 ||
            read_number(json, "mtu", MTU_MIN, MTU_MAX, &changed.mtu, error) < 0)
                return -EINVAL;
        *plan = changed;
        return 0;
}

json_t *address_plan_to_json(const AddressPlan *plan) {
        return json_pack("{s:i, s:s, s:i, s:i, s:s*}", "format", NETWORK_FORMAT, "range",
                         address_text(plan->start, plan->prefix).text, "port", (int)plan->port, "mtu", (int)plan->mtu,
                         "closedPorts", *plan->closed_ports ? plan->closed_ports : NULL);
}

bool address_plan_contains(const AddressPlan *plan, uint32_t address) {
        return address - plan->start < size_of(plan->prefix);
}

const char *address_plan_find_overlap(const AddressPlan *plan, const StringList *ranges) {
        for (size_t i = 0; i < ranges->length; i++) {
                Slice rest = slice_from(ranges->items[i]), start;
                AddressText address = {""};
                uint64_t prefix;

                if (!slice_split(&rest, '/', &start) || start.length >= sizeof(address.text) || !rest.data ||
                    str_parse_u64(rest, 32, &prefix) < 0 || prefix == 0)
                        continue;
                memcpy(address.text, start.data, start.length);
                if ((address_from_text(address.text) ^ plan->start) < size_of(min_of((unsigned)prefix, plan->prefix)))
                        return ranges->items[i];
        }
        return NULL;
}

/* Each row has so many /16. None of them is among the ranges of the container engine's bridges, or of Docker's. The last are
 * for a machine that has routes to all private ranges. Tailscale drops what others send from 100.64.0.0/10, so that comes last. */
static const struct {
        uint32_t start;
        unsigned count;
} candidates[] = {{ADDRESS(10, 210), 30}, {ADDRESS(172, 16), 1}, {ADDRESS(198, 18), 1}, {ADDRESS(100, 120), 6}};

bool address_plan_choose(AddressPlan *plan, const StringList *taken) {
        AddressPlan chosen = *plan;

        chosen.prefix = address_plan_default.prefix;
        for (size_t i = 0; i < ARRAY_SIZE(candidates); i++)
                for (unsigned k = 0; k < candidates[i].count; k++) {
                        chosen.start = candidates[i].start + k * size_of(chosen.prefix);
                        if (address_plan_find_overlap(&chosen, taken))
                                continue;
                        *plan = chosen;
                        return true;
                }
        return false;
}

bool address_plan_is_candidate(const AddressPlan *plan) {
        for (size_t i = 0; plan->prefix == address_plan_default.prefix && i < ARRAY_SIZE(candidates); i++)
                if (plan->start - candidates[i].start < candidates[i].count * size_of(plan->prefix))
                        return true;
        return false;
}

uint32_t address_plan_blocks(const AddressPlan *plan) {
        return size_of(plan->prefix) / 2 / BLOCK_SIZE_OF_MACHINE;
}

uint32_t address_plan_block(const AddressPlan *plan, uint32_t number) {
        assert(number < address_plan_blocks(plan));
        return plan->start + number * BLOCK_SIZE_OF_MACHINE;
}

uint32_t address_plan_services(const AddressPlan *plan) {
        return size_of(plan->prefix) / 2 - 2;
}

uint32_t address_plan_service(const AddressPlan *plan, uint32_t number) {
        assert(number > 0 && number <= address_plan_services(plan));
        return plan->start + size_of(plan->prefix) / 2 + number;
}

bool address_plan_find_block(const AddressPlan *plan, uint32_t address, uint32_t *ret_number) {
        const uint32_t last = address % BLOCK_SIZE_OF_MACHINE;

        *ret_number = (address - plan->start) / BLOCK_SIZE_OF_MACHINE;
        return *ret_number < address_plan_blocks(plan) && last >= BLOCK_FIRST_UNIT && last <= BLOCK_LAST_UNIT;
}
