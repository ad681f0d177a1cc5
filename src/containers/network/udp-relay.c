#include "containers/network/udp-relay.h"

#include <errno.h>
#include <string.h>
#include <sys/resource.h>

#include "base/cleanup.h"
#include "base/list.h"
#include "base/map.h"
#include "base/random.h"

enum {
        FLOWS_MAX = 16384, /* of all ports; a new client replaces the one that was idle longest */
        IDLE_MSEC = 90000,
        DATAGRAM_MAX = 65536,
};

/* The two ends of a client's datagrams. Replies must come from the local address that the client chose. */
typedef struct Path {
        struct sockaddr_in6 client;
        _Alignas(struct cmsghdr) char local[CMSG_SPACE(sizeof(struct in6_pktinfo))];
} Path;

typedef struct Flow {
        ListNode link;
        UdpRelay *relay;
        Path path;
        uint64_t last_used; /* uv_now() */
        int fd;
        uv_poll_t poll;
} Flow;

struct UdpRelay {
        struct sockaddr_storage target;
        uint16_t port;
        int fd;
        uv_poll_t poll;
        uv_timer_t timer;
        Map flows; /* by path */
};

/* Of all relays, the one that was idle longest first. */
static List all_flows = {&all_flows, &all_flows};
static size_t n_flows;

static void free_owner(uv_handle_t *handle) {
        free(handle->data);
}

static Slice key_of(const Path *path) {
        return (Slice){(const char *)path, sizeof(*path)};
}

static void drop_flow(Flow *flow) {
        map_remove(&flow->relay->flows, key_of(&flow->path));
        if (flow->relay->flows.length == 0)
                (void)uv_timer_stop(&flow->relay->timer);
        list_unlink(&flow->link);
        n_flows--;
        uv_close((uv_handle_t *)&flow->poll, free_owner);
        (void)close(flow->fd);
}

static void drop_idle_flows(uv_timer_t *timer) {
        list_foreach (&all_flows, node) {
                Flow *flow = container_of(node, Flow, link);

                if (uv_now(timer->loop) - flow->last_used < IDLE_MSEC)
                        return;
                drop_flow(flow);
        }
}

static void touch_flow(Flow *flow) {
        flow->last_used = uv_now(flow->poll.loop);
        list_unlink(&flow->link);
        list_append(&all_flows, &flow->link);
}

static struct msghdr make_message(Path *path, struct iovec *data) {
        return (struct msghdr){.msg_name = &path->client,
                               .msg_namelen = sizeof(path->client),
                               .msg_iov = data,
                               .msg_iovlen = 1,
                               .msg_control = path->local,
                               .msg_controllen = sizeof(path->local)};
}

static void on_reply(uv_poll_t *poll, int status, int events) {
        Flow *flow = poll->data;
        char bytes[DATAGRAM_MAX];
        const ssize_t n = recv(flow->fd, bytes, sizeof(bytes), 0);
        const struct msghdr message = make_message(&flow->path, &(struct iovec){bytes, (size_t)n});

        (void)events;
        if (status < 0) /* the target does not listen yet: libuv stopped polling, and recv() cleared the error */
                (void)uv_poll_start(poll, UV_READABLE, on_reply);
        if (n < 0)
                return;
        touch_flow(flow);
        (void)sendmsg(flow->relay->fd, &message, 0);
}

/* Any stranger can make flows, so they get no more than an eighth of the descriptors. */
static size_t flows_max(void) {
        struct rlimit limit;

        return getrlimit(RLIMIT_NOFILE, &limit) < 0 ? FLOWS_MAX : min_of((size_t)limit.rlim_cur / 8, (size_t)FLOWS_MAX);
}

static Flow *add_flow(UdpRelay *relay, const Path *path) {
        _cleanup_close_ int fd = socket(relay->target.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        _cleanup_free_ Flow *flow = calloc(1, sizeof(*flow));

        if (n_flows > flows_max())
                drop_flow(container_of(all_flows.next, Flow, link));
        if (!flow || fd < 0 || connect(fd, (struct sockaddr *)&relay->target, sizeof(relay->target)) < 0)
                return NULL;
        memcpy(&flow->path, path, sizeof(*path)); /* with its padding, as it is a key */
        if (map_put(&relay->flows, key_of(&flow->path), flow, NULL) < 0)
                return NULL;
        if (uv_poll_init(relay->poll.loop, &flow->poll, fd) < 0) {
                map_remove(&relay->flows, key_of(path));
                return NULL;
        }
        flow->relay = relay;
        flow->fd = take_fd(fd);
        flow->poll.data = flow;
        list_append(&all_flows, &flow->link);
        n_flows++;
        (void)uv_poll_start(&flow->poll, UV_READABLE, on_reply);
        if (relay->flows.length == 1)
                (void)uv_timer_start(&relay->timer, drop_idle_flows, IDLE_MSEC, IDLE_MSEC);
        return take_ptr(flow);
}

static void on_datagram(uv_poll_t *poll, int status, int events) {
        UdpRelay *relay = poll->data;
        char bytes[DATAGRAM_MAX];
        Path path = {0};
        struct msghdr message = make_message(&path, &(struct iovec){bytes, sizeof(bytes)});
        const ssize_t n = recvmsg(relay->fd, &message, 0);
        Flow *flow = n < 0 ? NULL : map_get(&relay->flows, key_of(&path)) ?: add_flow(relay, &path);

        (void)status;
        (void)events;
        if (!flow)
                return;
        touch_flow(flow);
        (void)send(flow->fd, bytes, (size_t)n, 0);
}

int udp_relay_new(uv_loop_t *loop, const RelaySettings *settings, UdpRelay **ret) {
        _cleanup_free_ UdpRelay *relay = calloc(1, sizeof(*relay));
        _cleanup_close_ int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_in6 bound = {0};
        socklen_t length = sizeof(bound);
        const int yes = 1;
        SipKey seed;
        int r;

        if (!relay)
                return -ENOMEM;
        if (fd < 0 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof(yes)) < 0 ||
            setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &yes, sizeof(yes)) < 0 ||
            bind(fd, (const struct sockaddr *)&settings->listen, length) < 0 ||
            getsockname(fd, (struct sockaddr *)&bound, &length) < 0)
                return -errno;
        r = uv_poll_init(loop, &relay->poll, fd);
        if (r < 0)
                return r;
        (void)uv_timer_init(loop, &relay->timer);
        relay->poll.data = relay->timer.data = relay;
        random_secret(&seed, sizeof(seed));
        map_set_seed(&relay->flows, seed);
        relay->target = settings->target;
        relay->port = ntohs(bound.sin6_port);
        relay->fd = take_fd(fd);
        (void)uv_poll_start(&relay->poll, UV_READABLE, on_datagram);
        *ret = take_ptr(relay);
        return 0;
}

uint16_t udp_relay_port(const UdpRelay *relay) {
        return relay->port;
}

static void on_poll_closed(uv_handle_t *handle) {
        UdpRelay *relay = handle->data;

        uv_close((uv_handle_t *)&relay->timer, free_owner);
}

void udp_relay_close(UdpRelay *relay) {
        list_foreach (&all_flows, node) {
                if (relay->flows.length == 0)
                        break;
                if (container_of(node, Flow, link)->relay == relay)
                        drop_flow(container_of(node, Flow, link));
        }
        map_deinit(&relay->flows);
        uv_close((uv_handle_t *)&relay->poll, on_poll_closed);
        (void)close(relay->fd);
}
