#pragma once
/*
 * What the files of the real System share. system.c has its life, the clock and the user; the others are system-files.c,
 * system-services.c, system-machine.c, system-store.c, system-follow.c, system-network.c and system-knock.c.
 */
#include <limits.h>

#include "cluster/system.h"
#include "net/tls.h"
#include "net/url.h"

#define SYSTEM_RUN_FOLDER "/run/faering"
#define SYSTEM_STORE_SOCKET SYSTEM_RUN_FOLDER "/store/client.sock"
#define SYSTEM_STORE_GROUP "faering-store"
#define SYSTEM_CONNECT_TIMEOUT (3 * USEC_PER_SEC)

enum { SYSTEM_LISTENERS_MAX = 8, SYSTEM_FOLLOWED_MAX = 6 };

typedef struct Followed Followed;

struct System {
        SystemConfig config;
        int lock; /* -1: not held */
        int listeners[SYSTEM_LISTENERS_MAX];
        size_t listener_count;
        Followed *followed[SYSTEM_FOLLOWED_MAX]; /* borrowed */
        size_t followed_count;
};

CLEANUP_DEFINE(TlsContext, tls_context_free)

/* system-files.c */

/* Where this System has the file at `path`: see SystemConfig.folder. `room` may hold the result. NULL: nowhere. */
const char *system_place(const System *system, const char *path, char room[static PATH_MAX]);

/* system-store.c */

/* Adds the keys below `top`, sorted. -ENOMEM. */
struct StoreNode;
int system_list_keys(const struct StoreNode *top, Keys *keys);

/* system-follow.c */

/* Whether `key` is followed just now. Its keys are then added to `ret`. */
bool system_recall(System *system, const char *key, Keys *ret);

/* system-network.c */

/* "https://HOST:PORT" */
Url system_url(const char *host, uint16_t port);

/* Sends one request to a server that must be a voter, unless `tls` trusts anybody. `body` NULL: it is a GET. 0 with any status. */
int system_request(TlsContext *tls, const Url *url, const char *path, const char *body, Usec patience, PortAnswer *ret,
                   Error *error);

/* system-machine.c */

/* The numeric form of a socket's address. An IPv4 address that is mapped into IPv6 is written as IPv4. */
struct sockaddr_storage;
int system_format_address(const struct sockaddr_storage *address, char ret[static MACHINE_ADDRESS_MAX]);
