#pragma once
/*
 * The client certificates of a cluster (docs/formats/cluster-clients.md): making, listing and revoking them. A client is
 * known by its key, which stays the same when its certificate is renewed. So a revocation also holds for later
 * certificates of that key.
 */
#include "base/time-text.h"
#include "cluster/rules/self.h"

#define CLIENT_DAY ((Usec)24 * 3600 * USEC_PER_SEC)
#define CLIENT_LIFETIME (365 * CLIENT_DAY)
#define CLIENT_LIFETIME_MIN (60 * USEC_PER_SEC)
#define CLIENT_LIFETIME_MAX (3650 * CLIENT_DAY)

enum { CLIENT_ID_LENGTH = 12 }; /* people see this much of a key's digest */

typedef enum ClientState {
        CLIENT_STATE_VALID,
        CLIENT_STATE_EXPIRED,
        CLIENT_STATE_REPLACED, /* the cluster no longer trusts the CA that has signed it */
        CLIENT_STATE_REVOKED,
} ClientState;

const char *client_state_name(ClientState state);

typedef struct Client {
        char key[KEY_DIGEST_MAX];
        char name[MACHINE_NAME_MAX + 1];
        bool read_only;
        int64_t expires; /* seconds since 1970 */
        Usec lifetime;   /* of each of its certificates; 0: not recorded */
        ClientState state;
} Client;

/* Its end as in RFC 3339, for use within one expression. */
TimeText client_format_expiry(const Client *client);

/* The options of the commands that ask for a certificate, for a table of base/options.h. */
#define CLIENT_OPTIONS(read_only, lifetime)                                                                            \
        {"read-only",  0,   OPTION_SWITCH, NULL, NULL, "allow status, listings, logs and metrics, but no change",      \
         &(read_only), NULL},                                                                                          \
        {                                                                                                              \
                "ttl", 0, OPTION_DURATION, "TIME", NULL,                                                               \
                        "how long the certificate is valid, up to 3650d (default: 365d)", &(lifetime), NULL            \
        }

/* -EINVAL with `error`, which names --ttl. */
int client_check_lifetime(Usec lifetime, Error *error);

/* What a certificate says, without its state. -EINVAL with `error`: it is not a client's. */
int client_read(Slice certificate, Client *ret, Error *error);

/* Reads the value of a client's record, and judges it by the CAs in `trusted` at the time `now`. -EBADMSG, or -ENOTSUP
 * for a later version, with `error`. */
int client_parse_record(Slice text, Slice trusted, WallUsec now, Client *ret, Error *error);

/* ---- on a voter, as root ---- */

/* Signs the key of `request` with the name, access and lifetime of `wish`, and records the client. If the store cannot
 * record it, the certificate is made all the same, and `ret_warning` says so. */
int client_create(System *system, const Self *self, const Client *wish, Slice request, Buffer *ret_certificate,
                  Error *ret_warning, Error *error);

/* Makes the next certificate for a recorded client, with the same access. It needs a majority. -EKEYREVOKED; -ENOKEY:
 * this cluster has no record of that key. */
int client_renew(System *system, const Self *self, Slice earlier, Buffer *ret_certificate, Error *error);

/* ---- wherever the store can be asked ---- */

typedef struct Clients {
        Client *items; /* sorted by name */
        size_t count;
} Clients;

void clients_deinit(Clients *clients);
#define _cleanup_clients_ _cleanup_(clients_deinit)

int clients_list(System *system, const Self *self, Freshness freshness, Clients *ret, Error *error);

/* `word`: an ID, or the name of one client that is not revoked. NULL with `error`: there is none, or there are several. */
const Client *clients_find(const Clients *clients, const char *word, Error *error);

int client_revoke(System *system, const Client *client, Error *error);

/* The same for a certificate that may have no record. -EINVAL with `error`: the cluster does not accept it anyway. */
int client_revoke_certificate(System *system, const Self *self, Slice certificate, Client *ret, Error *error);

/* ---- on every machine ---- */

/* Adds the keys below CLIENTS_REVOKED_KEY to the file that this machine's daemons read (net/client.h), by which they
 * refuse a client also while the store does not work. The file only grows, so a store that lags behind undoes nothing. */
int clients_save_revoked(const Keys *revoked, Error *error);
