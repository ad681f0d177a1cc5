#include "net/relay.h"

#include <errno.h>
#include <unistd.h>

#include "net/address.h"
#include "net/stream.h"

enum {
        BACKLOG = 4096,
        QUEUE_MAX = 256 * 1024, /* then reading of the other side stops */
};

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
        bool connected, closing;
        bool ended[2]; /* a side has sent its end */
        unsigned open;
} Link;

static void relay_step(Relay *relay) {
        if (relay->listener_closed && list_is_empty(&relay->links))
                free(relay);
}

static void link_close(Link *link) {
        link->closing = true;
        for (size_t i = 0; i < 2; i++)
                stream_close(&link->sides[i]);
}

static Stream *other_side(Link *link, const Stream *side) {
        return side == &link->sides[0] ? &link->sides[1] : &link->sides[0];
}

static void on_input(Stream *side, const char *bytes, size_t length) {
        Link *link = side->owner;
        Stream *to = other_side(link, side);

        if (stream_write(to, bytes, length) < 0)
                link_close(link);
        else if (stream_queued(to) > QUEUE_MAX)
                stream_stop_reading(side);
}

static void on_input_end(Stream *side) {
        Link *link = side->owner;

        link->ended[side == &link->sides[1]] = true;
        stream_end(other_side(link, side));
}

static void on_drained(Stream *side) {
        Link *link = side->owner;
        size_t from = side == &link->sides[0] ? 1 : 0;

        if (link->connected && !link->closing && !link->ended[from])
                (void)stream_start_reading(&link->sides[from]);
}

static void on_failed(Stream *side, int r) {
        (void)r;
        link_close(side->owner);
}

/* Our end to one side has gone out; when both sides have ended there is nothing left. */
static void on_ended(Stream *side) {
        Link *link = side->owner;

        if (link->ended[0] && link->ended[1] && stream_queued(other_side(link, side)) == 0)
                link_close(link);
}

static void on_closed(Stream *side) {
        Link *link = side->owner;
        Relay *relay = link->relay;

        if (--link->open > 0)
                return;
        list_unlink(&link->link);
        relay->count--;
        free(link);
        relay_step(relay);
}

static const StreamEvents events = {.input = on_input,
                                    .input_end = on_input_end,
                                    .drained = on_drained,
                                    .failed = on_failed,
                                    .ended = on_ended,
                                    .closed = on_closed};

static void on_connected(uv_connect_t *request, int status) {
        Link *link = request->data;

        if (link->closing)
                return;
        if (status < 0) {
                link_close(link);
                return;
        }
        link->connected = true;
        for (size_t i = 0; i < 2; i++) {
                stream_connected(&link->sides[i]);
                if (stream_start_reading(&link->sides[i]) < 0)
                        link_close(link);
        }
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
        if (stream_init(&link->sides[0], relay->loop, false, &events, link) < 0 ||
            stream_init(&link->sides[1], relay->loop, false, &events, link) < 0) {
                free(link); /* stream_init() of TCP makes nothing that must be closed before it fails */
                return;
        }
        link->open = 2;
        list_append(&relay->links, &link->link);
        relay->count++;
        if (uv_accept(listener, &link->sides[0].uv.stream) < 0 || relay->count > RELAY_CONNECTIONS_MAX ||
            link_connect(link) < 0)
                link_close(link);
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
                link_close(container_of(node, Link, link));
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
