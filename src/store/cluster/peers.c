#include "store/cluster/peers.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/encode.h"
#include "base/list.h"
#include "base/log.h"
#include "base/random.h"
#include "store/cluster/members.h"
#include "store/cluster/peer-stream.h"
#include "store/replica/frame.h"

enum {
        REDIAL_MSEC = 100,        /* after a failure, growing to … */
        REDIAL_MSEC_MAX = 1000,
        UNACKNOWLEDGED_MSEC = 5000, /* a connection whose bytes nobody acknowledges for so long is given up */
        PROBE_IDLE_SEC = 2,         /* an idle connection is probed after so long, and then each second */
        ECHO_MSEC = 5000,           /* between two measurements of the round trip, as in etcd */
        INCOMING_MAX = 256,
        PEERS_STATUS_NO_KEY = 401,
        PEERS_STATUS_REMOVED = 410,
        PEERS_STATUS_OTHER_FOUNDING = 409,
};

#define UNREACHABLE_EVERY USEC_PER_SEC

typedef struct Peer Peer;

/* A connection that this member dials. */
typedef struct Link {
        Peer *peer;
        bool bulk;
        HttpCall *call; /* dialling */
        Stream *stream; /* connected */
        PeerSeal *seal; /* of frames on `stream`; NULL: none */
        PeerConnection connection;
        uint64_t founding; /* as the other member was told */
        uv_timer_t timer; /* for the next attempt to dial, or while connected for the next echo */
        Usec echo_sent;   /* 0: none is awaited */
        unsigned backoff_msec;
        size_t next_url;
        bool waiting;   /* for the timer */
        bool corked;
        bool wants_time; /* the other member is still to be told what time it is */
} Link;

struct Peer {
        ListNode link;
        Peers *peers;
        uint64_t id;
        Url *urls;
        size_t url_count;
        Url moved[PEERS_MOVED_MAX]; /* tried after `urls` */
        size_t moved_count;
        Link links[2]; /* messages, bulk */
        Usec told_unreachable;
        Error trouble; /* as logged last */
        bool told_strangers; /* the log says that somebody without the key claims to be this member */
        PeerCounts counts;
        bool other_founding;
        bool told_level; /* the log says that it is too old */
        unsigned open_timers;
        bool gone;
};

/* A connection that another member dialled. */
typedef struct Incoming {
        ListNode link;
        Peers *peers;
        uint64_t from;
        bool bulk;
        Stream *stream;
        FrameReader reader;
        PeerSeal *seal; /* NULL: frames have none */
        bool proven;    /* a frame has come: with a seal that only a member can make, if there is a key */
        uint64_t founding; /* 0: was not known as it dialled */
} Incoming;

struct Peers {
        uv_loop_t *loop;
        Replica *replica;
        uint64_t founding; /* 0: not known yet */
        HttpClient *client;
        Slice key; /* length 0: none */
        List peers;
        List gone; /* removed, their handles still closing */
        List incoming;
        size_t incoming_count;
        bool closing;
        void (*closed)(void *userdata);
        void *closed_data;
};

static void peers_settle(Peers *peers) {
        void (*closed)(void *userdata) = peers->closed;
        void *userdata = peers->closed_data;

        if (!peers->closing || !list_is_empty(&peers->peers) || !list_is_empty(&peers->gone) || peers->incoming_count > 0)
                return;
        free(peers);
        if (closed)
                closed(userdata);
}

/* ---- dialling ---- */

static void link_dial(Link *link);

static void on_redial(uv_timer_t *timer) {
        Link *link = timer->data;

        link->waiting = false;
        link_dial(link);
}

static void link_dial_later(Link *link) {
        if (link->peer->gone || link->waiting)
                return;
        link->waiting = true;
        link->backoff_msec = min_of(max_of(link->backoff_msec * 2, (unsigned)REDIAL_MSEC), (unsigned)REDIAL_MSEC_MAX);
        (void)uv_timer_start(&link->timer, on_redial, link->backoff_msec, 0);
}

/* Followers send each other nothing else, so their round trips cannot be taken from raft's messages. */
static void on_echo_due(uv_timer_t *timer) {
        Link *link = timer->data;

        if (link->stream && frame_write(link->stream, link->seal, slice_from(FRAME_ECHO)) >= 0)
                link->echo_sent = clock_monotonic();
}

/* Only the answers to echoes come back on this connection. */
static void on_link_input(Stream *stream, const char *bytes, size_t length) {
        Link *link = stream->owner;
        Histogram *round_trips;

        (void)bytes;
        (void)length;
        if (!link || link->echo_sent == 0)
                return;
        round_trips = &link->peer->counts.round_trips;
        if (round_trips->buckets == 0)
                *round_trips = HISTOGRAM_INIT(100, 16);
        histogram_add(round_trips, clock_monotonic() - link->echo_sent);
        link->echo_sent = 0;
        (void)uv_timer_start(&link->timer, on_echo_due, ECHO_MSEC, 0);
}

static void link_lost(Link *link) {
        Stream *stream = link->stream;

        if (!stream)
                return;
        link->stream = NULL;
        link->echo_sent = 0;
        link->seal = peer_seal_free(link->seal);
        stream->owner = NULL;
        stream_close(stream);
        link_dial_later(link);
}

static void on_link_end(Stream *stream) {
        if (stream->owner)
                link_lost(stream->owner);
}

static void on_link_failed(Stream *stream, int r) {
        (void)r;
        on_link_end(stream);
}

static void on_link_closed(Stream *stream) {
        http_call_stream_free(stream);
}

static const StreamEvents link_events = {
        .input = on_link_input,
        .input_end = on_link_end,
        .failed = on_link_failed,
        .closed = on_link_closed,
};

/* A machine that vanished acknowledges nothing: the kernel then ends the connection, instead of queueing for minutes.
 * Followers send each other nothing, so keepalive probes give the kernel something that must be acknowledged. */
static void stream_set_user_timeout(Stream *stream) {
        const unsigned msec = UNACKNOWLEDGED_MSEC;
        const int idle = PROBE_IDLE_SEC, one = 1;
        uv_os_fd_t fd;

        if (uv_fileno(&stream->uv.handle, &fd) < 0)
                return;
        (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &msec, sizeof(msec));
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &one, sizeof(one));
        (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
}

static bool read_nonce(Slice text, unsigned char ret[static PEER_NONCE_SIZE]) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;

        if (!text.data || decode_hex(&bytes, text) < 0 || buffer_length(&bytes) != PEER_NONCE_SIZE)
                return false;
        memcpy(ret, buffer_data(&bytes), PEER_NONCE_SIZE);
        return true;
}

/* A member that has no key yet names no number, and takes frames as they are. */
static int link_seal(Link *link, const HttpCall *call) {
        if (link->peer->peers->key.length == 0 || !read_nonce(http_call_header(call, "X-Faering-Nonce"), link->connection.listener_nonce))
                return 0;
        link->seal = peer_seal_new(link->peer->peers->key, &link->connection);
        return link->seal ? 0 : -ENOMEM;
}

static void on_upgraded(HttpCall *call, Stream *stream, Slice early) {
        Link *link = http_call_userdata(call);
        int r = link_seal(link, call);

        (void)early;
        link->call = NULL;
        link->stream = stream;
        link->backoff_msec = 0;
        link->peer->trouble = ERROR_NONE;
        link->wants_time = slice_equals(http_call_header(call, "X-Faering-Frames"), slice_from("2"));
        stream_set_events(stream, &link_events, link);
        stream_set_user_timeout(stream);
        if (r < 0 || stream_start_reading(stream) < 0)
                link_lost(link);
        else if (!link->bulk && slice_equals(http_call_header(call, "X-Faering-Echo"), slice_from("1")))
                (void)uv_timer_start(&link->timer, on_echo_due, 0, 0);
}

static void peer_log_trouble(Peer *peer, const char *how, const char *why) {
        if (str_equals(peer->trouble.text, why))
                return;
        (void)error_set(&peer->trouble, -EPROTO, "%s", why);
        log_warning("cannot reach member %" PRIx64 "%s: %s", peer->id, how, why);
}

static void peer_note_founding(Peer *peer) {
        if (!peer->other_founding)
                log_warning("member %" PRIx64 " belongs to a newly created cluster without this member's data, or "
                            "this member does: they refuse each other's connections", peer->id);
        peer->other_founding = true;
}

/* Refused, or an answer that is no upgrade: the next URL may do better. */
static void on_dial_done(HttpCall *call, int r, const Error *error) {
        Link *link = http_call_userdata(call);

        if (r == -EPROTO)
                peer_log_trouble(link->peer, " by TLS", error->text);
        if (r >= 0 && http_call_status(call) == PEERS_STATUS_NO_KEY)
                peer_log_trouble(link->peer, "", "it accepts only members that have the cluster's key; start this one with --cluster-key-file");
        if (r >= 0 && http_call_status(call) == PEERS_STATUS_REMOVED)
                replica_hear_removed(link->peer->peers->replica, link->peer->id);
        if (r >= 0 && http_call_status(call) == PEERS_STATUS_OTHER_FOUNDING)
                peer_note_founding(link->peer);
        link->call = NULL;
        link->next_url++;
        link_dial_later(link);
}

static const HttpCallOps dial_ops = {.upgraded = on_upgraded, .done = on_dial_done};

static void put_nonce(Buffer *headers, const unsigned char nonce[static PEER_NONCE_SIZE]) {
        (void)buffer_append_string(headers, "X-Faering-Nonce: ");
        (void)encode_hex(headers, nonce, PEER_NONCE_SIZE);
        (void)buffer_append_string(headers, "\r\n");
}

static const Url *link_next_url(const Link *link) {
        const Peer *peer = link->peer;
        size_t i = link->next_url % (peer->url_count + peer->moved_count);

        return i < peer->url_count ? &peer->urls[i] : &peer->moved[i - peer->url_count];
}

static void link_dial(Link *link) {
        Peer *peer = link->peer;
        _cleanup_buffer_ Buffer headers = BUFFER_INIT;
        int r;
        HttpCallSpec spec = {
                .url = link_next_url(link),
                .method = "POST",
                .target = PEERS_PATH,
                .want_upgrade = true,
                .connect_timeout = USEC_PER_SEC,
                .head_timeout = 2 * USEC_PER_SEC,
        };

        link->connection = (PeerConnection){
                .cluster = replica_cluster(peer->peers->replica), .from = replica_id(peer->peers->replica), .to = peer->id, .bulk = link->bulk};
        link->founding = peer->peers->founding;
        (void)buffer_printf(&headers,
                            "Connection: Upgrade\r\nUpgrade: faering-peer\r\nX-Faering-Cluster: %" PRIx64
                            "\r\nX-Faering-From: %" PRIx64 "\r\nX-Faering-To: %" PRIx64 "\r\nX-Faering-Format: 1\r\n"
                            "X-Faering-Bulk: %d\r\nX-Faering-Founding: %" PRIx64 "\r\nX-Faering-Level: %x\r\n",
                            link->connection.cluster, link->connection.from, link->connection.to, link->bulk, link->founding, COMMAND_LEVEL);
        if (peer->peers->key.length > 0) {
                random_secret(link->connection.dialler_nonce, PEER_NONCE_SIZE);
                put_nonce(&headers, link->connection.dialler_nonce);
        }
        spec.headers = buffer_string(&headers);
        r = spec.headers ? http_client_call(peer->peers->client, &spec, &dial_ops, link, &link->call) : -ENOMEM;
        if (r >= 0)
                return;
        if (r == -EPROTONOSUPPORT)
                peer_log_trouble(peer, " by TLS", "its address uses https, and this member has no certificates (--peer-trusted-ca-file …)");
        link->next_url++;
        link_dial_later(link);
}

/* ---- members ---- */

static Peer *peers_find(const Peers *peers, uint64_t id) {
        for (ListNode *node = peers->peers.next; node != &peers->peers; node = node->next) {
                Peer *peer = container_of(node, Peer, link);

                if (peer->id == id)
                        return peer;
        }
        return NULL;
}

static void on_timer_closed(uv_handle_t *handle) {
        Link *link = handle->data;
        Peer *peer = link->peer;
        Peers *peers = peer->peers;

        if (--peer->open_timers > 0)
                return;
        list_unlink(&peer->link);
        free(peer->urls);
        free(peer);
        peers_settle(peers);
}

static void peer_remove(Peer *peer) {
        peer->gone = true;
        list_unlink(&peer->link);
        list_append(&peer->peers->gone, &peer->link);
        for (size_t i = 0; i < ARRAY_SIZE(peer->links); i++) {
                Link *link = &peer->links[i];

                if (link->call)
                        http_call_cancel(take_ptr(link->call));
                link_lost(link);
                uv_close((uv_handle_t *)&link->timer, on_timer_closed);
        }
}

static Peer *peer_new(Peers *peers, uint64_t id) {
        Peer *peer = calloc(1, sizeof(*peer));

        if (!peer)
                return NULL;
        peer->peers = peers;
        peer->id = id;
        list_init(&peer->link);
        for (size_t i = 0; i < ARRAY_SIZE(peer->links); i++) {
                Link *link = &peer->links[i];

                link->peer = peer;
                link->bulk = i == 1;
                (void)uv_timer_init(peers->loop, &link->timer);
                link->timer.data = link;
                peer->open_timers++;
        }
        return peer;
}

static bool urls_equal(const Peer *peer, const Url *urls, size_t count) {
        return peer->url_count == count && memcmp(peer->urls, urls, count * sizeof(*urls)) == 0;
}

int peers_set(Peers *peers, uint64_t id, const Url *urls, size_t count) {
        Peer *peer = peers_find(peers, id);
        bool fresh = !peer;
        Url *copy;

        if (id == replica_id(peers->replica) || count == 0 || (peer && urls_equal(peer, urls, count)))
                return 0;
        copy = calloc(count, sizeof(*copy));
        if (!copy)
                return -ENOMEM;
        memcpy(copy, urls, count * sizeof(*urls));
        if (!peer) {
                peer = peer_new(peers, id);
                if (!peer) {
                        free(copy);
                        return -ENOMEM;
                }
                list_append(&peers->peers, &peer->link);
        }
        free(peer->urls);
        peer->urls = copy;
        peer->url_count = count;
        for (size_t i = 0; i < ARRAY_SIZE(peer->links); i++)
                if (fresh)
                        link_dial(&peer->links[i]);
                else /* the old address may be of plain HTTP, and the new one of TLS */
                        link_lost(&peer->links[i]);
        return 0;
}

void peers_set_moved(Peers *peers, uint64_t id, const Url *urls, size_t count) {
        Peer *peer = peers_find(peers, id);

        assert(count <= PEERS_MOVED_MAX);
        if (!peer)
                return;
        memcpy(peer->moved, urls, count * sizeof(*urls));
        peer->moved_count = count;
}

void peers_keep_only(Peers *peers, const uint64_t *ids, size_t count) {
        list_foreach(&peers->peers, node) {
                Peer *peer = container_of(node, Peer, link);
                bool keep = false;

                for (size_t i = 0; i < count; i++)
                        keep = keep || ids[i] == peer->id;
                if (!keep)
                        peer_remove(peer);
        }
        /* who is no member any more is not listened to either */
        list_foreach(&peers->incoming, node) {
                Incoming *incoming = container_of(node, Incoming, link);

                if (!peers_find(peers, incoming->from))
                        stream_close(incoming->stream);
        }
}

static void peer_tell_unreachable(Peer *peer) {
        Usec now = uv_now(peer->peers->loop) * USEC_PER_MSEC;

        if (peer->told_unreachable && now - peer->told_unreachable < UNREACHABLE_EVERY)
                return;
        peer->told_unreachable = now;
        peer->counts.failures++;
        replica_report_unreachable(peer->peers->replica, peer->id);
}

/* In front of any other frame from the moment on that it is known here: whoever gets this member's vote knows it, too. */
static void link_tell_time(Link *link) {
        _cleanup_buffer_ Buffer frame = BUFFER_INIT;
        WallUsec time;

        if (link->wants_time && replica_tell_time(link->peer->peers->replica, &time) && frame_encode_time(time, &frame) >= 0 &&
            frame_write(link->stream, link->seal, buffer_slice(&frame)) >= 0)
                link->wants_time = false;
}

void peers_send(Peers *peers, uint64_t to, bool bulk, Slice frame) {
        Peer *peer = peers_find(peers, to);
        Link *link = peer ? &peer->links[bulk] : NULL;

        if (!peer)
                return;
        peer->counts.sent_bytes += frame.length;
        if (!link->stream || stream_queued(link->stream) > PEERS_QUEUE_MAX) {
                peer_tell_unreachable(peer);
                return;
        }
        if (!link->corked) {
                stream_cork(link->stream);
                link->corked = true;
        }
        link_tell_time(link);
        if (frame_write(link->stream, link->seal, frame) < 0)
                peer_tell_unreachable(peer);
}

void peers_flush(Peers *peers) {
        list_foreach(&peers->peers, node) {
                Peer *peer = container_of(node, Peer, link);

                for (size_t i = 0; i < ARRAY_SIZE(peer->links); i++) {
                        Link *link = &peer->links[i];

                        if (link->corked && link->stream)
                                stream_uncork(link->stream);
                        link->corked = false;
                }
        }
}

PeerCounts peers_counts(const Peers *peers, uint64_t id) {
        const Peer *peer = peers_find(peers, id);

        return peer ? peer->counts : (PeerCounts){0};
}

bool peers_connected(const Peers *peers, uint64_t id) {
        const Peer *peer = peers_find(peers, id);

        return peer && peer->links[0].stream;
}

/* ---- incoming ---- */

static void on_incoming_closed(Stream *stream) {
        Incoming *incoming = stream->owner;
        Peers *peers = incoming->peers;

        list_unlink(&incoming->link);
        frame_reader_deinit(&incoming->reader);
        (void)peer_seal_free(incoming->seal);
        http_upgraded_free(stream);
        free(incoming);
        peers->incoming_count--;
        peers_settle(peers);
}

static void on_incoming_end(Stream *stream) {
        stream_close(stream);
}

static void on_incoming_failed(Stream *stream, int r) {
        (void)r;
        stream_close(stream);
}

/* A member that dials again has given up its earlier connection, even if that is not known here yet. */
static void incoming_replace_others(Incoming *newest) {
        list_foreach(&newest->peers->incoming, node) {
                Incoming *incoming = container_of(node, Incoming, link);

                if (incoming != newest && incoming->from == newest->from && incoming->bulk == newest->bulk)
                        stream_close(incoming->stream);
        }
}

/* Only now: a stranger who claims to be a member must not cut that one off. */
static void incoming_note_proof(Incoming *incoming) {
        Peer *peer = peers_find(incoming->peers, incoming->from);

        incoming->proven = true;
        incoming_replace_others(incoming);
        if (peer)
                peer->told_strangers = false;
}

static int incoming_frame(Incoming *incoming, RaftPayload *frame) {
        Replica *replica = incoming->peers->replica;
        Peer *peer = peers_find(incoming->peers, incoming->from);
        int r;

        if (!incoming->proven)
                incoming_note_proof(incoming);
        if (peer)
                peer->counts.received_bytes += frame->length;
        if (frame->length == strlen(FRAME_ECHO) && memcmp(frame->data, FRAME_ECHO, frame->length) == 0)
                return stream_queued(incoming->stream) > 0 ? -EPROTO : stream_write(incoming->stream, FRAME_ECHO, frame->length);
        replica_note_time(replica, clock_monotonic());
        r = replica_receive(replica, incoming->from, frame);
        if (r < 0 && r != -EPERM)
                log_warning("member %" PRIx64 " sent an invalid message: closing the connection", incoming->from);
        return r;
}

static void incoming_log_stranger(const Incoming *incoming) {
        Peer *peer = peers_find(incoming->peers, incoming->from);

        if (!peer || peer->told_strangers)
                return;
        peer->told_strangers = true;
        log_warning("somebody claims to be member %" PRIx64 " and does not have this cluster's key: the connection is closed. Is --cluster-key-file the same "
                    "on all members?",
                    incoming->from);
}

static void on_incoming_input(Stream *stream, const char *bytes, size_t length) {
        Incoming *incoming = stream->owner;
        Slice rest = {bytes, length};
        RaftPayload *frame;
        int r;

        while (!stream_is_closing(stream) && (r = frame_reader_next(&incoming->reader, &rest, &frame)) != 0) {
                if (r > 0) {
                        r = incoming_frame(incoming, frame);
                        raft_payload_unref(frame);
                } else if (r == -EACCES) {
                        incoming_log_stranger(incoming);
                }
                if (r < 0)
                        stream_close(stream);
        }
}

static const StreamEvents incoming_events = {
        .input = on_incoming_input,
        .input_end = on_incoming_end,
        .failed = on_incoming_failed,
        .closed = on_incoming_closed,
};

static bool header_u64(const HttpRequest *request, const char *name, uint64_t *ret) {
        Slice value = http_request_header(request, name);
        char text[32], *end;

        if (!value.data || value.length == 0 || value.length >= sizeof(text))
                return false;
        memcpy(text, value.data, value.length);
        text[value.length] = '\0';
        *ret = strtoull(text, &end, 16);
        return *end == '\0';
}

static Incoming *incoming_free(Incoming *incoming) {
        if (incoming)
                (void)peer_seal_free(incoming->seal);
        free(incoming);
        return NULL;
}

/* NULL without memory. */
static Incoming *incoming_new(Peers *peers, PeerConnection *connection) {
        Incoming *incoming = calloc(1, sizeof(*incoming));

        if (!incoming)
                return NULL;
        *incoming = (Incoming){.peers = peers, .from = connection->from, .bulk = connection->bulk};
        if (peers->key.length == 0)
                return incoming;
        random_secret(connection->listener_nonce, PEER_NONCE_SIZE);
        incoming->seal = incoming->reader.seal = peer_seal_new(peers->key, connection);
        return incoming->seal ? incoming : incoming_free(incoming);
}

static void peers_accept(Peers *peers, HttpRequest *request, PeerConnection *connection, uint64_t founding) {
        _cleanup_buffer_ Buffer early = BUFFER_INIT, headers = BUFFER_INIT;
        Incoming *incoming = incoming_new(peers, connection);

        (void)buffer_append_string(&headers, "Connection: Upgrade\r\nUpgrade: faering-peer\r\nX-Faering-Frames: 2\r\nX-Faering-Echo: 1\r\n");
        if (peers->key.length > 0)
                put_nonce(&headers, connection->listener_nonce);
        if (!incoming || !buffer_string(&headers) || http_request_upgrade(request, 101, buffer_string(&headers), &incoming->stream, &early) < 0) {
                (void)incoming_free(incoming);
                http_respond_text(request, 503, "out of memory\n");
                return;
        }
        incoming->founding = founding;
        list_append(&peers->incoming, &incoming->link);
        peers->incoming_count++;
        stream_set_events(incoming->stream, &incoming_events, incoming);
        if (!incoming->seal)
                incoming_note_proof(incoming);
        if (buffer_length(&early) > 0)
                on_incoming_input(incoming->stream, buffer_data(&early), buffer_length(&early));
        if (stream_start_reading(incoming->stream) < 0)
                stream_close(incoming->stream);
}

static bool founding_differs(const Peers *peers, uint64_t founding) {
        return founding != 0 && peers->founding != 0 && founding != peers->founding;
}

void peers_set_founding(Peers *peers, uint64_t founding) {
        if (founding == peers->founding)
                return;
        peers->founding = founding;
        list_foreach(&peers->incoming, node) {
                Incoming *incoming = container_of(node, Incoming, link);

                if (founding_differs(peers, incoming->founding))
                        stream_close(incoming->stream);
        }
}

/* Whoever founded anew was a majority: a single one that lost its data cannot be taken for the cluster. */
bool peers_are_founded_anew(const Peers *peers) {
        const RaftIds *voters = &replica_configuration(peers->replica)->voters;
        size_t others = 0;

        for (size_t i = 0; i < voters->length; i++) {
                const Peer *peer = peers_find(peers, voters->items[i]);

                others += peer && peer->other_founding;
        }
        return others > voters->length / 2;
}

/* Connections that have proven nothing give way, the oldest first: strangers must not keep members out. */
static bool make_room(Peers *peers) {
        if (peers->incoming_count < INCOMING_MAX)
                return true;
        list_foreach(&peers->incoming, node) {
                Incoming *incoming = container_of(node, Incoming, link);

                if (!incoming->proven && !stream_is_closing(incoming->stream)) {
                        stream_close(incoming->stream);
                        return true;
                }
        }
        return false;
}

/* Somebody who says to be `from` is of another founding. It is asked itself, unless it knows ours already: see on_dial_done(). */
static void check_founding(Peers *peers, uint64_t from) {
        Peer *peer = peers_find(peers, from);

        for (size_t i = 0; i < ARRAY_SIZE(peer->links); i++)
                if (peer->links[i].founding != peers->founding)
                        link_lost(&peer->links[i]);
}

static void peer_tell_level(Peer *peer, uint64_t level) {
        if (!peer->told_level)
                log_warning("member %" PRIx64 " knows commands of level %" PRIu64 " only, and the cluster uses level %u: it cannot take part until it runs a later version",
                            peer->id, level, members_level(replica_tree(peer->peers->replica)));
        peer->told_level = true;
}

void peers_handle(Peers *peers, HttpRequest *request) {
        PeerConnection connection = {0};
        uint64_t format, bulk, founding = 0, level = 1; /* of version 8773d4b, which does not say them */

        (void)header_u64(request, "x-faering-founding", &founding);
        (void)header_u64(request, "x-faering-level", &level);
        if (!http_request_wants_upgrade(request) || !header_u64(request, "x-faering-cluster", &connection.cluster) ||
            !header_u64(request, "x-faering-from", &connection.from) || !header_u64(request, "x-faering-to", &connection.to) ||
            !header_u64(request, "x-faering-format", &format) || !header_u64(request, "x-faering-bulk", &bulk))
                http_respond_text(request, 400, "this address is for the other members of the cluster\n");
        else if (connection.cluster != replica_cluster(peers->replica))
                http_respond_text(request, 412, "this member belongs to another cluster: see --initial-cluster-token\n");
        else if (connection.to != replica_id(peers->replica))
                http_respond_text(request, 412, "this request is for another member: two members were given this address\n");
        else if (format != 1)
                http_respond_text(request, 412, "this version speaks format 1 of the peer protocol only\n");
        else if (replica_is_removed(peers->replica, connection.from))
                http_respond_text(request, PEERS_STATUS_REMOVED, "this member was removed from the cluster\n");
        else if (!peers_find(peers, connection.from))
                http_respond_text(request, 403, "not a member of this cluster\n");
        else if (peers->key.length > 0 && !read_nonce(http_request_header(request, "x-faering-nonce"), connection.dialler_nonce))
                http_respond_text(request, PEERS_STATUS_NO_KEY, "the members of this cluster share a key (--cluster-key-file), and this request is not signed with it\n");
        else if (level < members_level(replica_tree(peers->replica))) {
                peer_tell_level(peers_find(peers, connection.from), level);
                http_respond_text(request, 412, "the cluster uses commands that this version does not know: start a later one\n");
        } else if (founding_differs(peers, founding)) {
                check_founding(peers, connection.from);
                http_respond_text(request, PEERS_STATUS_OTHER_FOUNDING, "this member belongs to a cluster that was created separately with the same settings\n");
        } else if (peers->closing || !make_room(peers))
                http_respond_text(request, 503, "try later\n");
        else {
                connection.bulk = bulk != 0;
                peers_accept(peers, request, &connection, founding);
        }
}

/* ---- life ---- */

Peers *peers_new(uv_loop_t *loop, Replica *replica, TlsContext *tls, Slice key) {
        Peers *peers = calloc(1, sizeof(*peers));

        if (!peers)
                return NULL;
        *peers = (Peers){.loop = loop, .replica = replica, .key = key};
        list_init(&peers->peers);
        list_init(&peers->gone);
        list_init(&peers->incoming);
        peers->client = http_client_new(loop, &(HttpClientConfig){.tls = tls});
        if (!peers->client) {
                free(peers);
                return NULL;
        }
        return peers;
}

void peers_close(Peers *peers, void (*closed)(void *userdata), void *userdata) {
        peers->closing = true;
        peers->closed = closed;
        peers->closed_data = userdata;
        peers_keep_only(peers, NULL, 0);
        http_client_close(peers->client);
        peers_settle(peers);
}
