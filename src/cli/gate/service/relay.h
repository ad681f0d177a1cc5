#pragma once
/*
 * Carries a command's output to the client. The command writes both its streams as packets into one socket, which keeps
 * their order. It never touches the client's pipes, so it cannot notice that the client has gone.
 */
#include "base/buffer.h"

typedef enum RelayStream { RELAY_OUTPUT, RELAY_ERRORS, RELAY_STREAMS } RelayStream;

/* The descriptors and `name` are borrowed. */
typedef struct Relay {
        int client[RELAY_STREAMS]; /* they must not block */
        int shell;                 /* the connection to the login shell */
        /*
         * With a name, the command changes something. Its lines then also go to the journal under that name, and what
         * the client does not take is dropped. Without one, a slow client slows the command down.
         */
        const char *name;
        Buffer queue; /* packets that the client has not taken yet */
        size_t sent;  /* of the text of the first one */
        size_t dropped, logged;
} Relay;

void relay_deinit(Relay *relay);

/* In the child: makes stdout and stderr write to `socket`, line by line. -ENOMEM. */
int relay_redirect(int socket);

typedef enum RelayEvent {
        RELAY_GOES_ON,
        RELAY_ENDED,       /* nobody has the other end of `from` any more. Without `from`: the queue is empty */
        RELAY_CLIENT_GONE, /* only for a relay without a name */
} RelayEvent;

/* Waits up to `msec` for something to carry, and carries it. `from` is the other end of the child's socket, or -1. */
RelayEvent relay_turn(Relay *relay, int from, int msec);

/* Adds a short text to the client's output. */
void relay_print(Relay *relay, const char *text);

/* Adds a line of the service's own to the client's errors. It is never dropped. */
void relay_complain(Relay *relay, const char *format, ...) _printf_(2, 3);
