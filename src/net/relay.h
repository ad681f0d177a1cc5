#pragma once
/* A listener whose connections lead on to another address: what comes in on one side goes out on the other. */
#include <sys/socket.h>
#include <uv.h>

enum { RELAY_CONNECTIONS_MAX = 16384 }; /* of one listener */

typedef struct Relay Relay;

typedef struct RelaySettings {
        struct sockaddr_storage listen; /* with IPv6, that alone */
        struct sockaddr_storage target;
        int (*open)(void *userdata,
                    int *ret_fd); /* makes the socket to the target, which the relay owns; NULL: an ordinary one */
        void *userdata;
} RelaySettings;

/* -errno. */
int relay_new(uv_loop_t *loop, const RelaySettings *settings, Relay **ret);

/* Where it listens: chosen by the kernel when `listen` had none. */
uint16_t relay_port(const Relay *relay);

/* Ends it with all its connections; memory goes once the loop has run. */
void relay_close(Relay *relay);
