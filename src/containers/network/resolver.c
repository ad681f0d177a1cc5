/* Listens in a container's namespace, answers what the engine knows, and hands the rest to a forwarder. */
#include "containers/network/resolver.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/list.h"
#include "base/random.h"
#include "containers/network/conntrack.h"
#include "containers/network/dns-forward.h"
#include "containers/network/nft.h"
#include "net/stream.h"
#include "os/link.h"

#define TABLE "faering-names"

enum {
        TTL_SEC = 5,
        BURST_BYTES = 4 * 1024 * 1024, /* the kernel doubles it, and so holds about 10,000 queries while we are busy */
        CONNECTIONS_MAX = 256,         /* further ones wait in the kernel */
        IDLE_MSEC = 10000,
        UNREAD_MAX = 2 * DNS_MESSAGE_MAX, /* beyond the kernel's buffers; then the connection is closed */
};

struct Resolver {
        uint16_t udp_port, tcp_port;
        const ResolverNames *names;
        void *owner;
        int network_namespace;
        DnsForwarder *forwarder; /* NULL: the resolver is closing */
        uv_udp_t socket;
        uv_tcp_t listener;
        bool has_caller; /* libuv holds a connection that is not accepted yet, and listens no further */
        List connections;
        size_t n_connections;
        size_t references; /* its two handles, and its connections */
};

typedef struct Connection {
        ListNode link;
        Resolver *resolver;
        Stream stream;
        uv_timer_t timer;
        Buffer input;
        bool has_ended; /* the client sends no more */
        size_t n_forwarded;
        size_t references; /* its two handles, and its forwarded queries */
} Connection;

/* Where an answer goes. */
typedef struct Client {
        Resolver *resolver;
        Connection *connection; /* NULL: over UDP, to `address` */
        struct sockaddr_in address;
} Client;

static void accept_caller(Resolver *resolver);

static void resolver_unref(Resolver *resolver) {
        assert(resolver->references > 0);
        if (--resolver->references == 0)
                free(resolver);
}

/* ---- the life of a connection ---- */

static void connection_unref(Connection *connection) {
        Resolver *resolver = connection->resolver;

        assert(connection->references > 0);
        if (--connection->references > 0)
                return;
        list_unlink(&connection->link);
        buffer_deinit(&connection->input);
        free(connection);
        resolver->n_connections--;
        accept_caller(resolver);
        resolver_unref(resolver);
}

static void on_timer_closed(uv_handle_t *handle) {
        connection_unref(handle->data);
}

static void connection_close(Connection *connection) {
        if (stream_is_closing(&connection->stream))
                return;
        stream_close(&connection->stream);
        uv_close((uv_handle_t *)&connection->timer, on_timer_closed);
}

static void on_idle(uv_timer_t *timer) {
        connection_close(timer->data);
}

/* Called when queries were read or answered. A connection is idle only while it waits for no answer (RFC 7766, 6.2.3). */
static void connection_settle(Connection *connection) {
        if (stream_is_closing(&connection->stream))
                return;
        if (connection->n_forwarded > 0)
                (void)uv_timer_stop(&connection->timer);
        else if (connection->has_ended && stream_queued(&connection->stream) == 0)
                connection_close(connection);
        else
                (void)uv_timer_start(&connection->timer, on_idle, IDLE_MSEC, 0);
}

/* ---- answers ---- */

static void send_message(const Client *client, Slice message) {
        const uv_buf_t piece = uv_buf_init((char *)(uintptr_t)message.data, (unsigned)message.length);
        _cleanup_buffer_ Buffer frame = BUFFER_INIT;
        Connection *connection = client->connection;

        if (!connection) /* what is lost is asked again */
                (void)uv_udp_try_send(&client->resolver->socket, &piece, 1, (const struct sockaddr *)&client->address);
        else if (dns_frame_append(message, &frame) < 0 ||
                 stream_write(&connection->stream, buffer_data(&frame), buffer_length(&frame)) < 0 ||
                 stream_queued(&connection->stream) > UNREAD_MAX)
                connection_close(connection);
}

/* With a random record in front, because clients take the first. */
static void answer(const Client *client, Slice query, const DnsQuestion *question, DnsCode code,
                   const StringList *records) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint32_t first;

        random_secret(&first, sizeof(first));
        if (dns_answer_format(query, question,
                              &(DnsAnswer){.code = code,
                                           .records = records,
                                           .first = first,
                                           .ttl = TTL_SEC,
                                           .over_tcp = client->connection != NULL},
                              &text) >= 0)
                send_message(client, buffer_slice(&text));
}

static void on_forwarded(void *userdata, Slice query, Slice reply) {
        _cleanup_free_ Client *client = userdata;
        DnsQuestion question;

        if (reply.length > 0)
                send_message(client, reply);
        else if (dns_question_parse(query, &question) == DNS_OK)
                answer(client, query, &question, DNS_FAILED, NULL);
        if (!client->connection)
                return;
        client->connection->n_forwarded--;
        connection_settle(client->connection);
        connection_unref(client->connection);
}

static bool forward(const Client *client, Slice query, const DnsQuestion *question) {
        Client *copy = malloc(sizeof(*copy));

        if (!copy)
                return false;
        *copy = *client;
        if (dns_forward(client->resolver->forwarder, query, question, client->connection, on_forwarded, copy) < 0) {
                free(copy);
                return false;
        }
        if (client->connection) {
                client->connection->n_forwarded++;
                client->connection->references++;
        }
        return true;
}

/* Other types are forwarded also for our names: a container may have a public name as its alias, and need that name's
 * TXT or SOA records. MX gets an empty answer, which tells a sender to use the address. */
static bool find_records(const Resolver *resolver, const DnsQuestion *question, StringList *records) {
        char address[DNS_ADDRESS_TEXT];

        switch (question->type) {
        case DNS_TYPE_A:
        case DNS_TYPE_AAAA:
        case DNS_TYPE_MX:
                return question->name[0] && resolver->names->find(resolver->owner, question->name, records);
        case DNS_TYPE_PTR:
                return dns_reverse_parse(question->name, address) &&
                       string_list_take(records, resolver->names->find_name(resolver->owner, address)) >= 0;
        default:
                return false;
        }
}

static void serve(const Client *client, Slice query) {
        _cleanup_string_list_ StringList records = {0};
        DnsQuestion question;
        int r = dns_question_parse(query, &question);

        if (r < 0)
                return;
        if (r != DNS_OK)
                answer(client, query, &question, (DnsCode)r, NULL);
        else if (find_records(client->resolver, &question, &records))
                answer(client, query, &question, DNS_OK, &records);
        else if (!forward(client, query, &question))
                answer(client, query, &question, DNS_FAILED, NULL);
}

/* ---- UDP ---- */

static void give_room(uv_handle_t *handle, size_t size, uv_buf_t *ret) {
        static char room[DNS_QUERY_MAX + 1]; /* one more, so that a longer query is seen as such */

        (void)handle;
        (void)size;
        *ret = uv_buf_init(room, sizeof(room));
}

static void on_datagram(uv_udp_t *socket, ssize_t n, const uv_buf_t *bytes, const struct sockaddr *from,
                        unsigned flags) {
        Client client = {.resolver = socket->data};

        (void)flags;
        if (n <= 0 || !from || from->sa_family != AF_INET)
                return;
        memcpy(&client.address, from, sizeof(client.address));
        serve(&client, (Slice){bytes->base, (size_t)n});
}

/* ---- TCP ---- */

static void on_input(Stream *stream, const char *bytes, size_t length) {
        Connection *connection = stream->owner;
        const Client client = {.resolver = connection->resolver, .connection = connection};
        Slice query;

        if (buffer_append(&connection->input, bytes, length) < 0)
                connection_close(connection);
        while (!stream_is_closing(stream) && dns_frame_find(buffer_slice(&connection->input), &query)) {
                serve(&client, query);
                buffer_consume(&connection->input, DNS_FRAME_HEAD + query.length);
                connection_settle(connection);
        }
}

static void on_input_end(Stream *stream) {
        Connection *connection = stream->owner;

        connection->has_ended = true;
        connection_settle(connection);
}

static void on_drained(Stream *stream) {
        connection_settle(stream->owner);
}

static void on_failed(Stream *stream, int r) {
        (void)r;
        connection_close(stream->owner);
}

static void on_stream_closed(Stream *stream) {
        connection_unref(stream->owner);
}

static void accept_caller(Resolver *resolver) {
        static const StreamEvents events = {.input = on_input,
                                            .input_end = on_input_end,
                                            .drained = on_drained,
                                            .failed = on_failed,
                                            .closed = on_stream_closed};
        Connection *connection;

        if (!resolver->has_caller || resolver->n_connections >= CONNECTIONS_MAX)
                return;
        connection = calloc(1, sizeof(*connection));
        if (!connection || stream_init(&connection->stream, resolver->listener.loop, false, &events, connection) < 0) {
                free(connection);
                return;
        }
        (void)uv_timer_init(resolver->listener.loop, &connection->timer);
        connection->timer.data = connection;
        connection->resolver = resolver;
        connection->references = 2;
        list_append(&resolver->connections, &connection->link);
        resolver->n_connections++;
        resolver->references++;
        resolver->has_caller = false;
        if (uv_accept((uv_stream_t *)&resolver->listener, &connection->stream.uv.stream) < 0 ||
            stream_start_reading(&connection->stream) < 0) {
                connection_close(connection);
                return;
        }
        stream_connected(&connection->stream);
        connection_settle(connection);
}

static void on_caller(uv_stream_t *listener, int status) {
        Resolver *resolver = listener->data;

        if (status < 0)
                return;
        resolver->has_caller = true;
        accept_caller(resolver);
}

/* ---- beginning and end ---- */

enum { N_RULES = 3 };

static int write_rules(const Resolver *resolver, Error *error) {
        char rules[1024];

        (void)snprintf(rules, sizeof(rules),
                       "table ip " TABLE "\nflush table ip " TABLE "\ntable ip " TABLE " {\n"
                       "  chain output {\n    type nat hook output priority -100; policy accept;\n"
                       "    ip daddr " RESOLVER_ADDRESS " udp dport 53 dnat to " RESOLVER_ADDRESS ":%u\n"
                       "    ip daddr " RESOLVER_ADDRESS " tcp dport 53 dnat to " RESOLVER_ADDRESS ":%u\n  }\n"
                       "  chain patience {\n    type filter hook output priority 0; policy accept;\n"
                       "    ip saddr " RESOLVER_ADDRESS " icmp type destination-unreachable drop\n  }\n}\n",
                       resolver->udp_port, resolver->tcp_port);
        return nft_rewrite_table(TABLE, false, rules, error);
}

/* Runs in the container's namespace. Ports of the kernel's choice leave 53 to the container's own programs, and rules
 * lead there what is for port 53 of our address. While the engine restarts, a client hears nothing and asks again. If it
 * heard that the port is closed, it would give up at once. */
static int listen_inside(void *userdata, Error *error) {
        Resolver *resolver = userdata;
        struct sockaddr_in udp, tcp;
        int length = sizeof(udp), fd, r;

        (void)uv_ip4_addr(RESOLVER_ADDRESS, 0, &udp);
        tcp = udp;
        if ((r = uv_udp_bind(&resolver->socket, (const struct sockaddr *)&udp, 0)) < 0 ||
            (r = uv_udp_getsockname(&resolver->socket, (struct sockaddr *)&udp, &length)) < 0 ||
            (r = uv_udp_recv_start(&resolver->socket, give_room, on_datagram)) < 0 ||
            (r = uv_tcp_bind(&resolver->listener, (const struct sockaddr *)&tcp, 0)) < 0 ||
            (r = uv_listen((uv_stream_t *)&resolver->listener, SOMAXCONN, on_caller)) < 0 ||
            (r = uv_tcp_getsockname(&resolver->listener, (struct sockaddr *)&tcp, &length)) < 0)
                return error_set_errno(error, r, "cannot listen at " RESOLVER_ADDRESS " in the container");
        /* In a user namespace this is refused, and the machine's default holds. */
        if (uv_fileno((uv_handle_t *)&resolver->socket, &fd) >= 0)
                (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){BURST_BYTES}, sizeof(int));
        resolver->udp_port = ntohs(udp.sin_port);
        resolver->tcp_port = ntohs(tcp.sin_port);
        return write_rules(resolver, error);
}

int resolver_new(uv_loop_t *loop, const char *network_namespace, const ResolverNames *names, void *owner,
                 Resolver **ret, Error *error) {
        _cleanup_close_ int inside = open(network_namespace, O_RDONLY | O_CLOEXEC);
        Resolver *resolver;
        int r;

        if (inside < 0)
                return error_set_errno(error, -errno, "cannot open %s", network_namespace);
        resolver = malloc(sizeof(*resolver));
        if (!resolver)
                return -ENOMEM;
        *resolver = (Resolver){.names = names, .owner = owner, .network_namespace = take_fd(inside), .references = 2};
        list_init(&resolver->connections);
        (void)uv_udp_init(loop, &resolver->socket); /* libuv makes the sockets when they are bound */
        (void)uv_tcp_init(loop, &resolver->listener);
        resolver->socket.data = resolver->listener.data = resolver;
        resolver->forwarder = dns_forwarder_new(loop, resolver->network_namespace);
        r = resolver->forwarder ? net_namespace_run(resolver->network_namespace, listen_inside, resolver, error)
                                : -ENOMEM;
        if (r < 0) {
                resolver_free(resolver);
                return r;
        }
        *ret = resolver;
        return 0;
}

static void on_closed(uv_handle_t *handle) {
        resolver_unref(handle->data);
}

Resolver *resolver_free(Resolver *resolver) {
        if (!resolver)
                return NULL;
        resolver->has_caller = false;
        resolver->forwarder = dns_forwarder_free(resolver->forwarder);
        list_foreach (&resolver->connections, node)
                connection_close(container_of(node, Connection, link));
        (void)close(resolver->network_namespace);
        uv_close((uv_handle_t *)&resolver->socket, on_closed);
        uv_close((uv_handle_t *)&resolver->listener, on_closed);
        return NULL;
}

void resolver_set_servers(Resolver *resolver, const DnsServers *servers) {
        dns_forwarder_set_servers(resolver->forwarder, servers);
}

static int forget_flows(void *userdata, Error *error) {
        (void)userdata;
        (void)error;
        conntrack_forget_udp(&(NetworkPort){.host = 53, .protocol = "udp"}, 1);
        return 0;
}

/* A client that keeps its socket, as nginx does, would be led to the earlier port for as long as it keeps asking. */
void resolver_take_over(const Resolver *resolver) {
        (void)net_namespace_run(resolver->network_namespace, forget_flows, NULL, NULL);
}

static int mend_inside(void *resolver, Error *error) {
        const int count = nft_count_rules(TABLE);
        LinkState loopback;
        int r;

        if (count < 0 || link_look("lo", &loopback) < 0 || (count >= N_RULES && loopback.is_up))
                return 0;
        r = link_set_up("lo", error) ?: write_rules(resolver, error);
        if (r < 0)
                return r;
        (void)forget_flows(NULL, NULL);
        return 1;
}

int resolver_mend(Resolver *resolver, Error *error) {
        return net_namespace_run(resolver->network_namespace, mend_inside, resolver, error);
}
