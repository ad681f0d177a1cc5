#pragma once
/* What Port= reserves on a machine. Pure. */

#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

#define UNIT_PORTS_MAX 4096 /* values of one unit; a range counts once */

typedef enum PortProtocol {
        PORT_TCP,
        PORT_UDP,
        PORT_SCTP,
} PortProtocol;

typedef struct UnitPort {
        uint8_t address[16]; /* IPv4 is mapped into IPv6; all zero: every address */
        uint16_t first, last;
        PortProtocol protocol;
} UnitPort;

/* [ADDRESS:]PORT[-PORT][/tcp|udp|sctp]. -EINVAL: the text says what is expected, without repeating the value. */
int unit_port_parse(const char *text, UnitPort *ret, Error *error);
/* In the form that unit_port_parse() reads. */
void unit_port_format(const UnitPort *port, Buffer *to);
bool unit_ports_collide(const UnitPort *a, const UnitPort *b);
