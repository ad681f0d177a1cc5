#pragma once
/*
 * Finds a process that holds a socket. The kernel keeps no such index, so open files must be read one by one, and a
 * busy machine has hundreds of thousands. The search therefore begins with the processes that are most likely to be it.
 */
#include <stdint.h>
#include <sys/types.h>

enum {
        SOCKET_HOLDERS_KEPT = 8,
        SOCKET_HOLDER_FEW_FILES = 256, /* of a process, before the others get their turn */
};

/* The processes that were found last, the latest first. They only guide the search. All zero at first. */
typedef struct SocketHolders {
        pid_t recent[SOCKET_HOLDERS_KEPT];
} SocketHolders;

/*
 * `proc` is where procfs is mounted. Returns the first holder in this order: the recent ones; the others from the
 * youngest to the oldest, by their first few files; and last those with more files. -ESRCH: none is to be seen. Only
 * root sees the files of others.
 */
pid_t socket_holder_find(SocketHolders *holders, const char *proc, uint64_t inode);
