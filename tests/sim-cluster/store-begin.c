/* The start of a store: it reads its settings, and then has data already, founds a cluster, joins one, or is a proxy. */
#include "base/siphash.h"
#include "net/url.h"
#include "world.h"

/* The file for a recovery overrides the other one. */
static const char *setting(Host *host, const char *name) {
        return disk_setting(host, MACHINE_RECOVERY_SETTINGS, name) ?: disk_setting(host, MACHINE_STORE_SETTINGS, name) ?: "";
}

/* Reads "NAME=URL,…". */
static Data read_first_members(const char *list) {
        Slice rest = slice_from(list), part, name;
        Data first = {0};

        while (*list && slice_split(&rest, ',', &part) && slice_split(&part, '=', &name) && part.data) {
                Seat *seat = &first.seats[first.seat_count++];

                assert(first.seat_count <= SEATS_MAX);
                *seat = (Seat){.name = text("%.*s", (int)name.length, name.data), .client = "", .votes = true};
                seat_set_url(seat, text("%.*s", (int)part.length, part.data));
                seat->id = siphash24(part.data, part.length, (SipKey){0}) | 1;
        }
        return first;
}

static void begin_proxy(Host *host, const Data *first) {
        const char *saved = disk_read(host, MACHINE_PROXY_DATA "/cluster");
        Slice rest = slice_from(saved ?: ""), address;
        Store *store = &host->store;

        while (saved && slice_split(&rest, ' ', &address) && address.length > 0)
                store->known[store->known_count++] = text("%.*s", (int)address.length, address.data);
        if (store->known_count > 0)
                return;
        seats_foreach (seat, first)
                store->known[store->known_count++] = seat->address;
}

/* Founders with the same settings found the same cluster, as long as one of them has its data. */
static const char *found(Host *host, const Data *first, const Seat *own) {
        const char *words =
                text("%s %s", setting(host, "ETCD_INITIAL_CLUSTER"), setting(host, "ETCD_INITIAL_CLUSTER_TOKEN"));
        const uint64_t cluster = siphash24(words, strlen(words), (SipKey){0});
        Line *line = NULL;
        Data *data;

        hosts_foreach (other)
                if (store_is_member(other) && other->store.data->cluster == cluster)
                        line = other->store.data->line;
        if (line && (!data_seat(line->latest, own->id) || *data_seat(line->latest, own->id)->name))
                return "this member has taken part before, and its data is not here";
        data = line ? data_copy(&(Data){.cluster = cluster, .line = line, .index = 1}) : data_found(cluster, NULL);
        seats_foreach (seat, first) {
                data->seats[data->seat_count] = *seat;
                data->seats[data->seat_count++].name = "";
        }
        host->store.id = own->id;
        store_keep(host, data);
        return NULL;
}

static const char *join(Host *host, const Data *first, const Seat *own) {
        const Host *asked = NULL;
        Data *data;

        seats_foreach (seat, first)
                if (seat != own && !asked)
                        asked = store_dial(host, seat->address, seat->port, seat->tls);
        if (!asked)
                return "the running cluster cannot be queried";
        data = data_copy(asked->store.data);
        data->term = data->index = data->entry_count = 0;
        seats_foreach (seat, data) {
                if (!str_equals(seat->url, own->url))
                        continue;
                if (*seat->name || seat->votes)
                        return "this member was started before, and its data is not here";
                host->store.id = seat->id;
                store_keep(host, data);
                return NULL;
        }
        return "the cluster has no member with this URL";
}

/* A removal that has not reached the survivor, also its own, is lost, like any other write. */
static void forget_unheard_removals(Line *line, const Data *survivor, uint64_t id) {
        line->removed[data_seat(survivor, id)->key] = 0;
        hosts_foreach (host) {
                char key[KEY_DIGEST_MAX];

                if (authority_key_digest(slice_from(disk_read(host, MACHINE_CERTIFICATE) ?: ""), key, NULL) < 0)
                        continue;
                for (const Entry *entry = survivor->entries; entry < survivor->entries + survivor->entry_count; entry++)
                        if (str_starts_with(entry->path, "/_faering/workers/") &&
                            strstr(entry->value, text(" %s ", key)))
                                line->removed[host->credentials.shown.key] = 0;
        }
}

static const Data *force_new_cluster(const Data *before, uint64_t id) {
        Line *line = data_found(before->cluster, before)->line;
        Data *data = data_copy(before);

        memcpy(line->removed, before->line->removed, sizeof(line->removed));
        forget_unheard_removals(line, before, id);
        before->line->is_given_up = true;
        line->origin = before->line;
        data->line = line;
        line->latest = data;
        seats_foreach (seat, before)
                if (seat->id != id)
                        data_remove_seat(data, seat->id);
        data->seats[0].votes = true;
        data->index++;
        return data;
}

static const char *begin_member(Host *host, const Data *first) {
        const bool is_forced = str_equals(setting(host, "ETCD_FORCE_NEW_CLUSTER"), "true");
        const File *log = disk_find(host, STORE_LOG);
        const Seat *own = NULL;

        if (log && data_has_removed(log->data, log->member))
                return "this member was removed from its cluster";
        if (log) {
                host->store.id = log->member;
                store_keep(host, is_forced ? force_new_cluster(log->data, log->member) : log->data);
                return NULL;
        }
        if (is_forced)
                return "--force-new-cluster needs a member's data";
        seats_foreach (seat, first)
                if (str_equals(seat->name, host->store.name))
                        own = seat;
        if (!own)
                return "--initial-cluster does not name this member";
        return str_equals(setting(host, "ETCD_INITIAL_CLUSTER_STATE"), "existing") ? join(host, first, own)
                                                                                   : found(host, first, own);
}

static const char *advertised_address(Host *host) {
        const char *urls = setting(host, "ETCD_ADVERTISE_CLIENT_URLS");
        Url url = {0};

        (void)url_parse(text("%.*s", (int)strcspn(urls, ","), urls), 0, &url, NULL);
        return text("%s", url.host);
}

const char *store_begin(Host *host) {
        const Data first = read_first_members(setting(host, "ETCD_INITIAL_CLUSTER"));
        Store *store = &host->store;
        const char *trouble;

        if (!disk_find(host, MACHINE_STORE_SETTINGS)) {
                violate("the store of %s starts without settings, and so as a cluster of its own", host->name);
                return "it has no settings";
        }
        *store = (Store){
                .is_proxy = str_equals(setting(host, "ETCD_PROXY"), "on"),
                .has_tls = *setting(host, "ETCD_PEER_CERT_FILE"),
                .takes_plain = str_starts_with(setting(host, "ETCD_LISTEN_PEER_URLS"), "http:"),
                .odd_voters = str_equals(setting(host, "FAERING_STORE_ODD_VOTERS"), "true"),
                .is_recovering = strstr(disk_read(host, MACHINE_RECOVERY_SETTINGS) ?: "", RECOVERY_SOCKET),
                .name = setting(host, "ETCD_NAME"),
                .advertised = advertised_address(host),
        };
        if (store->has_tls && (!host->credentials.shown.key || host->credentials.trusted_count == 0))
                return "its certificates cannot be read";
        trouble = daemon_listens(host, setting(host, "ETCD_LISTEN_PEER_URLS"), PEER_PORT, &store->peer_address)
                          ?: daemon_listens(host, setting(host, "ETCD_LISTEN_CLIENT_URLS"), CLIENT_PORT,
                                            &store->client_address);
        if (!trouble && store->is_proxy)
                begin_proxy(host, &first);
        else if (!trouble)
                trouble = begin_member(host, &first);
        store->runs = !trouble;
        return trouble;
}

/* A member says that it is ready when the cluster has its name. */
bool store_is_ready(const Host *host) {
        const Store *store = &host->store;
        const Seat *seat = store_is_member(host) ? data_seat(store->data, store->id) : NULL;

        return store->is_proxy || (seat && str_equals(seat->name, store->name));
}
