/*
 * A look-up asks its servers in turn. It goes on to the next one when a server fails or has been silent for a step, but
 * keeps listening to the silent ones: the first good reply wins. Each server is asked through a new socket and with a
 * random id, so that nobody can guess how to forge a reply.
 */
#include "containers/network/dns-forward.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

#include "base/list.h"
#include "base/random.h"
#include "os/link.h"

enum { PORT = 53, ID_SIZE = 2 };

typedef union Address {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
} Address;

struct DnsForwarder {
        uv_loop_t *loop;
        int network_namespace;
        DnsServers servers;
        List active, waiting;
        size_t n_active, bytes;
};

typedef struct Lookup Lookup;

/* The talk with one server. */
typedef struct Exchange {
        Lookup *lookup;
        size_t server;
        int fd;
        uv_poll_t poll;
        size_t sent;  /* over TCP */
        Buffer input; /* likewise */
} Exchange;

struct Lookup {
        ListNode link;
        DnsForwarder *forwarder;
        DnsServers servers;
        Exchange *exchanges[DNS_SERVERS_MAX];
        bool failed[DNS_SERVERS_MAX];
        size_t turns;      /* that were taken; each server has one in each attempt */
        uint64_t deadline; /* uv_now() */
        uv_timer_t timer;
        bool over_tcp, is_active;
        Buffer frame; /* the query as TCP has it, with our id */
        size_t question_length;
        char client_id[ID_SIZE];
        DnsForwarded done;
        void *userdata;
};

static void on_timer(uv_timer_t *timer);
static void on_ready(uv_poll_t *poll, int status, int events);

static Slice query_of(const Lookup *lookup) {
        return (Slice){buffer_data(&lookup->frame) + DNS_FRAME_HEAD, buffer_length(&lookup->frame) - DNS_FRAME_HEAD};
}

static void free_owner(uv_handle_t *handle) {
        free(handle->data);
}

/* ---- one server ---- */

static Exchange *exchange_free(Exchange *exchange) {
        if (!exchange)
                return NULL;
        uv_close((uv_handle_t *)&exchange->poll, free_owner);
        (void)close(exchange->fd);
        buffer_deinit(&exchange->input);
        return NULL;
}

/* Gives the socket. It runs in the namespace that the server is asked from. */
static int connect_server(void *userdata, Error *error) {
        const Exchange *exchange = userdata;
        const char *text = exchange->lookup->servers.addresses[exchange->server];
        const int type = exchange->lookup->over_tcp ? SOCK_STREAM : SOCK_DGRAM;
        _cleanup_close_ int fd = -1;
        Address address;

        (void)error;
        if (uv_ip4_addr(text, PORT, &address.v4) < 0 && uv_ip6_addr(text, PORT, &address.v6) < 0)
                return -EINVAL;
        fd = socket(address.any.sa_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0 || (connect(fd, &address.any, sizeof(address)) < 0 && errno != EINPROGRESS))
                return -errno;
        return take_fd(fd);
}

/* NULL: the server cannot be asked. */
static Exchange *exchange_new(Lookup *lookup, size_t server) {
        _cleanup_free_ Exchange *exchange = calloc(1, sizeof(*exchange));
        _cleanup_close_ int fd = -1;

        if (!exchange)
                return NULL;
        *exchange = (Exchange){.lookup = lookup, .server = server};
        fd = lookup->servers.from_inside
                     ? net_namespace_run(lookup->forwarder->network_namespace, connect_server, exchange, NULL)
                     : connect_server(exchange, NULL);
        if (fd < 0 || uv_poll_init(lookup->forwarder->loop, &exchange->poll, fd) < 0)
                return NULL;
        exchange->fd = take_fd(fd);
        exchange->poll.data = exchange;
        (void)uv_poll_start(&exchange->poll, lookup->over_tcp ? UV_WRITABLE : UV_READABLE, on_ready);
        return take_ptr(exchange);
}

static void give_up_server(Lookup *lookup, size_t server) {
        lookup->exchanges[server] = exchange_free(lookup->exchanges[server]);
        lookup->failed[server] = true;
}

/* Sends the query, or sends it again. TCP sends once the connection stands, and repeats by itself. */
static bool ask_server(Lookup *lookup, size_t server) {
        const Slice query = query_of(lookup);

        if (!lookup->exchanges[server])
                lookup->exchanges[server] = exchange_new(lookup, server);
        if (!lookup->exchanges[server])
                return false;
        return lookup->over_tcp || send(lookup->exchanges[server]->fd, query.data, query.length, 0) >= 0 ||
               errno == EAGAIN || errno == ENOBUFS;
}

/* ---- one look-up ---- */

static size_t bytes_of(size_t query_length) {
        return sizeof(Lookup) + query_length;
}

/* `reply` gets the client's id. */
static void lookup_end(Lookup *lookup, char *reply, size_t length) {
        DnsForwarder *forwarder = lookup->forwarder;

        memcpy(buffer_data(&lookup->frame) + DNS_FRAME_HEAD, lookup->client_id, ID_SIZE);
        if (reply)
                memcpy(reply, lookup->client_id, ID_SIZE);
        lookup->done(lookup->userdata, query_of(lookup), (Slice){reply, length});
        for (size_t i = 0; i < DNS_SERVERS_MAX; i++)
                exchange_free(lookup->exchanges[i]);
        list_unlink(&lookup->link);
        forwarder->n_active -= lookup->is_active;
        forwarder->bytes -= bytes_of(query_of(lookup).length);
        buffer_deinit(&lookup->frame);
        uv_close((uv_handle_t *)&lookup->timer, free_owner);
}

static void start_waiting_lookups(DnsForwarder *forwarder) {
        while (forwarder->n_active < DNS_FORWARD_ACTIVE_MAX && !list_is_empty(&forwarder->waiting)) {
                Lookup *lookup = container_of(forwarder->waiting.next, Lookup, link);

                list_unlink(&lookup->link);
                list_append(&forwarder->active, &lookup->link);
                lookup->is_active = true;
                forwarder->n_active++;
                (void)uv_timer_start(&lookup->timer, on_timer, 0, 0);
        }
}

static void lookup_finish(Lookup *lookup, char *reply, size_t length) {
        DnsForwarder *forwarder = lookup->forwarder;

        lookup_end(lookup, reply, length);
        start_waiting_lookups(forwarder);
}

/* Asks the next server that has not failed. When the turns are used up, it waits for the silent ones. */
static void lookup_go_on(Lookup *lookup) {
        const DnsServers *servers = &lookup->servers;
        const uint64_t now = uv_now(lookup->forwarder->loop),
                       left = lookup->deadline > now ? lookup->deadline - now : 0;

        while (left > 0 && lookup->turns < servers->count * servers->attempts) {
                const size_t server = lookup->turns++ % servers->count;

                if (!lookup->failed[server] && ask_server(lookup, server)) {
                        (void)uv_timer_start(&lookup->timer, on_timer,
                                             min_of(left, (uint64_t)dns_servers_step_msec(servers)), 0);
                        return;
                }
                give_up_server(lookup, server);
        }
        for (size_t i = 0; left > 0 && i < servers->count; i++)
                if (lookup->exchanges[i]) {
                        (void)uv_timer_start(&lookup->timer, on_timer, left, 0);
                        return;
                }
        lookup_finish(lookup, NULL, 0);
}

static void on_timer(uv_timer_t *timer) {
        lookup_go_on(timer->data);
}

/* ---- replies ---- */

/* False: the server has failed. */
static bool write_frame(Exchange *exchange) {
        const Slice frame = buffer_slice(&exchange->lookup->frame);
        const ssize_t n = send(exchange->fd, frame.data + exchange->sent, frame.length - exchange->sent, MSG_NOSIGNAL);

        if (n < 0)
                return errno == EAGAIN;
        exchange->sent += (size_t)n;
        return exchange->sent < frame.length || uv_poll_start(&exchange->poll, UV_READABLE, on_ready) >= 0;
}

/* False: the server has failed. Otherwise the look-up may be over. */
static bool read_reply(Exchange *exchange) {
        Lookup *lookup = exchange->lookup;
        char bytes[DNS_MESSAGE_MAX], *start = bytes;
        const ssize_t n = recv(exchange->fd, bytes, sizeof(bytes), 0);
        Slice reply = {bytes, n > 0 ? (size_t)n : 0};
        DnsReply verdict;

        if (n < 0)
                return errno == EAGAIN;
        if (lookup->over_tcp) {
                if (n == 0 || buffer_append(&exchange->input, bytes, (size_t)n) < 0)
                        return false;
                if (!dns_frame_find(buffer_slice(&exchange->input), &reply))
                        return true;
                start = buffer_data(&exchange->input) + DNS_FRAME_HEAD;
        }
        verdict = dns_reply_judge(query_of(lookup), lookup->question_length, reply);
        if (verdict != DNS_REPLY_FINAL)
                return verdict == DNS_REPLY_FOREIGN && !lookup->over_tcp; /* a forged datagram ends nothing */
        lookup_finish(lookup, start, reply.length);
        return true;
}

static void on_ready(uv_poll_t *poll, int status, int events) {
        Exchange *exchange = poll->data;
        Lookup *lookup = exchange->lookup;

        if (status >= 0 && (events & UV_WRITABLE ? write_frame(exchange) : read_reply(exchange)))
                return;
        give_up_server(lookup, exchange->server);
        lookup_go_on(lookup);
}

/* ---- all look-ups ---- */

int dns_forward(DnsForwarder *forwarder, Slice query, const DnsQuestion *question, bool over_tcp, DnsForwarded done,
                void *userdata) {
        _cleanup_buffer_ Buffer frame = BUFFER_INIT;
        Lookup *lookup;

        if (forwarder->servers.count == 0)
                return -ENOENT;
        if (forwarder->bytes + bytes_of(query.length) > DNS_FORWARD_BYTES_MAX)
                return -ENOBUFS;
        if (dns_frame_append(query, &frame) < 0)
                return -ENOMEM;
        lookup = malloc(sizeof(*lookup));
        if (!lookup)
                return -ENOMEM;
        /* The time in the queue counts, because the client does not wait longer for that. */
        *lookup = (Lookup){.forwarder = forwarder,
                           .servers = forwarder->servers,
                           .deadline = uv_now(forwarder->loop) + dns_servers_patience_msec(&forwarder->servers),
                           .over_tcp = over_tcp,
                           .frame = frame,
                           .question_length = question->length,
                           .done = done,
                           .userdata = userdata};
        frame = BUFFER_INIT;
        memcpy(lookup->client_id, query.data, ID_SIZE);
        random_secret(buffer_data(&lookup->frame) + DNS_FRAME_HEAD, ID_SIZE);
        (void)uv_timer_init(forwarder->loop, &lookup->timer);
        lookup->timer.data = lookup;
        forwarder->bytes += bytes_of(query.length);
        list_append(&forwarder->waiting, &lookup->link);
        start_waiting_lookups(forwarder);
        return 0;
}

DnsForwarder *dns_forwarder_new(uv_loop_t *loop, int network_namespace) {
        DnsForwarder *forwarder = calloc(1, sizeof(*forwarder));

        if (!forwarder)
                return NULL;
        forwarder->loop = loop;
        forwarder->network_namespace = network_namespace;
        list_init(&forwarder->active);
        list_init(&forwarder->waiting);
        return forwarder;
}

DnsForwarder *dns_forwarder_free(DnsForwarder *forwarder) {
        if (!forwarder)
                return NULL;
        list_foreach (&forwarder->active, node)
                lookup_end(container_of(node, Lookup, link), NULL, 0);
        list_foreach (&forwarder->waiting, node)
                lookup_end(container_of(node, Lookup, link), NULL, 0);
        assert(forwarder->n_active == 0 && forwarder->bytes == 0);
        free(forwarder);
        return NULL;
}

void dns_forwarder_set_servers(DnsForwarder *forwarder, const DnsServers *servers) {
        forwarder->servers = *servers;
}
