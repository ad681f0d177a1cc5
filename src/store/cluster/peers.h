#pragma once
/*
 * The links to the other members. Each member dials every other one twice, by an HTTP upgrade at its peer URLs: one
 * connection for messages, one for pieces of snapshots, which must not hold the messages up. What cannot be sent now is
 * dropped: the consensus core sends again.
 */
#include <uv.h>

#include "base/histogram.h"
#include "net/http-client.h"
#include "net/http-server.h"
#include "store/replica/replica.h"

/* Where the upgrade is asked for. */
#define PEERS_PATH "/faering/v1/peer"

/* Output that may wait on one connection; beyond it frames are dropped. */
#define PEERS_QUEUE_MAX ((size_t)64 << 20)

typedef struct Peers Peers;

/* What comes goes to `replica`. `tls` is for URLs of https, and may be NULL; `key`, if it has any bytes, must be the others', too
 * (peer-seal.h). All are borrowed. NULL without memory. */
Peers *peers_new(uv_loop_t *loop, Replica *replica, TlsContext *tls, Slice key);

/* Closes all; memory goes, and `closed` is called, when the loop has run. */
void peers_close(Peers *peers, void (*closed)(void *userdata), void *userdata);

/* Adds a member, or gives it new URLs, tried in turn. The list is copied. -ENOMEM. */
int peers_set(Peers *peers, uint64_t id, const Url *urls, size_t count);

enum { PEERS_MOVED_MAX = 4 };

/* Further URLs at which a member is dialled, in place of the earlier such ones. Connections that stand are kept. The list is copied. */
void peers_set_moved(Peers *peers, uint64_t id, const Url *urls, size_t count);

/* Forgets all members for which `keep` is false. */
void peers_keep_only(Peers *peers, const uint64_t *ids, size_t count);

/* Which founding this member is of (members_founding()), once that is known. Members of others are not spoken to. */
void peers_set_founding(Peers *peers, uint64_t founding);

/* So many members are of another founding that they are a cluster without this one. */
bool peers_are_founded_anew(const Peers *peers);

/* Frames gather until peers_flush(), to leave as one write for each member. */
void peers_send(Peers *peers, uint64_t to, bool bulk, Slice frame);
void peers_flush(Peers *peers);

/* Answers a request at PEERS_PATH, and takes the connection over if it comes from a member. */
void peers_handle(Peers *peers, HttpRequest *request);

/* Whether the connection for messages to `id` stands. */
bool peers_connected(const Peers *peers, uint64_t id);

typedef struct PeerCounts {
        uint64_t sent_bytes, received_bytes;
        uint64_t failures; /* spells of frames that could not be sent */
        Histogram round_trips; /* without buckets until the member has answered an echo, as 0.4.0 never does */
} PeerCounts;

/* Zeroed for who is no member. */
PeerCounts peers_counts(const Peers *peers, uint64_t id);
