#pragma once
/* Ends a TCP connection of another process, as "ss --kill" does. Its program gets ECONNABORTED at once, and the peer a reset. */
#include <stdint.h>

/* IPv4, in host byte order. The socket may also be one of IPv6 with mapped addresses. */
typedef struct TcpEnds {
        uint32_t local, remote;
        uint16_t local_port, remote_port;
} TcpEnds;

/* In the calling thread's network namespace. Absence is success. -EOPNOTSUPP: the kernel lacks CONFIG_INET_DIAG_DESTROY. */
int tcp_abort(const TcpEnds *ends);
