#pragma once
/* What the files of the server share: server.c has its life and its loop, server-backend.c what the API asks for,
 * server-members.c what it knows of the members and tells them. */
#include <uv.h>

#include "daemon/service-manager.h"
#include "net/http-server.h"
#include "store/api/api.h"
#include "store/cluster/beginning.h"
#include "store/cluster/members.h"
#include "store/cluster/peers.h"
#include "store/loop-latency.h"
#include "store/replica/replica.h"
#include "store/server.h"

struct Server {
        uv_loop_t *loop;
        const Settings *settings;
        Disk *disk;
        Beginning beginning;
        Replica *replica; /* of the beginning */
        TlsContext *client_tls, *peer_tls; /* NULL: nothing there is of TLS */
        Buffer cluster_key; /* empty: none */
        Peers *peers;
        HttpServer *clients;      /* serves clients */
        HttpServer *members_http; /* serves other members */
        HttpServer *metrics_http; /* serves those who watch over it; NULL: only `clients` do */
        Api api;
        Members members;
        bool members_stale;
        size_t voters, standbys; /* as logged last */
        Watcher *members_watch;
        Usec moved_read;       /* when --moved-file was read last */
        uint32_t moved_logged; /* checksum of its troubles as logged last */
        StringList advertised;
        bool advertises_tls; /* since the cluster takes nothing else from other machines */
        ServiceManager manager;
        LoopLatency loop_latency;
        uv_check_t check;
        uv_idle_t idle;
        uv_timer_t tick;
        uv_timer_t stop;
        unsigned open_handles;
        unsigned works;           /* on worker threads */
        bool stopping, closing;
        bool handing_over;
        bool last_turn;
        bool removal_logged, urls_checked;
        Usec leader_changed;
        bool in_run;
        bool published, publishing;
        bool at_wildcard, correcting; /* its peer URLs in the tree */
        Usec correct_retry;
        bool warned;
        bool guarding; /* the cluster was told how strict it is, or was founded earlier */
        uint64_t founding; /* 0: not known yet */
        bool guard_proposed, founding_proposed, level_proposed;
        Usec publish_retry;
        Usec slow_told; /* when the log heard last of work that took long */
        uint64_t leader;
        WallUsec started, leader_since;
        uint64_t leader_changes;
        uint64_t clock_starts; /* as logged last */
        uint64_t outruns; /* that the log has told of */
        Error failure;
        int failed;
};

/* server-backend.c */
extern const StoreBackend server_backend;

/* server-moved.c */
void server_follow_moved(Server *server); /* takes up --moved-file while a member is not connected */

/* server-peer-urls.c */
bool server_is_listed_at_wildcard(const StoreMember *self);
void server_correct_peer_urls(Server *server); /* replaces them by the advertised ones */

/* server-members.c */
int server_parse_urls(const StringList *texts, Url **ret_urls); /* how many; the caller frees */
void server_refresh_members(Server *server);                    /* takes up what is new in the tree */
void server_set_guard_fallback(Server *server); /* a new cluster is guarded before its tree says so */
void server_begin_guarded(Server *server);                      /* of a new cluster: says how strictly it guards its keys */
void server_warn_of_strangers(Server *server);                  /* where anybody can write */
void server_note_founding(Server *server);                      /* the leader gives a new cluster its number */
void server_raise_level(Server *server);                        /* the leader raises the level of commands when all know it */
const Url *server_find_open_address(const UrlList *urls);       /* of plain HTTP, for other machines; NULL: none */
bool server_is_tls_only(Server *server);                        /* the cluster is: GUARD_TLS */
int server_advertise(Server *server, bool tls);                 /* where clients find this member */
void server_follow_guard(Server *server);                       /* that becomes https:// with GUARD_TLS */
bool server_waits_to_publish(const Server *server);             /* it is known by name, but there is no leader to tell its URLs */
void server_publish(Server *server);                            /* tells the cluster this member's name and client URLs */
