#include "net/relay.h"

#include <errno.h>
#include <unistd.h>

#include "net/address.h"
#include "net/splice.h"

enum { BACKLOG = 4096 };

struct Relay {
        uv_tcp_t listener;
        uv_loop_t *loop;
        RelaySettings settings;
        List links;
        size_t count;
        bool closing, listener_closed;
};

/* A connection: what comes in on one side goes out on the other. */
typedef struct Link {
        ListNode link;
        Relay *relay;
        Stream sides[2]; /* the host's, the machine's */
        uv_connect_t connect;
        Splice splice;
} Link;

static void relay_step(Relay *relay) {
        if (relay->listener_closed && list_is_empty(&relay->links))
                free(relay);
}

static void on_closed(Splice *splice) {
        Link *link = container_of(splice, Link, splice);
        Relay *relay = link->relay;

        list_unlink(&link->link);
        relay->count--;
        free(link);
        relay_step(relay);
}

static void on_connected(uv_connect_t *request, int status) {
        Link *link = request->data;

        if (link->splice.closing)
                return;
        if (status < 0) {
                splice_close(&link->splice);
                return;
        }
        for (size_t i = 0; i < 2; i++)
                stream_connected(&link->sides[i]);
        splice_start(&link->splice);
}

static int link_connect(Link *link) {
        const RelaySettings *settings = &link->relay->settings;
        int fd, r;

        link->connect.data = link;
        if (settings->open) {
                r = settings->open(settings->userdata, &fd);
                if (r < 0)
                        return r;
                r = uv_tcp_open(&link->sides[1].uv.tcp, fd);
                if (r < 0) {
                        (void)close(fd);
                        return r;
                }
        }
        return uv_tcp_connect(&link->connect, &link->sides[1].uv.tcp, (const struct sockaddr *)&settings->target,
                              on_connected);
}

static void on_connection(uv_stream_t *listener, int status) {
        Relay *relay = listener->data;
        Link *link;

        if (status < 0 || relay->closing)
                return;
        link = calloc(1, sizeof(*link));
        if (!link)
                return;
        link->relay = relay;
        if (stream_init(&link->sides[0], relay->loop, false, &splice_events, &link->splice) < 0 ||
            stream_init(&link->sides[1], relay->loop, false, &splice_events, &link->splice) < 0) {
                free(link); /* stream_init() of TCP makes nothing that must be closed before it fails */
                return;
        }
        link->splice.closed = on_closed;
        for (unsigned i = 0; i < 2; i++)
                splice_attach(&link->splice, i, &link->sides[i]);
        list_append(&relay->links, &link->link);
        relay->count++;
        if (uv_accept(listener, &link->sides[0].uv.stream) < 0 || relay->count > RELAY_CONNECTIONS_MAX ||
            link_connect(link) < 0)
                splice_close(&link->splice);
}

static void on_listener_closed(uv_handle_t *handle) {
        Relay *relay = handle->data;

        relay->listener_closed = true;
        relay_step(relay);
}

void relay_close(Relay *relay) {
        relay->closing = true;
        uv_close((uv_handle_t *)&relay->listener, on_listener_closed);
        list_foreach (&relay->links, node)
                splice_close(&container_of(node, Link, link)->splice);
}

uint16_t relay_port(const Relay *relay) {
        struct sockaddr_storage address = {0};
        int length = sizeof(address);

        return uv_tcp_getsockname(&relay->listener, (struct sockaddr *)&address, &length) < 0 ? 0
                                                                                              : address_port(&address);
}

int relay_new(uv_loop_t *loop, const RelaySettings *settings, Relay **ret) {
        Relay *relay = calloc(1, sizeof(*relay));
        int r;

        if (!relay)
                return -ENOMEM;
        *relay = (Relay){.loop = loop, .settings = *settings};
        list_init(&relay->links);
        r = uv_tcp_init(loop, &relay->listener);
        if (r < 0) {
                free(relay);
                return r;
        }
        relay->listener.data = relay;
        r = uv_tcp_bind(&relay->listener, (const struct sockaddr *)&settings->listen,
                        settings->listen.ss_family == AF_INET6 ? UV_TCP_IPV6ONLY : 0);
        if (r >= 0)
                r = uv_listen((uv_stream_t *)&relay->listener, BACKLOG, on_connection);
        if (r < 0) {
                relay_close(relay);
                return r;
        }
        *ret = relay;
        return 0;
}
