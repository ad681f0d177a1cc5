#pragma once
/*
 * Which process of this machine holds the other end of a TCP connection: the kernel is asked by sock_diag(7), for the exact connection. That
 * tells root of the machine from root of a container that shares its network.
 */
#include <sys/socket.h>
#include <sys/types.h>

#include "base/str.h"
#include "os/socket-holder.h"

typedef enum SocketPlace {
        SOCKET_PLACE_UNKNOWN, /* the kernel does not tell, or the process is not to be seen */
        SOCKET_PLACE_MACHINE, /* a control group outside of every container's */
        SOCKET_PLACE_CONTAINER,
} SocketPlace;

typedef struct SocketOwner {
        uid_t uid;
        SocketPlace place; /* UNKNOWN for others than root: it is looked for only there */
} SocketOwner;

typedef struct SocketGroup {
        uint64_t id;
        SocketPlace place;
} SocketGroup;

enum { SOCKET_GROUPS_KEPT = 16 };

/* What spares a client's further connections the search through the machine's groups or processes. All zero at first. */
typedef struct SocketOwnerCache {
        SocketGroup groups[SOCKET_GROUPS_KEPT];
        size_t added;
        SocketHolders holders;
} SocketOwnerCache;

/* `near` and `far` are the two ends as the asking one sees them. Blocks for well under a millisecond, and longer for the first connection of
 * a client of root. -ENOENT: no process in this network namespace holds the far end, or not any more. Other errors: the kernel cannot be asked. */
int socket_owner_find(SocketOwnerCache *cache, const struct sockaddr_storage *near, const struct sockaddr_storage *far,
                      SocketOwner *ret);

/* Whether a control group is a container's, by its path or that of a group above: OCI engines name it by the container's id of 64 digits,
 * wherever a --cgroup-parent puts it. Pure. */
bool cgroup_path_is_container(Slice path);
