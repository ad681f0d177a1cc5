#pragma once
/*
 * One store, for callers that wait for each answer: command lines and worker threads. A link is a StoreClient with a loop of
 * its own. It also knows the store's routes beside the keys, so that no caller builds a URL.
 *
 * Functions with `error` return -EREMOTEIO, with the store's own words, when the store refuses. Other negative results mean
 * that nobody answered.
 */
#include <jansson.h>

#include "net/http-client.h"
#include "store/client/wait.h"

typedef struct StoreLink {
        /* May be set before it is opened: the store's certificate must be for it. NULL: for the URL's host. */
        const char *server_name;
        uv_loop_t loop;
        StoreClient *client; /* NULL: not open */
} StoreLink;

/* The link must not be moved until it is closed. `tls` is borrowed, and may be NULL unless the URL is https. Sends nothing. */
int store_link_open(StoreLink *link, const char *url, TlsContext *tls, Error *error);
/* The same with several addresses of one store. Requests go to the first that answers. */
int store_link_open_urls(StoreLink *link, const Url *urls, size_t count, TlsContext *tls, Error *error);
void store_link_close(StoreLink *link);
#define _cleanup_store_link_ _cleanup_(store_link_close)

/* ---- keys ---- */

/* *ret may be NULL. Otherwise it is written in every case, so that the caller can tell refusals apart. */
int store_link_ask(StoreLink *link, const StoreRequest *request, StoreReply *ret, Error *error);

/* Deletes a key with all below it. A key that is not there is no error. */
int store_link_clear(StoreLink *link, const char *key, Error *error);

/* Whether the store answers a quorum read, which takes a majority of the voters. */
bool store_link_has_majority(StoreLink *link);

/* ---- members ---- */

/* *ret: an array of objects with "id", "name", "peerURLs" and "clientURLs", to be released. */
int store_link_list_members(StoreLink *link, json_t **ret, Error *error);

/* The ID of one of these objects; 0: it has none. */
uint64_t store_member_id(const json_t *member);

int store_link_add_member(StoreLink *link, const char *peer_url, uint64_t *ret_id, Error *error);
int store_link_update_member(StoreLink *link, uint64_t id, const StringList *peer_urls, Error *error);
int store_link_remove_member(StoreLink *link, uint64_t id, Error *error);

/* The ID of the leader; 0: there is none, or the store does not say. */
uint64_t store_link_find_leader(StoreLink *link);

/* ---- the server that answers ---- */

/* Its ID as a member. A proxy passes the question on to some member. */
int store_link_identify(StoreLink *link, uint64_t *ret_id, Error *error);

/* 1: it is a proxy; 0: it is not. */
int store_link_is_proxy(StoreLink *link, Error *error);

int store_link_check_health(StoreLink *link, Error *error);

/* *ret: text in the format of Prometheus, to be freed. A server that has none gives some other text. */
int store_link_get_metrics(StoreLink *link, char **ret, Error *error);

/* ---- Faering's own routes ---- */

/* `mode`: a word of docs/formats/store-guard.md. */
int store_link_set_guard(StoreLink *link, const char *mode, Error *error);

/* Starts the download of a backup, which comes through `ops` while the caller runs link->loop. `quorum`: it must hold every
 * acknowledged write. Errors as of http_client_call(). */
int store_link_begin_backup(StoreLink *link, bool quorum, const HttpCallOps *ops, void *userdata, HttpCall **ret_call);
