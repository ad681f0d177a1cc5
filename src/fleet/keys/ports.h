#pragma once
/* Serves the sockets at which this machine's containers reach their applications' keys. */
#include "fleet/keys/forward.h"

/* Embedded and zeroed. Its owner keeps it until the loop has ended. */
typedef struct KeyPorts {
        KeyForwarder forwarder;
        uv_poll_t poll;
        int fd; /* listens at APP_KEYS_SOCKET */
        List ports;
        size_t most; /* ports that were ever open at once */
} KeyPorts;

/* `own` is the address of this machine's store. `store` and `tls`, which may be NULL, are borrowed. */
int key_ports_open(KeyPorts *ports, uv_loop_t *loop, StoreClient *store, const Url *own, TlsContext *tls, Error *error);

static inline bool key_ports_are_open(const KeyPorts *ports) {
        return ports->poll.data;
}

/* It does nothing unless they were opened. */
void key_ports_close(KeyPorts *ports);
