#include "containers/network/address-pool.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { PREFIX_MIN = 1, PREFIX_MAX = 31 };

static uint32_t pool_size(const AddressPool *pool) {
        return 1U << (32 - pool->prefix);
}

/* How many addresses at each end are the subnet's own and its broadcast address. One of two has neither (RFC 3021). */
static uint32_t pool_edge(const AddressPool *pool) {
        return pool->prefix < PREFIX_MAX;
}

static bool is_usable(const AddressPool *pool, uint32_t address) {
        return address - pool->network - pool_edge(pool) < pool_size(pool) - 2 * pool_edge(pool);
}

bool address_parse_ipv4(const char *text, uint32_t *ret) {
        struct in_addr address;

        if (inet_pton(AF_INET, text, &address) != 1)
                return false;
        *ret = ntohl(address.s_addr);
        return true;
}

static void format_address(uint32_t address, char ret[static ADDRESS_TEXT]) {
        const struct in_addr in = {.s_addr = htonl(address)};

        (void)inet_ntop(AF_INET, &in, ret, ADDRESS_TEXT);
}

static bool is_taken(const AddressPool *pool, uint32_t at) {
        return pool->taken[at / 8] >> (at % 8) & 1;
}

static void set_taken(AddressPool *pool, uint32_t at, bool taken) {
        if (taken)
                pool->taken[at / 8] |= (uint8_t)(1 << at % 8);
        else
                pool->taken[at / 8] &= (uint8_t) ~(1 << at % 8);
}

int address_pool_init(AddressPool *pool, const char *gateway, Error *error) {
        const char *slash = strchr(gateway, '/');
        char text[ADDRESS_TEXT] = "";
        uint64_t prefix = 0;
        AddressPool result = {0};

        if (slash && (size_t)(slash - gateway) < sizeof(text))
                (void)snprintf(text, sizeof(text), "%.*s", (int)(slash - gateway), gateway);
        if (!slash || !address_parse_ipv4(text, &result.gateway) ||
            str_parse_u64(slice_from(slash + 1), PREFIX_MAX, &prefix) < 0 || prefix < PREFIX_MIN)
                return error_set(error, -EINVAL,
                                 "\"%s\" must be the bridge's address with a prefix of %d to %d, as 172.17.0.1/16",
                                 gateway, PREFIX_MIN, PREFIX_MAX);
        result.prefix = (unsigned)prefix;
        result.network = result.gateway & ~(pool_size(&result) - 1);
        if (!is_usable(&result, result.gateway))
                return error_set(error, -EINVAL,
                                 "\"%s\" is the subnet itself or its broadcast address, not one of its addresses",
                                 gateway);
        result.taken = calloc(1, pool_size(&result) / 8 + 1);
        if (!result.taken)
                return error_set_errno(error, -ENOMEM, "cannot keep the addresses of %s", gateway);
        set_taken(&result, result.gateway - result.network, true);
        result.first = pool_edge(&result);
        result.last = pool_size(&result) - 1 - pool_edge(&result);
        *pool = result;
        return 0;
}

int address_pool_narrow(AddressPool *pool, const char *range, Error *error) {
        const char *slash = strchr(range, '/');
        char text[ADDRESS_TEXT] = "";
        uint32_t address, size;
        uint64_t prefix = 0;

        if (slash && (size_t)(slash - range) < sizeof(text))
                (void)snprintf(text, sizeof(text), "%.*s", (int)(slash - range), range);
        if (!slash || !address_parse_ipv4(text, &address) || str_parse_u64(slice_from(slash + 1), 32, &prefix) < 0 ||
            prefix < pool->prefix || (address & ~(pool_size(pool) - 1)) != pool->network)
                return error_set(error, -EINVAL, "invalid IP range %.64s: it must be a part of the subnet, as 172.17.128.0/17",
                                 range);
        size = 1U << (32 - prefix);
        pool->first = max_of((address & ~(size - 1)) - pool->network, pool_edge(pool));
        pool->last = min_of((address & ~(size - 1)) - pool->network + size - 1, pool_size(pool) - 1 - pool_edge(pool));
        return 0;
}

void address_pool_deinit(AddressPool *pool) {
        free(pool->taken);
        string_list_deinit(&pool->owners);
        string_list_deinit(&pool->kept);
        *pool = (AddressPool){0};
}

int address_pool_take(AddressPool *pool, char ret[static ADDRESS_TEXT], Error *error) {
        char subnet[ADDRESS_TEXT + 3];

        for (uint32_t i = pool->first; i <= pool->last; i++)
                if (!is_taken(pool, i)) {
                        set_taken(pool, i, true);
                        format_address(pool->network + i, ret);
                        return 0;
                }
        address_pool_subnet(pool, subnet);
        return error_set(error, -ENOSPC,
                         "no available IPv4 addresses in the network %s: remove containers, or give it a larger subnet "
                         "(the default network by --bip)",
                         subnet);
}

static void forget_kept(AddressPool *pool, size_t at) {
        StringList *const lists[] = {&pool->owners, &pool->kept};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
                StringList *list = lists[i];

                free(list->items[at]);
                list->items[at] = list->items[--list->length];
                list->items[list->length] = NULL;
        }
}

int address_pool_keep(AddressPool *pool, const char *owner, const char *address) {
        for (size_t i = pool->kept.length; i-- > 0;)
                if (str_equals(pool->owners.items[i], owner) || str_equals(pool->kept.items[i], address))
                        forget_kept(pool, i);
        if (string_list_add(&pool->owners, owner) < 0)
                return -ENOMEM;
        if (string_list_add(&pool->kept, address) == 0)
                return 0;
        free(take_ptr(pool->owners.items[--pool->owners.length]));
        return -ENOMEM;
}

int address_pool_take_for(AddressPool *pool, const char *owner, char ret[static ADDRESS_TEXT], Error *error) {
        _cleanup_free_ bool *hidden = calloc(pool->kept.length + 1, sizeof(*hidden));
        int r;

        if (!hidden)
                return -ENOMEM;
        for (size_t i = 0; i < pool->kept.length; i++)
                if (str_equals(pool->owners.items[i], owner) && address_pool_claim(pool, pool->kept.items[i]) == 0) {
                        (void)snprintf(ret, ADDRESS_TEXT, "%s", pool->kept.items[i]);
                        return 0;
                }
        for (size_t i = 0; i < pool->kept.length; i++)
                hidden[i] = address_pool_claim(pool, pool->kept.items[i]) == 0;
        r = address_pool_take(pool, ret, NULL);
        for (size_t i = 0; i < pool->kept.length; i++)
                if (hidden[i])
                        address_pool_give_back(pool, pool->kept.items[i]);
        if (r < 0 && address_pool_take(pool, ret, error) < 0)
                return -ENOSPC;
        r = address_pool_keep(pool, owner, ret);
        if (r < 0)
                address_pool_give_back(pool, ret);
        return r;
}

int address_pool_claim(AddressPool *pool, const char *text) {
        uint32_t address, at;

        if (!address_parse_ipv4(text, &address) || !is_usable(pool, address) || address == pool->gateway)
                return -EADDRNOTAVAIL;
        at = address - pool->network;
        if (is_taken(pool, at))
                return -EADDRINUSE;
        set_taken(pool, at, true);
        return 0;
}

void address_pool_give_back(AddressPool *pool, const char *text) {
        uint32_t address;

        if (address_parse_ipv4(text, &address) && is_usable(pool, address) && address != pool->gateway)
                set_taken(pool, address - pool->network, false);
}

void address_pool_gateway(const AddressPool *pool, char ret[static ADDRESS_TEXT]) {
        format_address(pool->gateway, ret);
}

void address_pool_subnet(const AddressPool *pool, char ret[static ADDRESS_TEXT + 3]) {
        char network[ADDRESS_TEXT];

        format_address(pool->network, network);
        (void)snprintf(ret, ADDRESS_TEXT + 3, "%s/%u", network, pool->prefix);
}

int address_to_mac(const char *text, uint8_t ret[static 6]) {
        uint32_t address;

        if (!address_parse_ipv4(text, &address))
                return -EINVAL;
        ret[0] = 0x02;
        ret[1] = 0x42;
        for (int i = 0; i < 4; i++)
                ret[2 + i] = (uint8_t)(address >> (24 - 8 * i));
        return 0;
}
