/* Client certificates and their records in the store. */
#include "cluster/clients.h"

#include <errno.h>

#include "base/json.h"
#include "cluster/pem.h"
#include "cluster/rules/keys.h"
#include "net/client.h"
#include "os/file.h"

#define CLIENTS_KEY "/_faering/clients"
#define REVOKED_FILE MACHINE_AUTHORITY CLIENTS_REVOKED_SUFFIX

enum { RECORD_VERSION = 1 };

const char *client_state_name(ClientState state) {
        static const char *const names[] = {[CLIENT_STATE_VALID] = "valid",
                                            [CLIENT_STATE_EXPIRED] = "expired",
                                            [CLIENT_STATE_REPLACED] = "replaced",
                                            [CLIENT_STATE_REVOKED] = "revoked"};

        return names[state];
}

TimeText client_format_expiry(const Client *client) {
        return time_text_utc(client->expires, "%FT%TZ");
}

int client_check_lifetime(Usec lifetime, Error *error) {
        if (lifetime < CLIENT_LIFETIME_MIN || lifetime > CLIENT_LIFETIME_MAX)
                return error_set(error, -EINVAL, "--ttl must be from 1min to 3650d");
        return 0;
}

int client_read(Slice certificate, Client *ret, Error *error) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, error);
        Client client = {0};
        Identity identity;
        struct tm end;
        int r = read ? identity_read(certificate, &identity, error) : -EINVAL;

        if (r < 0)
                return r;
        if (identity.role != MACHINE_CLIENT)
                return error_set(error, -EINVAL,
                                 "that is the certificate of the machine %s: \"faering machine remove\" locks a "
                                 "machine out",
                                 identity.name);
        if (ASN1_TIME_to_tm(X509_get0_notAfter(read), &end) != 1)
                return pem_fail(error, -EINVAL, "the certificate's date cannot be read");
        r = authority_key_digest(certificate, client.key, error);
        if (r < 0)
                return r;
        TEXT_COPY(client.name, identity.name);
        client.read_only = identity.read_only;
        client.expires = timegm(&end);
        *ret = client;
        return 0;
}

/* ---- records ---- */

int client_parse_record(Slice text, Slice trusted, WallUsec now, Client *ret, Error *error) {
        json_auto_t *json = json_loadb(text.data ?: "", text.length, 0, NULL);
        const Slice certificate = slice_from(json_text(json, "certificate"));
        Client client;

        if (json_count(json, "version") > RECORD_VERSION)
                return error_set(error, -ENOTSUP,
                                 "the record of a client has version %u, which needs a later version of Faering",
                                 json_count(json, "version"));
        if (json_count(json, "version") == 0 || client_read(certificate, &client, NULL) < 0)
                return error_set(error, -EBADMSG, "the record of a client is malformed");
        client.lifetime = min_of(json_count(json, "seconds") * USEC_PER_SEC, CLIENT_LIFETIME_MAX);
        if (!authority_trusts(trusted, certificate))
                client.state = CLIENT_STATE_REPLACED;
        else if (client.expires < now / (WallUsec)USEC_PER_SEC)
                client.state = CLIENT_STATE_EXPIRED;
        *ret = client;
        return 0;
}

static int record(System *system, Slice certificate, Usec lifetime, Error *error) {
        json_auto_t *json = json_pack("{si,ss%,sI}", "version", RECORD_VERSION, "certificate", certificate.data,
                                      certificate.length, "seconds", (json_int_t)(lifetime / USEC_PER_SEC));
        _cleanup_free_ char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
        char key[KEY_DIGEST_MAX];
        int r = text ? authority_key_digest(certificate, key, error) : -ENOMEM;

        return r < 0 ? r : system_set(system, STORE_HERE, key_in(CLIENTS_KEY, key).text, text, 0, error);
}

void clients_deinit(Clients *clients) {
        free(clients->items);
        *clients = (Clients){0};
}

static int compare_clients(const void *a, const void *b) {
        const Client *first = a, *second = b;

        return strcmp(first->name, second->name) ?: strcmp(first->key, second->key);
}

int clients_list(System *system, const Self *self, Freshness freshness, Clients *ret, Error *error) {
        _cleanup_keys_ Keys records = {0}, revoked = {0};
        _cleanup_clients_ Clients clients = {0};
        int r = system_get(system, STORE_HERE, CLIENTS_KEY, freshness, &records, error);

        if (r < 0)
                return r;
        r = system_get(system, STORE_HERE, CLIENTS_REVOKED_KEY, freshness, &revoked, error);
        if (r < 0)
                return r;
        clients.items = calloc(records.values.length + 1, sizeof(*clients.items));
        if (!clients.items)
                return -ENOMEM;
        for (; clients.count < records.values.length; clients.count++) {
                Client *client = &clients.items[clients.count];

                r = client_parse_record(slice_from(records.values.items[clients.count]), slice_from(self->trusted),
                                        clock_wall(), client, error);
                if (r < 0)
                        return error_prefix(error, r, "%s", records.paths.items[clients.count]);
                if (string_list_contains(&revoked.paths, key_in(CLIENTS_REVOKED_KEY, client->key).text))
                        client->state = CLIENT_STATE_REVOKED;
        }
        qsort(clients.items, clients.count, sizeof(*clients.items), compare_clients);
        *ret = clients;
        clients = (Clients){0};
        return 0;
}

static const Client *find_id(const Clients *clients, const char *id) {
        for (size_t i = 0; i < clients->count && strlen(id) >= CLIENT_ID_LENGTH; i++)
                if (str_starts_with(clients->items[i].key, id))
                        return &clients->items[i];
        return NULL;
}

const Client *clients_find(const Clients *clients, const char *word, Error *error) {
        _cleanup_buffer_ Buffer ids = BUFFER_INIT;
        const Client *found = find_id(clients, word);
        size_t count = 0;

        if (found)
                return found;
        for (const Client *client = clients->items; client && client < clients->items + clients->count; client++) {
                if (!str_equals(client->name, word))
                        continue;
                if (client->state != CLIENT_STATE_REVOKED)
                        (void)buffer_printf(&ids, "%s%.*s", count++ ? ", " : "", CLIENT_ID_LENGTH, client->key);
                if (!found || client->state != CLIENT_STATE_REVOKED)
                        found = client;
        }
        if (count > 1)
                (void)error_set(error, -ENOTUNIQ, "%zu certificates are called %s: name one by its ID (%s)", count,
                                word, text_of(&ids));
        else if (!found)
                (void)error_set(error, -ENOENT,
                                "no certificate has the name or ID \"%s\". \"faering cert list\" shows the recorded "
                                "ones; --file revokes one that an earlier version has made",
                                word);
        return count > 1 ? NULL : found;
}

/* ---- signing ---- */

static int check_signer(const Self *self, Error *error) {
        int r = self_check_single_authority(self, error);

        if (r < 0 || *self->authority_key)
                return r;
        return error_set(error, -EACCES, "only root can read the key of the cluster's CA");
}

static Identity identity_of(const Client *client) {
        Identity identity = {.role = MACHINE_CLIENT, .read_only = client->read_only};

        TEXT_COPY(identity.name, client->name);
        return identity;
}

int client_create(System *system, const Self *self, const Client *wish, Slice request, Buffer *ret_certificate,
                  Error *ret_warning, Error *error) {
        const Authority by = {slice_from(self->trusted), slice_from(self->authority_key)};
        const Identity identity = identity_of(wish);
        int r = check_signer(self, error);

        if (r < 0)
                return r;
        r = authority_sign(&by, request, &identity, wish->lifetime, ret_certificate, error);
        if (r < 0)
                return r;
        r = record(system, buffer_slice(ret_certificate), wish->lifetime, ret_warning);
        if (r < 0)
                (void)error_prefix(ret_warning, r,
                                   "the certificate works, but may be missing from \"faering cert list\" and then "
                                   "cannot be renewed, because the store did not record it");
        return 0;
}

int client_renew(System *system, const Self *self, Slice earlier, Buffer *ret_certificate, Error *error) {
        const Authority by = {slice_from(self->trusted), slice_from(self->authority_key)};
        _cleanup_clients_ Clients clients = {0};
        char key[KEY_DIGEST_MAX];
        const Client *client;
        Identity identity;
        Usec lifetime;
        int r = authority_key_digest(earlier, key, error);

        if (r < 0)
                return r;
        r = clients_list(system, self, READ_QUORUM, &clients, error);
        if (r < 0)
                return error_prefix(error, r, "cannot find out whether the certificate was revoked");
        client = find_id(&clients, key);
        if (!client)
                return error_set(error, -ENOKEY, "cluster \"%s\" has no record of this certificate", self->cluster);
        if (client->state == CLIENT_STATE_REVOKED)
                return error_set(error, -EKEYREVOKED, CLIENT_REVOKED_TEXT);
        r = check_signer(self, error);
        if (r < 0)
                return r;
        identity = identity_of(client);
        lifetime = client->lifetime ?: CLIENT_LIFETIME;
        r = authority_sign_client_again(&by, earlier, &identity, lifetime, ret_certificate, error);
        return r < 0 ? r : record(system, buffer_slice(ret_certificate), lifetime, error);
}

/* ---- revoking ---- */

int client_revoke(System *system, const Client *client, Error *error) {
        return system_set(system, STORE_HERE, key_in(CLIENTS_REVOKED_KEY, client->key).text, client->name, 0, error);
}

int client_revoke_certificate(System *system, const Self *self, Slice certificate, Client *ret, Error *error) {
        _cleanup_(X509_freep) X509 *read = pem_read_certificate(certificate, error);
        _cleanup_buffer_ Buffer alone = BUFFER_INIT; /* the file may also hold the private key */
        _cleanup_keys_ Keys recorded = {0};
        Client client;
        int r = read ? pem_write_certificate(read, &alone) : -EINVAL;

        if (r < 0)
                return r;
        r = client_read(buffer_slice(&alone), &client, error);
        if (r < 0)
                return r;
        r = system_get(system, STORE_HERE, key_in(CLIENTS_KEY, client.key).text, READ_QUORUM, &recorded, error);
        if (r < 0)
                return r;
        if (recorded.values.length == 0 && !authority_trusts(slice_from(self->trusted), buffer_slice(&alone)))
                return error_set(error, -EINVAL,
                                 "the current CA of cluster \"%s\" has not signed it, so it is refused already",
                                 self->cluster);
        r = recorded.values.length == 0 ? record(system, buffer_slice(&alone), 0, error) : 0;
        if (r < 0)
                return r;
        *ret = client;
        return client_revoke(system, &client, error);
}

int clients_save_revoked(const Keys *revoked, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = file_read(REVOKED_FILE, CLIENTS_REVOKED_BYTES_MAX, &text, error);
        const size_t before = buffer_length(&text);

        if (r < 0 && r != -ENOENT)
                return r;
        for (size_t i = 0; i < revoked->paths.length; i++) {
                const char *key = keys_name(revoked, i);

                if (strlen(key) == KEY_DIGEST_MAX - 1 && !strstr(text_of(&text), key))
                        (void)buffer_printf(&text, "%s\n", key);
        }
        if (buffer_failed(&text) < 0)
                return error_set_errno(error, -ENOMEM, "cannot write " REVOKED_FILE);
        /* This makes no folder, so nothing is left behind on a machine that leaves its cluster. */
        return buffer_length(&text) == before ? 0 : file_replace(REVOKED_FILE, 0644, buffer_slice(&text), true, error);
}
