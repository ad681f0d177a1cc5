#include "os/socket-owner.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "os/cgroup-place.h"
#include "os/file.h"
#include "os/folder.h"

enum {
        ID_DIGITS = 64,
        DEPTH_MAX = 32, /* of control groups */
        PROC_FILE_MAX = 1 << 20,
};

/* ---- the connection ---- */

typedef struct Found {
        bool seen;
        uid_t uid;
        uint64_t inode;
        uint64_t cgroup; /* the id of its group in the hierarchy of version 2; 0: not told */
} Found;

static bool is_mapped(const struct sockaddr_storage *address) {
        return address->ss_family == AF_INET6 &&
               IN6_IS_ADDR_V4MAPPED(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

/* As the kernel wants it: port and address in the network's order. */
static void set_end(const struct sockaddr_storage *address, bool mapped, uint16_t *port, uint32_t to[4]) {
        const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)address;
        const struct sockaddr_in *four = (const struct sockaddr_in *)address;

        if (address->ss_family == AF_INET) {
                *port = four->sin_port;
                to[0] = four->sin_addr.s_addr;
                return;
        }
        *port = six->sin6_port;
        if (mapped)
                memcpy(to, &six->sin6_addr.s6_addr[12], 4);
        else
                memcpy(to, &six->sin6_addr, 16);
}

static int on_found(const struct nlmsghdr *header, void *data) {
        const struct inet_diag_msg *message = mnl_nlmsg_get_payload(header);
        const struct nlattr *attribute;
        Found *found = data;

        if (message->id.idiag_dport == 0) /* a socket that listens there: the connection is gone */
                return MNL_CB_OK;
        *found = (Found){.seen = true, .uid = message->idiag_uid, .inode = message->idiag_inode};
        mnl_attr_for_each(attribute, header, sizeof(*message)) if (mnl_attr_get_type(attribute) == INET_DIAG_CGROUP_ID)
                found->cgroup = mnl_attr_get_u64(attribute);
        return MNL_CB_OK;
}

static int ask_kernel(const struct sockaddr_storage *near, const struct sockaddr_storage *far, Found *ret) {
        struct mnl_socket *socket = mnl_socket_open2(NETLINK_SOCK_DIAG, SOCK_CLOEXEC);
        char buffer[4096] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(buffer);
        struct inet_diag_req_v2 *request = mnl_nlmsg_put_extra_header(header, sizeof(*request));
        bool mapped = is_mapped(near) && is_mapped(far);
        ssize_t n;
        int r = 0;

        if (!socket)
                return -errno;
        header->nlmsg_type = SOCK_DIAG_BY_FAMILY;
        header->nlmsg_flags = NLM_F_REQUEST;
        header->nlmsg_seq = 1;
        request->sdiag_family = near->ss_family == AF_INET || mapped ? AF_INET : AF_INET6;
        request->sdiag_protocol = IPPROTO_TCP;
        request->idiag_states = UINT32_MAX;
        request->id.idiag_cookie[0] = request->id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
        set_end(far, mapped, &request->id.idiag_sport, request->id.idiag_src);
        set_end(near, mapped, &request->id.idiag_dport, request->id.idiag_dst);
        if (mnl_socket_bind(socket, 0, MNL_SOCKET_AUTOPID) < 0 ||
            mnl_socket_sendto(socket, header, header->nlmsg_len) < 0)
                r = -errno;
        n = r < 0 ? 0 : mnl_socket_recvfrom(socket, buffer, sizeof(buffer));
        if (n < 0 || (n > 0 && mnl_cb_run(buffer, (size_t)n, 1, mnl_socket_get_portid(socket), on_found, ret) < 0))
                r = -errno;
        (void)mnl_socket_close(socket);
        return r;
}

/* ---- where its process belongs ---- */

bool cgroup_path_is_container(Slice path) {
        static const char *const others[] = {"/machine.slice/", "/lxc.payload", "/lxc/"}; /* nspawn, LXC */
        size_t digits = 0;

        if (!path.data)
                return false;
        for (size_t i = 0; i < path.length; i++) {
                digits = isxdigit((unsigned char)path.data[i]) ? digits + 1 : 0;
                if (digits == ID_DIGITS)
                        return true;
        }
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                if (memmem(path.data, path.length, others[i], strlen(others[i])))
                        return true;
        return false;
}

/* Looks for the folder with this inode, which is the group's id, and appends its path. 1: found. */
static int find_group(const char *folder, uint64_t id, unsigned depth, Buffer *path) {
        _cleanup_(closedirp) DIR *opened = depth < DEPTH_MAX ? opendir(folder) : NULL;
        struct dirent *entry;
        int r = 0;

        if (!opened)
                return 0;
        while (r == 0 && (entry = readdir(opened))) {
                char below[4096];

                if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
                        continue;
                if ((size_t)snprintf(below, sizeof(below), "%s/%s", folder, entry->d_name) >= sizeof(below))
                        continue;
                if (entry->d_ino == id)
                        r = buffer_append_string(path, below) < 0 ? -ENOMEM : 1;
                else
                        r = find_group(below, id, depth + 1, path);
        }
        return r;
}

/* The place is UNKNOWN for the hierarchy's top, which is what sockets have on machines that use version 1. False: the group is not to be found. */
static bool look_up_group(uint64_t id, SocketPlace *ret) {
        _cleanup_buffer_ Buffer mounts = BUFFER_INIT, own = BUFFER_INIT, path = BUFFER_INIT;
        _cleanup_cgroup_places_ CgroupPlaces places = {0};
        struct stat top;

        *ret = SOCKET_PLACE_UNKNOWN;
        if (file_read("/proc/self/mountinfo", PROC_FILE_MAX, &mounts, NULL) < 0 ||
            file_read("/proc/self/cgroup", PROC_FILE_MAX, &own, NULL) < 0 ||
            cgroup_places_read(buffer_slice(&mounts), buffer_slice(&own), &places) < 0 || !places.unified.top ||
            stat(places.unified.top, &top) < 0)
                return false;
        if (top.st_ino == id)
                return true;
        if (find_group(places.unified.top, id, 0, &path) <= 0)
                return false;
        *ret = cgroup_path_is_container(buffer_slice(&path)) ? SOCKET_PLACE_CONTAINER : SOCKET_PLACE_MACHINE;
        return true;
}

/* The answer is kept: in version 2 a group cannot be renamed, and its id is never given to another. */
static SocketPlace place_by_group(SocketOwnerCache *cache, uint64_t id) {
        SocketPlace place;

        if (id == 0)
                return SOCKET_PLACE_UNKNOWN;
        for (size_t i = 0; i < ARRAY_SIZE(cache->groups); i++)
                if (cache->groups[i].id == id)
                        return cache->groups[i].place;
        if (look_up_group(id, &place))
                cache->groups[cache->added++ % ARRAY_SIZE(cache->groups)] = (SocketGroup){id, place};
        return place;
}

/* By the groups that its holder has now. These are read each time, because a process can be moved and its id used again. */
static SocketPlace place_by_process(SocketOwnerCache *cache, uint64_t inode) {
        const pid_t pid = socket_holder_find(&cache->holders, "/proc", inode);
        _cleanup_free_ char *path = pid > 0 ? str_printf("/proc/%d/cgroup", (int)pid) : NULL;
        _cleanup_buffer_ Buffer groups = BUFFER_INIT;

        if (!path || file_read(path, PROC_FILE_MAX, &groups, NULL) < 0)
                return SOCKET_PLACE_UNKNOWN;
        return cgroup_path_is_container(buffer_slice(&groups)) ? SOCKET_PLACE_CONTAINER : SOCKET_PLACE_MACHINE;
}

int socket_owner_find(SocketOwnerCache *cache, const struct sockaddr_storage *near, const struct sockaddr_storage *far,
                      SocketOwner *ret) {
        Found found = {0};
        int r = ask_kernel(near, far, &found);

        if (r < 0)
                return r;
        /* without an inode no process holds it, and the kernel gives root as the owner */
        if (!found.seen || found.inode == 0)
                return -ENOENT;
        *ret = (SocketOwner){.uid = found.uid};
        if (found.uid == 0)
                ret->place = place_by_group(cache, found.cgroup);
        if (found.uid == 0 && ret->place == SOCKET_PLACE_UNKNOWN)
                ret->place = place_by_process(cache, found.inode);
        return 0;
}
