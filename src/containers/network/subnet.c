#include "containers/network/subnet.h"

#include <arpa/inet.h>
#include <stdio.h>

#define START(a, b) ((uint32_t)(a) << 24 | (uint32_t)(b) << 16)
#define STORED_LINK "br-stored"

enum { FIELDS = 8 };
enum { SHIFT = 10, PARTS = 64, BLOCKS = 14 }; /* of the small ranges: each /16 has 64 of them */

typedef struct Range {
        uint32_t network, mask; /* host byte order */
} Range;

/* "eth0 000011AC 00000000 0001 0 0 0 0000FFFF …": what lies behind a link. */
static bool parse_route(Slice line, Slice *ret_link, Range *ret) {
        char text[FIELDS][32] = {{0}};
        Slice rest = line, field;

        for (size_t i = 0; i < FIELDS; i++) {
                if (!slice_split(&rest, '\t', &field) || field.length >= sizeof(text[i]))
                        return false;
                (void)snprintf(text[i], sizeof(text[i]), "%.*s", (int)field.length, field.data);
                if (i == 0)
                        *ret_link = field;
        }
        *ret = (Range){ntohl((uint32_t)strtoul(text[1], NULL, 16)), ntohl((uint32_t)strtoul(text[7], NULL, 16))};
        return ret->mask >= 0xff000000; /* not the first line, the default route, or a VPN's two halves of that */
}

static bool overlap(const Range *a, const Range *b) {
        uint32_t mask = a->mask & b->mask;

        return (a->network & mask) == (b->network & mask);
}

static bool is_free(const Range *range, Slice routes) {
        Slice line, link;
        Range route;

        while (routes.length > 0 && slice_split(&routes, '\n', &line))
                if (parse_route(line, &link, &route) && overlap(range, &route))
                        return false;
        return true;
}

/* The range's address number `at`, with its prefix. */
static void format_at(const Range *range, uint32_t at, char ret[static SUBNET_TEXT]) {
        struct in_addr address = {.s_addr = htonl(range->network + at)};
        char text[INET_ADDRSTRLEN];

        (void)snprintf(ret, SUBNET_TEXT, "%s/%d", inet_ntop(AF_INET, &address, text, sizeof(text)) ?: "",
                       __builtin_popcount(range->mask));
}

static void format(const Range *range, char ret[static SUBNET_TEXT]) {
        format_at(range, 1, ret);
}

/* Returns the address family, or AF_UNSPEC. */
static int parse_range(const char *text, uint8_t ret_bytes[static 16], uint64_t *ret_prefix) {
        const size_t length = strcspn(text, "/");
        const int family = strchr(text, ':') ? AF_INET6 : AF_INET;
        char address[INET6_ADDRSTRLEN];

        if (length >= sizeof(address) || !text[length])
                return AF_UNSPEC;
        (void)snprintf(address, sizeof(address), "%.*s", (int)length, text);
        if (inet_pton(family, address, ret_bytes) != 1 ||
            str_parse_u64(slice_from(text + length + 1), family == AF_INET ? 32 : 128, ret_prefix) < 0)
                return AF_UNSPEC;
        return family;
}

bool subnet_overlaps(const char *a, const char *b) {
        uint8_t bytes_a[16], bytes_b[16];
        uint64_t prefix_a, prefix_b;
        const int family = parse_range(a, bytes_a, &prefix_a);

        if (family == AF_UNSPEC || parse_range(b, bytes_b, &prefix_b) != family)
                return false;
        for (uint64_t i = 0; i < min_of(prefix_a, prefix_b); i++)
                if ((bytes_a[i / 8] ^ bytes_b[i / 8]) & 0x80 >> i % 8)
                        return false;
        return true;
}

void subnet_add_route(Buffer *routes, const char *range) {
        uint8_t bytes[16];
        uint64_t prefix;
        uint32_t address, mask;

        if (parse_range(range, bytes, &prefix) != AF_INET)
                return;
        memcpy(&address, bytes, sizeof(address));
        mask = htonl((uint32_t)(UINT64_MAX << (32 - prefix)));
        (void)buffer_printf(routes, STORED_LINK "\t%08X\t0\t0\t0\t0\t0\t%08X\t0\n", address & mask, mask);
}

/* A provider or a VPN may route all of 172.16.0.0/12. Only then do bridges get ranges that Docker would never use. */
static bool needs_spare_ranges(Slice routes) {
        const Range usual = {START(172, 16), 0xfff00000};
        Slice line, link;
        Range route;

        while (routes.length > 0 && slice_split(&routes, '\n', &line))
                if (parse_route(line, &link, &route) && route.mask <= usual.mask && overlap(&usual, &route) &&
                    !slice_equals(link, slice_from(STORED_LINK)))
                        return true;
        return false;
}

/* Tries `count` ranges of that mask, from `start` on. */
static bool choose_among(Slice routes, uint32_t start, uint32_t mask, uint32_t count, char ret[static SUBNET_TEXT]) {
        for (uint32_t i = 0; i < count; i++) {
                const Range range = {start + i * (~mask + 1), mask};

                if (is_free(&range, routes)) {
                        format(&range, ret);
                        return true;
                }
        }
        return false;
}

bool subnet_choose(Slice routes, char ret[static SUBNET_TEXT]) {
        if (choose_among(routes, START(172, 17), 0xffff0000, 15, ret) ||
            choose_among(routes, START(192, 168), 0xfffff000, 16, ret))
                return true;
        return needs_spare_ranges(routes) && (choose_among(routes, START(10, 201), 0xfffff000, 16, ret) ||
                                              choose_among(routes, START(100, 127), 0xfffff000, 16, ret));
}

static bool choose_part(Slice routes, uint32_t start, uint32_t part, char ret[static SUBNET_TEXT]) {
        const Range block = {start, 0xffff0000};
        const uint32_t mask = UINT32_MAX << SHIFT;
        uint64_t taken = 0;
        Slice line, link;
        Range route;

        while (routes.length > 0 && slice_split(&routes, '\n', &line)) {
                if (!parse_route(line, &link, &route) || !overlap(&block, &route))
                        continue;
                if (route.mask == mask && link.length > 3 && memcmp(link.data, "br-", 3) == 0)
                        taken |= UINT64_C(1) << (route.network >> SHIFT) % PARTS;
                else
                        taken = UINT64_MAX;
        }
        if (taken == UINT64_MAX)
                return false;
        while (taken >> part & 1)
                part = (part + 1) % PARTS;
        format(&(Range){block.network | part << SHIFT, mask}, ret);
        return true;
}

bool subnet_choose_small(Slice routes, unsigned first, char ret[static SUBNET_TEXT]) {
        for (uint32_t i = 0; i < BLOCKS; i++)
                if (choose_part(routes, START(172, 18 + (first / PARTS + i) % BLOCKS), first % PARTS, ret))
                        return true;
        return needs_spare_ranges(routes) && (choose_part(routes, START(10, 200), first % PARTS, ret) ||
                                              choose_part(routes, START(198, 19), first % PARTS, ret));
}

bool subnet_is_small(const char *address, unsigned first) {
        char text[SUBNET_TEXT];

        for (unsigned block = 0; block < BLOCKS; block++)
                if (subnet_choose_small(slice_from(""), block * PARTS + first % PARTS, text) &&
                    str_equals(text, address))
                        return true;
        return false;
}

bool subnet_find_route(Slice routes, const char *link, char ret[static SUBNET_TEXT]) {
        Slice line, name;
        Range route;

        while (routes.length > 0 && slice_split(&routes, '\n', &line))
                if (parse_route(line, &name, &route) && slice_equals(name, slice_from(link))) {
                        format_at(&route, 0, ret);
                        return true;
                }
        return false;
}

bool subnet_find_overlap(Slice routes, uint32_t first, unsigned prefix, const char *except, Slice *ret_link,
                         char ret[static SUBNET_TEXT]) {
        const Range range = {first, UINT32_MAX << (32 - prefix)};
        Slice line;
        Range route;

        while (routes.length > 0 && slice_split(&routes, '\n', &line))
                if (parse_route(line, ret_link, &route) && overlap(&range, &route) &&
                    !slice_equals((Slice){ret_link->data, min_of(ret_link->length, strlen(except))},
                                  slice_from(except))) {
                        format_at(&route, 0, ret);
                        return true;
                }
        return false;
}
