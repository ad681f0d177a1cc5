#pragma once
/* What the programs on the way to an application's keys agree on (docs/formats/application-keys.md). */

/* A container with this label reaches the keys of the application that its APPLICATION_LABEL names. */
#define APP_KEYS_LABEL "faering.store"

/* Where it finds them, in its own network namespace. */
#define APP_KEYS_HOST "faering-store"
#define APP_KEYS_ADDRESS "127.0.0.12"
#define APP_KEYS_PORT 2379
#define APP_KEYS_URL "http://" APP_KEYS_HOST ":2379"

/* Here fleet takes the containers' listening sockets from the container engine. */
#define APP_KEYS_SOCKET "/run/faering/application-keys.sock"

/* fleet asks the store at APP_KEYS_ROUTE/APP. The key is in a header field, where it cannot change the route. */
#define APP_KEYS_ROUTE "/faering/v1/application-keys"
#define APP_KEYS_FIELD "X-Faering-Key"

/* In the answer to a watch there: the waitIndex with which it can be repeated at another member. */
#define APP_KEYS_WAIT_FIELD "X-Faering-Wait-Index"

/* It has a directory for each application. */
#define APP_KEYS_DIRECTORY "/_faering/application-keys"
