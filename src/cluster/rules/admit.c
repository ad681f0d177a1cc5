#include "cluster/rules/admit.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/fleet-keys.h"
#include "base/random.h"
#include "net/worker.h"

#define TOKENS "/_faering/tokens"
#define TOKEN_KEY_MAX (sizeof(TOKENS "/") + TOKEN_HASH_MAX)

/* ---- tokens ---- */

static void token_key(const uint8_t secret[static TOKEN_PART], char ret[static TOKEN_KEY_MAX]) {
        char hash[TOKEN_HASH_MAX];

        token_hash(secret, hash);
        (void)snprintf(ret, TOKEN_KEY_MAX, TOKENS "/%s", hash);
}

int tokens_end(StoreLink *store, Error *error) {
        int r = store_link_clear(store, TOKENS, error);

        return r == -EREMOTEIO ? error_prefix(error, r, "the store refused to revoke the earlier tokens") : r;
}

int token_create(StoreLink *store, const TokenOffer *offer, Token *ret, Error *error) {
        char key[TOKEN_KEY_MAX];
        Token token;
        int r;

        assert(offer->lifetime >= USEC_PER_SEC); /* a TTL of 0 would keep the token for ever */
        random_secret(token.secret, sizeof(token.secret));
        memcpy(token.authority, offer->authority, TOKEN_PART);
        token_key(token.secret, key);
        r = offer->others_end ? tokens_end(store, error) : 0;
        if (r < 0)
                return r;
        r = store_link_set(store, key, machine_role_name(offer->role), offer->lifetime / USEC_PER_SEC, error);
        if (r < 0)
                return r;
        *ret = token;
        return 0;
}

/* What the token is for. */
static int check_token(StoreLink *store, const JoinRequest *request, MachineRole *ret_role, Error *error) {
        _cleanup_store_node_ StoreNode *token = NULL;
        char key[TOKEN_KEY_MAX];
        int r;

        token_key(request->secret, key);
        r = store_link_get(store, key, &token, error);
        if (r < 0)
                return error_prefix(error, r, "cannot look up the token in the cluster's store");
        if (!token)
                return error_set(error, -EACCES,
                                 "the token has expired or was revoked: \"faering cluster token\" on a machine of the "
                                 "cluster prints a new one");
        if (machine_role_parse(token->value ?: "", ret_role) < 0)
                return error_set(error, -EREMOTEIO, "the token is for a role that this version does not know");
        return 0;
}

/* ---- workers ---- */

int workers_list(StoreLink *store, StoreNode **ret, Error *error) {
        StoreNode *workers = NULL;
        int r = store_link_get(store, WORKERS_KEY, &workers, error);

        if (r == -EREMOTEIO)
                (void)error_prefix(error, r, "the store does not list the workers");
        if (r < 0)
                return r;
        *ret = workers ?: calloc(1, sizeof(**ret));
        return *ret ? 0 : -ENOMEM;
}

const char *worker_address(const StoreNode *worker) {
        const char *blank = strrchr(worker->value ?: "", ' ');

        return blank ? blank + 1 : "";
}

int worker_remove(StoreLink *store, const char *name, Error *error) {
        _cleanup_free_ char *key = str_printf(WORKERS_KEY "/%s", name);

        return key ? store_link_ask(store, &(StoreRequest){.verb = STORE_DELETE, .key = key}, NULL, error) : -ENOMEM;
}

static int check_machine_below(StoreLink *store, const char *prefix, const JoinRequest *request, Error *error) {
        _cleanup_free_ char *key =
                str_printf("%s%smachines/%s/object", prefix, str_ends_with(prefix, "/") ? "" : "/", request->machine);
        _cleanup_store_node_ StoreNode *record = NULL;
        json_auto_t *machine = NULL;
        int r = key ? store_link_get(store, key, &record, error) : -ENOMEM;

        if (r < 0 || !record)
                return r;
        machine = json_loads(record->value ?: "", 0, NULL);
        if (!str_equals(json_text(machine, "PublicIP"), request->address))
                return error_set(
                        error, -EEXIST,
                        "the machine at %s has the same /etc/machine-id: if this one is a copy of it, delete that file "
                        "and run systemd-machine-id-setup; if it is the same one, try again in a minute",
                        json_text(machine, "PublicIP"));
        return 0;
}

/* Two machines with one ID would overwrite each other's state, and a worker could write that of others: the guard lets it
 * write below every prefix of fleet's. */
static int check_machine(StoreLink *store, const JoinRequest *request, Error *error) {
        _cleanup_store_node_ StoreNode *prefixes = NULL;
        int r = store_link_get(store, FLEET_PREFIXES_KEY, &prefixes, error);

        if (r < 0)
                return r;
        for (size_t i = 0; prefixes && i < prefixes->node_count; i++) {
                const char *prefix = prefixes->nodes[i].value;

                r = prefix ? check_machine_below(store, prefix, request, error) : 0;
                if (r < 0)
                        return r;
        }
        return check_machine_below(store, FLEET_PREFIX_DEFAULT, request, error);
}

/* At the same address, the record is left from an earlier join of this machine. At another one, this machine may be a
 * copy of a worker that is switched off. */
static int replace_worker(StoreLink *store, const JoinRequest *request, const StoreNode *worker, Error *error) {
        if (str_equals(worker_address(worker), request->address))
                return worker_remove(store, store_node_name(worker), error);
        return error_set(
                error, -EEXIST,
                "the worker at %s has the same /etc/machine-id: if this machine is a copy of it, delete that "
                "file and run systemd-machine-id-setup; otherwise run \"faering cluster remove %s\" on a voter",
                worker_address(worker), store_node_name(worker));
}

static int make_room_among_workers(StoreLink *store, const JoinRequest *request, Error *error) {
        _cleanup_store_node_ StoreNode *workers = NULL;
        int r = workers_list(store, &workers, error);

        for (size_t i = 0; r >= 0 && i < workers->node_count; i++) {
                const StoreNode *worker = &workers->nodes[i];

                if (str_starts_with(worker->value ?: "", request->machine))
                        r = replace_worker(store, request, worker, error);
                else if (strcasecmp(store_node_name(worker), request->name) == 0)
                        r = error_set(error, -EEXIST,
                                      "another machine of the cluster is called %s: choose a name with --name",
                                      store_node_name(worker));
        }
        return r;
}

static int add_worker(StoreLink *store, const JoinRequest *request, const char *certificate, Error *error) {
        _cleanup_free_ char *key = str_printf(WORKERS_KEY "/%s", request->name);
        _cleanup_free_ char *record = NULL;
        char digest[TLS_KEY_DIGEST_MAX];
        int r = authority_key_digest(slice_from(certificate), digest, error);

        if (r < 0)
                return r;
        record = str_printf("%s %s %s", request->machine, digest, request->address);
        return key && record ? store_link_set(store, key, record, 0, error) : -ENOMEM;
}

/* ---- members ---- */

static bool has_url(const json_t *member, const char *url) {
        json_t *one;
        size_t i;

        json_array_foreach (json_object_get(member, "peerURLs"), i, one)
                if (json_is_string(one) && str_equals(json_string_value(one), url))
                        return true;
        return false;
}

/* A member at this address that never started is left from an attempt that was cut short: it makes room. */
static int make_room(StoreLink *store, const JoinRequest *request, const char *url, Error *error) {
        json_auto_t *members = NULL;
        json_t *member;
        size_t i;
        int r = store_link_list_members(store, &members, error);

        if (r < 0)
                return r;
        json_array_foreach (members, i, member) {
                const char *name = json_text(member, "name");

                if (*name && has_url(member, url))
                        return error_set(error, -EEXIST,
                                         "%s belongs to the cluster already, as %s: if that machine was reinstalled, "
                                         "run \"faering cluster remove %s\" on another one first",
                                         request->address, name, name);
                if (strcasecmp(name, request->name) == 0)
                        return error_set(error, -EEXIST,
                                         "another machine of the cluster is called %s: choose a name with --name",
                                         name);
        }
        json_array_foreach (members, i, member)
                if (has_url(member, url)) {
                        r = store_link_remove_member(store, store_member_id(member), error);
                        if (r < 0)
                                return r;
                }
        return 0;
}

/* "m1=URL,m2=URL", without those that have not started, whose names nobody knows. A worker gets the URLs for clients, and learns at
 * /v2/members there who the members are. */
static int describe_members(StoreLink *store, MachineRole role, Buffer *text, Error *error) {
        const char *key = role == MACHINE_VOTER ? "peerURLs" : "clientURLs";
        json_auto_t *members = NULL;
        json_t *member, *url;
        size_t i, k;
        int r = store_link_list_members(store, &members, error);

        if (r < 0)
                return r;
        json_array_foreach (members, i, member)
                if (*json_text(member, "name"))
                        json_array_foreach (json_object_get(member, key), k, url)
                                (void)buffer_printf(text, "%s%s=%s%s", buffer_length(text) ? "," : "",
                                                    json_text(member, "name"), json_string_value(url) ?: "",
                                                    role == MACHINE_VOTER ? "" : "/v2");
        return buffer_failed(text);
}

static int add(StoreLink *store, const JoinRequest *request, const char *url, JoinAnswer *answer, Error *error) {
        _cleanup_buffer_ Buffer members = BUFFER_INIT;
        int r = describe_members(store, answer->role, &members, error);

        if (r >= 0 && answer->role == MACHINE_VOTER)
                r = buffer_printf(&members, ",%s=%s", request->name, url);
        if (r < 0)
                return r;
        answer->members = buffer_steal_string(&members, NULL);
        if (!answer->members)
                return -ENOMEM;
        return answer->role == MACHINE_VOTER ? store_link_add_member(store, url, &answer->id, error)
                                             : add_worker(store, request, answer->certificate, error);
}

/* A renewal lists the machines after it has said that it is under way: one that was added later would be locked out by it. */
static int check_renewal(StoreLink *store, Error *error) {
        _cleanup_store_node_ StoreNode *trust = NULL;
        int r = store_link_get(store, RENEWAL_KEY "/trust", &trust, error);

        if (r < 0 || !trust)
                return r;
        return error_set(error, -EBUSY, "the cluster's certificates are being replaced: try again in a minute");
}

int admit(StoreLink *store, const Authority *authority, const JoinRequest *request, JoinAnswer *ret, Error *error) {
        _cleanup_join_answer_ JoinAnswer answer = {0};
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT;
        Url address = {.scheme = URL_HTTPS, .port = 2380};
        Identity identity = {0};
        char url[URL_TEXT_MAX];
        int r;

        memcpy(identity.name, request->name, sizeof(identity.name));
        memcpy(identity.address, request->address, sizeof(identity.address));
        memcpy(address.host, request->address, sizeof(request->address));
        url_format(&address, url);
        r = check_token(store, request, &answer.role, error);
        identity.role = answer.role;
        if (r >= 0)
                r = authority_sign(authority, slice_from(request->request), &identity, 0, &certificate, error);
        if (r >= 0)
                r = check_machine(store, request, error);
        if (r >= 0)
                r = make_room_among_workers(store, request, error);
        if (r >= 0)
                r = make_room(store, request, url, error);
        if (r < 0)
                return r;
        answer.certificate = buffer_steal_string(&certificate, NULL);
        answer.authority_key = answer.role == MACHINE_VOTER ? slice_dup(authority->key) : NULL;
        if (!answer.certificate || (answer.role == MACHINE_VOTER && !answer.authority_key))
                return error_set_errno(error, -ENOMEM, "cannot admit the machine");
        r = add(store, request, url, &answer, error);
        if (r < 0)
                return r;
        r = check_renewal(store, error);
        if (r < 0) {
                (void)admission_undo(store, request->name, &answer, NULL);
                return r;
        }
        *ret = answer;
        answer = (JoinAnswer){0};
        return 0;
}

int admission_undo(StoreLink *store, const char *name, const JoinAnswer *answer, Error *error) {
        return answer->role == MACHINE_VOTER ? store_link_remove_member(store, answer->id, error)
                                             : worker_remove(store, name, error);
}
