#pragma once
/* What faering-join answers (docs/formats/cluster-join.md): it admits newcomers, and tells machines of the cluster what they have missed. */
#include "cluster/rules/system.h"

#define JOIN_AUTHORITY_PATH "/v1/authority" /* GET: the CA's certificate, which is public */
#define JOIN_PATH "/v1/join"
#define HELLO_PATH "/v1/hello"

typedef struct Port {
        /* Borrowed. They are the contents of the machine's files at the start of the daemon. */
        const char *trusted, *authority_key, *certificate, *key;

        StringList callers; /* addresses to which machines say that they have moved */

        /* The newcomer of the last request, for port_take_back(). */
        char admitted[MACHINE_NAME_MAX + 1];
} Port;

void port_deinit(Port *port);

/* Answers a POST to JOIN_PATH or HELLO_PATH, one at a time. ret->body is NULL only if there is no memory. */
void port_answer(System *system, Port *port, const char *path, Slice body, PortAnswer *ret);

/* The last answer could not be delivered. If it has admitted a machine, that is undone. */
void port_take_back(System *system, Port *port);
