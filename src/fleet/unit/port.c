/* Reads, writes and compares the values of Port=. */

#include "fleet/unit/port.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

static const char *const protocols[] = {[PORT_TCP] = "tcp", [PORT_UDP] = "udp", [PORT_SCTP] = "sctp"};
static const uint8_t every_address[16], ipv4_prefix[12] = {[10] = 0xff, [11] = 0xff};

static bool parse_address(Slice text, uint8_t address[16]) {
        char copy[INET6_ADDRSTRLEN];
        bool brackets = text.length > 2 && text.data[0] == '[' && text.data[text.length - 1] == ']';

        if (brackets)
                text = (Slice){text.data + 1, text.length - 2};
        if (text.length >= sizeof(copy))
                return false;
        (void)snprintf(copy, sizeof(copy), "%.*s", (int)text.length, text.data);
        if (brackets ? inet_pton(AF_INET6, copy, address) != 1 : inet_pton(AF_INET, copy, address + 12) != 1)
                return false;
        if (!brackets)
                memcpy(address, ipv4_prefix, sizeof(ipv4_prefix));
        if (memcmp(address, ipv4_prefix, sizeof(ipv4_prefix)) == 0 && memcmp(address + 12, every_address, 4) == 0)
                memset(address, 0, 16);
        return true;
}

int unit_port_parse(const char *text, UnitPort *ret, Error *error) {
        const char *colon = strrchr(text, ':'), *numbers = colon ? colon + 1 : text;
        const char *end = numbers + strcspn(numbers, "/"), *dash = memchr(numbers, '-', (size_t)(end - numbers));
        const char *second = dash ? dash + 1 : numbers;
        UnitPort port = {0};
        uint64_t first, last;

        if (colon && !parse_address((Slice){text, (size_t)(colon - text)}, port.address))
                return error_set(error, -EINVAL,
                                 "expected an IPv4 address, or an IPv6 address in brackets, before the port");
        if (str_parse_u64((Slice){numbers, (size_t)((dash ?: end) - numbers)}, UINT16_MAX, &first) < 0 ||
            str_parse_u64((Slice){second, (size_t)(end - second)}, UINT16_MAX, &last) < 0 || first == 0 || last < first)
                return error_set(error, -EINVAL, "expected a port from 1 to 65535, or a range such as 8000-8010");
        while (*end && !str_equals(end + 1, protocols[port.protocol]))
                if (++port.protocol == ARRAY_SIZE(protocols))
                        return error_set(error, -EINVAL, "expected /tcp, /udp or /sctp after the port");
        port.first = (uint16_t)first;
        port.last = (uint16_t)last;
        *ret = port;
        return 0;
}

static bool has_every_address(const UnitPort *port) {
        return memcmp(port->address, every_address, sizeof(every_address)) == 0;
}

void unit_port_format(const UnitPort *port, Buffer *to) {
        char address[INET6_ADDRSTRLEN];

        if (memcmp(port->address, ipv4_prefix, sizeof(ipv4_prefix)) == 0)
                (void)buffer_printf(to, "%s:", inet_ntop(AF_INET, port->address + 12, address, sizeof(address)));
        else if (!has_every_address(port))
                (void)buffer_printf(to, "[%s]:", inet_ntop(AF_INET6, port->address, address, sizeof(address)));
        (void)buffer_printf(to, "%u", port->first);
        if (port->last > port->first)
                (void)buffer_printf(to, "-%u", port->last);
        (void)buffer_printf(to, "/%s", protocols[port->protocol]);
}

bool unit_ports_collide(const UnitPort *a, const UnitPort *b) {
        return a->protocol == b->protocol && a->first <= b->last && b->first <= a->last &&
               (has_every_address(a) || has_every_address(b) || memcmp(a->address, b->address, 16) == 0);
}
