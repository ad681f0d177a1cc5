#pragma once
/* The TCP ports at which two machines mirror volumes inside the tunnel. fleet and the container engine agree on them. */

/* A pair has the first port plus the minor number of its DRBD device. */
enum { PAIR_PORT_FIRST = 2400, PAIR_PORTS = 256 };
