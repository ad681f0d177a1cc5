#pragma once
/* A set of TCP and UDP ports, so that work on ranges of thousands stays linear. Zeroed is empty. Pure. */
#include "base/str.h"

typedef struct PortSet {
        uint8_t bits[2][(UINT16_MAX + 1) / 8];
} PortSet;

static inline void port_set_add(PortSet *set, uint16_t port, const char *protocol) {
        set->bits[str_equals(protocol, "udp")][port / 8] |= (uint8_t)(1U << port % 8);
}

static inline bool port_set_has(const PortSet *set, uint16_t port, const char *protocol) {
        return set->bits[str_equals(protocol, "udp")][port / 8] >> port % 8 & 1;
}
