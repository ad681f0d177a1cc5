#pragma once
/* A container's files: layers of its image below, its own changes above, by overlayfs. */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

/* Mounts at DIRECTORY/merged; its own changes are in upper, with overlayfs's "work" beside. `lower`: directories,
 * topmost first, parted by ':'; "": nothing below. `throwaway`: the changes need never reach the disk. That spares the
 * unmount a sync of the whole file system below. */
int rootfs_mount(const char *directory, const char *lower, bool throwaway, Error *error);

/* Mounts only `lower`, two directories or more, at DIRECTORY/merged. The calling thread gets a mount namespace of its own
 * for that, and must end afterwards. Nobody else sees the mount, and its end syncs nothing. */
int rootfs_mount_image(const char *directory, const char *lower, Error *error);

/* Makes the layer that lies below every container's image: /.dockerenv, by which programs know that they are in a
 * container, and /etc/mtab. */
int rootfs_make_base(const char *directory, Error *error);

/* Absence is success. */
int rootfs_unmount(const char *directory, Error *error);

/* DIRECTORY/shm, a /dev/shm that other containers can have too. */
int shared_memory_mount(const char *directory, int64_t bytes, Error *error);
void shared_memory_unmount(const char *directory);

typedef struct HostFiles {
        const char *directory;          /* hosts, hostname and resolv.conf are written here */
        const char *host_name, *domain; /* domain may be NULL */
        const char *address;            /* NULL: none of its own */
        const StringList *more_addresses; /* those in its other networks, and of IPv6; may be NULL */
        const char *gateway;            /* what "host-gateway" stands for; may be NULL */
        const StringList *extra_hosts;  /* "name:address" */
        const StringList *links;        /* "alias name:address"; may be NULL */
        const StringList *dns, *dns_search, *dns_options;
        Slice host_resolv;  /* the host's resolv.conf */
        Slice host_hosts;   /* the host's hosts, which the container gets with its network; empty: it has one of its own */
        bool drop_loopback; /* name servers at 127.… cannot be reached from the container's own network */
} HostFiles;

int host_files_write(const HostFiles *files, Error *error);

/* Pure: whether a container with a network of its own can reach one of the name servers. */
bool resolv_has_server(Slice text);

/* Pure: the text of resolv.conf. */
int resolv_format(const HostFiles *files, Buffer *buffer);
int hosts_format(const HostFiles *files, Buffer *buffer);
