/* The store's side of system.h: who answers a request, what the guard lets a worker do, and the checks on changes of members. */
#include "base/fleet-keys.h"
#include "net/worker.h"
#include "world.h"

#define MAJORITY_PATIENCE SECONDS(5)
#define REFRESH_PAUSE SECONDS(30)

typedef struct Request {
        Host *member;              /* that answers */
        const Certificate *worker; /* NULL: the client is trusted */
        Host *leader;              /* of a request that needs one */
} Request;

/* ---- a worker's proxy ---- */

static Host *dial_clients(Host *from, const char *address) {
        Host *to = network_find(from, address);

        return to && store_is_member(to) && to->store.has_tls && network_accepts(to, address, CLIENT_PORT) &&
                               tls_connects(&from->credentials, &to->credentials)
                       ? to
                       : NULL;
}

Host *store_behind(Host *host) {
        Store *store = &host->store;

        if (!store->runs || store->is_recovering)
                return NULL;
        if (!store->is_proxy)
                return host;
        for (size_t i = 0; i < store->known_count; i++, store->preferred++) {
                const char *address = store->known[store->preferred % store->known_count];
                Host *member = dial_clients(host, address);

                if (member && str_equals(member->credentials.shown.identity.address, address))
                        return member;
        }
        return NULL;
}

void proxy_tick(Host *host) {
        Store *store = &host->store;
        const char *saved = "";
        const Host *member;

        if (!store->runs || !store->is_proxy || world.now < store->next_refresh)
                return;
        member = store_behind(host);
        if (!member || !data_lists_worker(member->store.data, &host->credentials.shown))
                return;
        store->next_refresh = world.now + REFRESH_PAUSE;
        store->known_count = 0;
        seats_foreach (seat, member->store.data)
                if (*seat->client) {
                        store->known[store->known_count++] = seat->client;
                        saved = text("%s%s ", saved, seat->client);
                }
        (void)disk_write(host, MACHINE_PROXY_DATA "/cluster", saved);
}

/* ---- who answers ---- */

static int find_member(Process *process, const char *at, Request *ret, Error *error) {
        Host *host = process->host;

        *ret = (Request){.member = host};
        if (str_equals(at, STORE_HERE) || str_equals(at, STORE_RECOVERING)) {
                if (!host->store.runs || host->store.is_recovering != str_equals(at, STORE_RECOVERING))
                        return error_set(error, -ENOENT, "the store of this machine does not run");
                if (!host->store.is_proxy)
                        return 0;
                ret->member = store_behind(host);
                if (!ret->member)
                        return error_set(error, -EREMOTEIO, "proxy: no member answers");
        } else {
                if (process == host->answering)
                        return error_set_errno(error, -EACCES, "cannot read " MACHINE_KEY);
                ret->member = dial_clients(host, at);
                if (!ret->member && network_find(host, at))
                        return error_set(error,
                                         network_accepts(network_find(host, at), at, CLIENT_PORT) ? -EPROTO
                                                                                                  : -ECONNREFUSED,
                                         "no connection to %s", at);
                if (!ret->member) {
                        system_sleep(process, SECONDS(3));
                        return error_set(error, -ETIMEDOUT, "%s does not answer", at);
                }
        }
        if (host->credentials.shown.identity.role != MACHINE_WORKER)
                return 0;
        ret->worker = &host->credentials.shown;
        if (!data_lists_worker(ret->member->store.data, ret->worker))
                return error_set(error, -EREMOTEIO, "%s does not belong to this cluster any more",
                                 ret->worker->identity.name);
        return 0;
}

static int begin_request(Process *process, const char *at, Freshness freshness, Request *ret, Error *error) {
        const Usec end = world.now + MAJORITY_PATIENCE;

        system_sleep(process, (1 + draw(10)) * USEC_PER_MSEC);
        for (;;) {
                int r = call_fails(process, error) ? -EIO : find_member(process, at, ret, error);

                if (r < 0 || freshness == READ_LOCAL)
                        return r;
                ret->leader = store_leader(ret->member);
                if (ret->leader) {
                        store_keep(ret->member, ret->leader->store.data);
                        return 0;
                }
                if (world.now >= end)
                        return error_set(error, -EREMOTEIO, "etcdserver: request timed out");
                system_sleep(process, TICK);
        }
}

static bool worker_may_change(const Request *request, const char *key, bool removes) {
        const char *name = request->worker->identity.name, *own = text(WORKERS_KEY "/%s", name);
        const char *record = data_find(request->member->store.data, own)->value;

        if (!path_is_below(key, "/_faering") && !path_is_below(key, FLEET_PREFIX_DEFAULT))
                return true;
        return (removes && str_equals(key, own)) || str_equals(key, text("/_faering/renewal/machines/%s", name)) ||
               path_is_below(key, text(FLEET_PREFIX_DEFAULT "/machines/%.32s", record)) ||
               path_is_below(key, text(FLEET_PREFIX_DEFAULT "/states/%.32s", record));
}

/* `key` NULL: it is about the whole cluster. */
static int begin_change(Process *process, const char *at, const char *key, bool removes, Request *ret, Error *error) {
        int r = change_fails(process, error) ? -EIO : begin_request(process, at, READ_QUORUM, ret, error);

        if (r < 0 || !ret->worker)
                return r;
        if (key && data_lists_worker(ret->member->store.data, ret->worker) && worker_may_change(ret, key, removes))
                return 0;
        return error_set(error, -EREMOTEIO, "%s is reserved for the voters of this cluster", key ?: "this");
}

static int end_change(Process *process, const Request *request, Data *next, Error *error) {
        store_commit(request->leader, next);
        return answer_is_lost(process, error) ? -ETIMEDOUT : 0;
}

/* ---- keys ---- */

int system_get(System *system, const char *at, const char *key, Freshness freshness, Keys *ret, Error *error) {
        Request request;
        const Data *data;
        int r = begin_request(system, at, freshness, &request, error);

        assert(ret->paths.length == 0);
        if (r < 0)
                return r;
        data = request.member->store.data;
        for (size_t i = 0; i < data->entry_count; i++) {
                const Entry *entry = &data->entries[i];

                if (!path_is_below(entry->path, key) || strstr(entry->path + strlen(key), "/_")) /* hidden keys */
                        continue;
                if (string_list_add(&ret->paths, entry->path) < 0 || string_list_add(&ret->values, entry->value) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Keys that expire change nothing for good. */
static int set(Process *process, const Request *request, const char *key, const char *value, unsigned ttl,
               Error *error) {
        Data *next = data_copy(request->leader->store.data);
        const Entry *before = data_find(next, key);

        for (size_t i = 0; i < next->entry_count; i++)
                if (&next->entries[i] != before &&
                    (path_is_below(next->entries[i].path, key) || path_is_below(key, next->entries[i].path)))
                        return error_set(error, -EREMOTEIO, "Not a file, or not a directory");
        if (!before || !str_equals(before->value, value))
                tell("%s %s sets %s = %.*s", process->host->name, process->name, key,
                     (int)min_of(strcspn(value, "\n"), (size_t)48), value);
        if (ttl == 0)
                process_touch(process, (Touch){TOUCH_KEY, NULL, key, before ? before->value : NULL, text("%s", value)});
        data_set(next, key, value, ttl);
        return end_change(process, request, next, error);
}

int system_set(System *system, const char *at, const char *key, const char *value, unsigned ttl, Error *error) {
        Request request;
        int r = begin_change(system, at, key, false, &request, error);

        return r < 0 ? r : set(system, &request, key, value, ttl, error);
}

int system_swap(System *system, const char *at, const char *key, const char *before, const char *value, unsigned ttl,
                Error *error) {
        const Entry *entry;
        Request request;
        int r = begin_change(system, at, key, false, &request, error);

        if (r < 0)
                return r;
        entry = data_find(request.leader->store.data, key);
        if (before ? !entry || !str_equals(entry->value, before) : entry != NULL)
                return error_set(error, -EEXIST, "Compare failed");
        return set(system, &request, key, value, ttl, error);
}

int system_clear(System *system, const char *at, const char *key, Error *error) {
        Request request;
        Data *next;
        int r = begin_change(system, at, key, true, &request, error);

        if (r < 0)
                return r;
        next = data_copy(request.leader->store.data);
        for (size_t i = 0; i < next->entry_count; i++) {
                const Entry *entry = &next->entries[i];

                if (!path_is_below(entry->path, key) || entry->expires)
                        continue;
                tell("%s %s deletes %s", system->host->name, system->name, entry->path);
                process_touch(system, (Touch){TOUCH_KEY, NULL, entry->path, entry->value, NULL});
                if (path_is_below(entry->path, WORKERS_KEY))
                        next->line->removed[strtoul(strchrnul(entry->value, ' '), NULL, 10) % KEY_PAIRS_MAX] =
                                world.now;
        }
        data_clear(next, key);
        return end_change(system, &request, next, error);
}

int system_set_guard(System *system, const char *mode, Error *error) {
        Request request;
        Data *next;
        int r = begin_change(system, STORE_HERE, NULL, false, &request, error);

        if (r < 0)
                return r;
        next = data_copy(request.leader->store.data);
        process_touch(system, (Touch){TOUCH_KEY, NULL, "the guard's mode", next->tls_only ? "tls" : "closed",
                                      text("%s", mode)});
        next->tls_only = str_equals(mode, "tls");
        return end_change(system, &request, next, error);
}

/* ---- members ---- */

static void list_members(const Data *data, bool with_votes, Members *ret) {
        ret->count = 0;
        seats_foreach (seat, data) {
                Member *member = &ret->items[ret->count++];

                *member = (Member){.id = seat->id, .votes = with_votes && seat->votes};
                (void)snprintf(member->name, sizeof(member->name), "%s", seat->name);
                (void)snprintf(member->peer_url, sizeof(member->peer_url), "%s", seat->url);
        }
}

int system_members(System *system, const char *at, Members *ret, Error *error) {
        Request request;
        int r = begin_request(system, at, READ_LOCAL, &request, error);

        if (r < 0)
                return r;
        list_members(request.member->store.data, false, ret);
        return 0;
}

int system_view(System *system, const char *address, Members *ret, Error *error) {
        Request request;
        int r = begin_request(system, address, READ_LOCAL, &request, error);

        if (r < 0)
                return r;
        if (request.worker || !network_accepts(request.member, address, PEER_PORT))
                return error_set(error, -EPROTO, "%s refuses the connection", address);
        list_members(request.member->store.data, true, ret);
        return 0;
}

/* A member still names its leader for a moment after it has lost it. */
uint64_t system_leader(System *system, const char *at) {
        Request request;

        if (begin_request(system, at, READ_LOCAL, &request, NULL) < 0 || !request.member->store.leader)
                return 0;
        return request.member->store.leader->store.id;
}

int system_look(System *system, const char *address, bool *ret_votes, Error *error) {
        const Seat *seat;
        Request request;
        int r = begin_request(system, address, READ_LOCAL, &request, error);

        if (r < 0)
                return r;
        seat = data_seat(request.member->store.data, request.member->store.id);
        *ret_votes = seat && seat->votes;
        return 0;
}

static bool url_is_taken(const Data *data, const char *url, uint64_t id) {
        seats_foreach (seat, data)
                if (seat->id != id && str_equals(seat->url, url))
                        return true;
        return false;
}

static void touch_member(Process *process, uint64_t id, const char *before, const char *after) {
        tell("%s %s changes member %" PRIx64 " from %s to %s", process->host->name, process->name, id,
             before ?: "nothing", after ?: "nothing");
        process_touch(process, (Touch){TOUCH_MEMBER, NULL, text("member %" PRIx64, id), before, after});
}

int system_add_member(System *system, const char *peer_url, uint64_t *ret_id, Error *error) {
        const Seat *seat;
        Request request;
        Data *next;
        int r = begin_change(system, STORE_HERE, NULL, false, &request, error);

        if (r < 0)
                return r;
        next = data_copy(request.leader->store.data);
        if (url_is_taken(next, peer_url, 0) || next->seat_count == SEATS_MAX)
                return error_set(error, -EREMOTEIO, "etcdserver: peerURL exists");
        seat = data_add_seat(next, peer_url);
        touch_member(system, seat->id, NULL, seat->url);
        r = end_change(system, &request, next, error);
        if (r < 0)
                return r;
        *ret_id = seat->id;
        return 0;
}

int system_update_member(System *system, uint64_t id, const char *peer_url, Error *error) {
        const Seat *seat;
        Request request;
        Data *next;
        int r = begin_change(system, STORE_HERE, NULL, false, &request, error);

        if (r < 0)
                return r;
        next = data_copy(request.leader->store.data);
        seat = data_seat(next, id);
        if (!seat || url_is_taken(next, peer_url, id))
                return error_set(error, -EREMOTEIO, "%s", seat ? "etcdserver: peerURL exists" : "No such member");
        touch_member(system, id, seat->url, text("%s", peer_url));
        seat_set_url(&next->seats[seat - next->seats], peer_url);
        return end_change(system, &request, next, error);
}

/* --strict-reconfig-check, which the member that is asked makes by its own connections. */
static bool removal_is_safe(Host *member, const Data *data, uint64_t id) {
        size_t reached = 0;

        hosts_foreach (host) {
                const Seat *seat = stores_are_connected(member, host) ? data_seat(data, host->store.id) : NULL;

                reached += seat && seat->votes && seat->id != id;
        }
        return reached > (data_voters(data) - 1) / 2;
}

/* The last voter goes only after a learner has taken its place. */
static void find_heir(Host *leader, Data *next) {
        hosts_foreach (host)
                if (host != leader && stores_are_connected(leader, host)) {
                        next->seats[data_seat(next, host->store.id) - next->seats].votes = true;
                        return;
                }
}

int system_remove_member(System *system, const char *at, uint64_t id, Error *error) {
        const Seat *seat;
        Request request;
        Data *next;
        int r = begin_change(system, at, NULL, false, &request, error);

        if (r < 0)
                return r;
        next = data_copy(request.leader->store.data);
        seat = data_seat(next, id);
        if (!seat)
                return error_set(error, -EREMOTEIO, "%s",
                                 data_has_removed(next, id) ? "Member permanently removed" : "No such member");
        if (seat->votes && data_voters(next) == 1 && request.leader->store.odd_voters)
                find_heir(request.leader, next);
        if (seat->votes && !removal_is_safe(request.member, next, id))
                return error_set(
                        error, -EREMOTEIO,
                        "etcdserver: unhealthy cluster: too few of the members that would remain can be reached");
        touch_member(system, id, seat->url, NULL);
        data_remove_seat(next, id);
        return end_change(system, &request, next, error);
}
